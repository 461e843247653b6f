import type { SpanMqMessage } from "../../../client/index.ts";
import { isFifo } from "../../../core/destination/fifo.ts";
import { Gatherer } from "../../gatherer.ts";
import type { Entry } from "./verdicts.ts";

/** Crash window: if the gateway dies meanwhile, SQS redelivers the acknowledged message. */
const maxDeleteDelayMs = 50;

/** Lets the deletes of a prefetcher share calls, if no client waits for them. */
export class SharedDeletes {
  readonly #gatherer = new Gatherer(maxDeleteDelayMs);
  readonly #deferred = new WeakSet<SpanMqMessage>();

  /** Acknowledges the message now or soon. See `HeldMessage.acceptSoon`. */
  add({ message, received, finish }: Entry, defersDelete: boolean): void {
    if (!isFifo(message.destination) && !message.groupId) {
      this.#gatherer.add(() => finish(undefined));
      return;
    }
    // The next message of its group may be waiting, so only the client library can hold its delete.
    if (defersDelete) this.#deferred.add(received);
    finish(undefined);
  }

  isDeferred(received: SpanMqMessage): boolean {
    return this.#deferred.has(received);
  }
}
