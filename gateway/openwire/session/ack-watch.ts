import { createWarning } from "../../warning.ts";
import { ackTypes, type CommandOf } from "../codec/commands.ts";
import type { SessionScope } from "./scope.ts";

const minCount = 1_000;
const minBytes = 8 * 1_024 * 1_024;
const batchDelayMs = 1_000;
const stallDelayMs = 60_000;

type Connection = SessionScope["connection"];

/**
 * Detects a subscriber that has many unacknowledged messages and acknowledges none. In
 * DUPS_OK_ACKNOWLEDGE, a subscriber acknowledges only after half of its prefetch size, which can be
 * more than the gateway holds for it.
 *
 * A non-durable subscriber's messages end with it, so the gateway can stop holding them. A durable
 * subscriber's messages must stay in SQS, so the gateway only reports its stall, once.
 */
export class AckWatch {
  readonly #connection: Connection;
  readonly #info: CommandOf<"ConsumerInfo">;
  readonly #stopHolding: () => void;
  #count = 0;
  #bytes = 0;
  /** Whether the last acknowledgement was a batch. The client does not announce its mode. */
  #mayBatch = true;
  #hasWarned = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(connection: Connection, info: CommandOf<"ConsumerInfo">, stopHolding: () => void) {
    this.#connection = connection;
    this.#info = info;
    this.#stopHolding = stopHolding;
  }

  add(bytes: number): void {
    this.#count += 1;
    this.#bytes += bytes;
    this.#startTimer();
  }

  remove(bytes: number): void {
    this.#count -= 1;
    this.#bytes -= bytes;
    this.#restartTimer();
  }

  noteAck({ ackType, messageCount }: CommandOf<"MessageAck">): void {
    if (ackType === ackTypes.expired) return;
    this.#mayBatch = messageCount > 1;
    this.#restartTimer();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #restartTimer(): void {
    this.stop();
    this.#startTimer();
  }

  #startTimer(): void {
    const { destination, subscriptionName } = this.#info;
    const holdsMuch = this.#count >= minCount || this.#bytes >= minBytes;
    if (this.#timer || !holdsMuch || !destination.type.endsWith("topic")) return;
    if (subscriptionName === undefined)
      this.#timer = setTimeout(
        () => {
          this.#timer = undefined;
          this.#stopHolding();
        },
        this.#mayBatch ? batchDelayMs : stallDelayMs,
      );
    else if (!this.#hasWarned) this.#timer = setTimeout(() => this.#warn(), stallDelayMs);
  }

  #warn(): void {
    this.#hasWarned = true;
    const { clientID, broker } = this.#connection;
    const text =
      `a subscriber of client ${clientID} to ${this.#info.destination.name} has acknowledged ` +
      "nothing for a minute, and later messages may be waiting for that. If it uses " +
      "DUPS_OK_ACKNOWLEDGE, add jms.prefetchPolicy.durableTopicPrefetch=2 to its URL";
    broker.context.onProblem(createWarning("CONSUMER_SLOW", text));
  }
}
