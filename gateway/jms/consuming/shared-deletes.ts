import type { SpanMqMessage } from "../../../client/index.ts";
import { isFifo } from "../../../core/destination/fifo.ts";
import { Gatherer } from "../../gatherer.ts";
import type { Entry } from "./verdicts.ts";

/** Crash window: if the gateway dies meanwhile, SQS redelivers the acknowledged message. */
const maxDeleteDelayMs = 50;

/** Gathers a prefetcher's deletes into SQS batches, if no client waits for them. */
export class SharedDeletes {
  readonly #gatherer = new Gatherer(maxDeleteDelayMs);
  readonly #deferred = new WeakSet<SpanMqMessage>();

  /** Acknowledges the message now or soon. See `HeldMessage.acceptSoon`. */
  add({ message, received, finish }: Entry, defersDelete: boolean): void {
    if (!isFifo(message.destination) && !message.groupId) {
      this.#gatherer.add(() => finish(undefined));
      return;
    }
    // Delaying the handler would delay the group's next message, so the client library delays the
    // delete instead.
    if (defersDelete) this.#deferred.add(received);
    finish(undefined);
  }

  isDeferred(received: SpanMqMessage): boolean {
    return this.#deferred.has(received);
  }
}
