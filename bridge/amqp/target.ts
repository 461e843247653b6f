import type { Delivery, Sender } from "rhea";
import type { Destination } from "../../core/destination/destination.ts";
import type { TargetMessage } from "../../core/jms-bridge/runner/message.ts";
import type { TargetConnection, TargetResult } from "../../core/jms-bridge/runner/provider.ts";
import { encodeMessage } from "./codec/encode.ts";
import type { AmqpConnection } from "./connection.ts";
import { describeFailure, type Failure } from "./errors.ts";

/** How long a broker must keep rejecting a message without a known cause before it is given up. */
const unexplainedRejectionMs = 10_000;
const tooLargePattern = /message-size-exceeded|too (large|big)|(bigger|larger) than/i;

/** Shared by all connections of one target. */
interface SizeLimit {
  maxBytes: number;
}

export async function openTarget(
  connection: AmqpConnection,
  destination: Destination,
  sizeLimit: SizeLimit,
): Promise<TargetConnection> {
  const sender = connection.openSession().open_sender({
    // Without the capability, Artemis creates an unknown address as a topic and drops its messages.
    target: { address: connection.toAddress(destination), capabilities: [destination.kind] },
    snd_settle_mode: 0,
  });
  await connection.waitForEvent(sender, "sender_open");
  // A broker refuses a link by attaching it without a target. The reason follows.
  if (!sender.target) await connection.waitForFailure();
  return new AmqpTarget(connection, sender, destination, sizeLimit);
}

interface PendingSend {
  readonly id: string;
  readonly size: number;
  resolve(result: TargetResult): void;
}

class AmqpTarget implements TargetConnection {
  readonly pipelined = true;
  readonly deduplicates: boolean;
  readonly #connection: AmqpConnection;
  readonly #sender: Sender;
  readonly #destination: Destination;
  readonly #maxBytes: number;
  readonly #pending = new Map<Delivery, PendingSend>();
  readonly #firstRejectedAt = new Map<string, number>();

  constructor(
    connection: AmqpConnection,
    sender: Sender,
    destination: Destination,
    sizeLimit: SizeLimit,
  ) {
    this.deduplicates = connection.isArtemis;
    this.#connection = connection;
    this.#sender = sender;
    this.#destination = destination;
    const announcedBytes = Number(sender.max_message_size) || Number.POSITIVE_INFINITY;
    this.#maxBytes = Math.min(sizeLimit.maxBytes, announcedBytes);
    connection.onFailure(({ message }) => {
      if (tooLargePattern.test(message)) this.#lowerSizeLimit(sizeLimit);
    });
    this.#onOutcome("accepted", () => ({ status: "accepted" }));
    this.#onOutcome("rejected", (id, error) => classifyRejection(error) ?? this.#retry(id, error));
    this.#onOutcome("released", () => ({ status: "full", detail: "The broker released it." }));
    this.#onOutcome("settled", () => ({ status: "failed", detail: "The broker gave no outcome." }));
  }

  send(messages: readonly TargetMessage[]): Promise<readonly TargetResult[]> {
    return Promise.all(messages.map((message) => this.#sendMessage(message)));
  }

  /**
   * A full Artemis withholds credit, but a full Classic just delays its answer. Any unanswered send
   * therefore counts as blocked, and missing heartbeats reveal a dead broker.
   */
  isBlocked(): boolean {
    return this.#pending.size > 0;
  }

  close(): Promise<void> {
    return this.#connection.close();
  }

  #sendMessage(message: TargetMessage): TargetResult | Promise<TargetResult> {
    let bytes: Buffer;
    try {
      bytes = encodeMessage(message, this.#destination, this.#connection);
    } catch (error) {
      const detail = `The message cannot be encoded as AMQP. ${error}`;
      return { status: "rejected", reason: "target-refused", detail };
    }
    if (bytes.length > this.#maxBytes) {
      const detail = `The message has ${bytes.length} bytes. The limit is at most ${this.#maxBytes}.`;
      return { status: "rejected", reason: "too-large", detail };
    }
    // rhea queues the message, in order, until the broker grants credit.
    return this.#connection
      .wait<TargetResult>((resolve) => {
        const delivery = this.#sender.send(bytes, undefined, 0);
        this.#pending.set(delivery, { id: message.id, size: bytes.length, resolve });
      })
      .catch((error: Error) => ({ status: "failed", detail: error.message }));
  }

  #onOutcome(event: string, toResult: (id: string, error: Failure) => TargetResult): void {
    this.#sender.on(event, ({ delivery }: { delivery: Delivery }) => {
      const pending = this.#pending.get(delivery);
      if (!pending) return;
      this.#pending.delete(delivery);
      const result = toResult(pending.id, delivery.remote_state?.error ?? {});
      if (result.status !== "full") this.#firstRejectedAt.delete(pending.id);
      pending.resolve(result);
    });
  }

  /**
   * Some brokers disconnect when a message is too large. The largest unanswered message is then
   * certainly over their limit, so the next connection rejects it instead of sending it again.
   */
  #lowerSizeLimit(sizeLimit: SizeLimit): void {
    const sizes = [...this.#pending.values()].map(({ size }) => size);
    if (sizes.length > 0) sizeLimit.maxBytes = Math.max(...sizes) - 1;
  }

  /** A broker that is shutting down rejects good messages too, but then it disconnects. */
  #retry(id: string, error: Failure): TargetResult {
    const detail = describeFailure(error);
    const firstRejectedAt = this.#firstRejectedAt.get(id) ?? performance.now();
    this.#firstRejectedAt.set(id, firstRejectedAt);
    return performance.now() - firstRejectedAt < unexplainedRejectionMs
      ? { status: "full", detail }
      : { status: "rejected", reason: "target-refused", detail };
  }
}

/** Both brokers use the condition `failed` for most causes, so the description counts too. */
function classifyRejection(error: Failure): TargetResult | undefined {
  const detail = describeFailure(error);
  if (tooLargePattern.test(detail)) {
    return { status: "rejected", reason: "too-large", detail };
  }
  if (/resource-limit-exceeded|is full|memory limit/i.test(detail)) {
    return { status: "full", detail };
  }
  if (/amqp:(unauthorized-access|not-found|resource-deleted)|not authorized/.test(detail)) {
    return { status: "failed", detail };
  }
  if (/amqp:(decode-error|invalid-field|not-allowed|not-implemented)/.test(detail)) {
    return { status: "rejected", reason: "target-refused", detail };
  }
  return undefined;
}
