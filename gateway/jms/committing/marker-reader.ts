import type { SpanMqMessage } from "../../../client/index.ts";
import {
  type Commit,
  type CommitOutbox,
  enqueueTimes,
  getDecodedMessage,
  sleep,
} from "../../../client/internal.ts";

/** The row that shows whether a gateway can use its table. It is no commit's key or marker. */
export const probeKey = "gateway|start";
const probeIntervalMs = 1_000;
/** A message that entered its SQS queue this long after its send may come from another queue. */
const movedAfterMs = 5_000;

/**
 * Reads the markers of inputs. After a failed read, every read fails at once until a probe in the
 * background succeeds, so that deliveries do not wait for a table that hangs.
 */
export class MarkerReader {
  readonly #outbox: CommitOutbox;
  readonly #stopping = new AbortController();
  #outage: Error | undefined;

  constructor(outbox: CommitOutbox) {
    this.#outbox = outbox;
  }

  /** Only a possible repeat pays for the second read, of a large commit's early marker. */
  async read(key: string, received: SpanMqMessage): Promise<Commit | undefined> {
    if (this.#outage) throw this.#outage;
    try {
      const { store } = this.#outbox;
      const marker = await store.read(key);
      return marker || !mayBeRepeat(received) ? marker : await store.resolveEarlyMarker?.(key);
    } catch (error) {
      if (!this.#outage) void this.#waitForTable(error as Error);
      throw error;
    }
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #waitForTable(failure: Error): Promise<void> {
    const { store, host } = this.#outbox;
    const { signal } = this.#stopping;
    this.#outage = failure;
    host.context.onProblem(failure);
    while (this.#outage) {
      await sleep(probeIntervalMs, signal);
      if (signal.aborted) return;
      this.#outage = await store.read(probeKey).then(
        () => undefined,
        (error: Error) => error,
      );
    }
  }
}

/**
 * Whether a commit may have consumed the message. SQS counts its receives from the start once the
 * broker has moved it, for example from the queue of a selector whose gateway has died.
 */
function mayBeRepeat(received: SpanMqMessage): boolean {
  const enqueuedAt = enqueueTimes.get(getDecodedMessage(received)) ?? 0;
  return received.redelivered || enqueuedAt - received.timestamp >= movedAfterMs;
}
