// fauxqs accepts a store but does not export its classes. The package build bundles both.
import { SqsError } from "../../node_modules/fauxqs/dist/common/errors.js";
import { type SqsQueue, SqsStore } from "../../node_modules/fauxqs/dist/sqs/sqsStore.js";
import { LocalSqsQueue } from "./sqs-queue.ts";

const deletedNameBlockMs = 60_000;

/** The queues of the SQS emulator (fauxqs). As in SQS, a deleted name is blocked for a minute. */
export class LocalSqsStore extends SqsStore {
  readonly #blockedUntilByArn = new Map<string, number>();

  override createQueue(...definition: Parameters<SqsStore["createQueue"]>): SqsQueue {
    const [, , arn] = definition;
    if (Date.now() < (this.#blockedUntilByArn.get(arn) ?? 0))
      throw new SqsError(
        "QueueDeletedRecently",
        "A queue with this name was deleted less than 60 seconds ago. Wait, or use another name.",
      );
    this.#blockedUntilByArn.delete(arn);
    // fauxqs constructs the queue itself, so its class can only be replaced afterwards.
    return Object.setPrototypeOf(super.createQueue(...definition), LocalSqsQueue.prototype);
  }

  override deleteQueue(url: string): boolean {
    const queue = this.getQueue(url);
    if (queue) this.#blockedUntilByArn.set(queue.arn, Date.now() + deletedNameBlockMs);
    return super.deleteQueue(url);
  }
}
