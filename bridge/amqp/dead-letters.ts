import type { Destination } from "../../core/destination/destination.ts";
import type { BridgeMessage } from "../../core/jms-bridge/runner/message.ts";
import type { DeadLetterCause, TargetConnection } from "../../core/jms-bridge/runner/provider.ts";
import { toDeadLetter } from "../../core/jms-bridge/runner/transfer.ts";
import { failureCauseProperty } from "../../core/message/dead-letter.ts";

const maxBlockedMs = 5_000;

type Connect = (queue: Destination, onFailure: () => void) => Promise<TargetConnection>;

/**
 * Copies messages to the standard dead-letter queue of a source's broker.
 *
 * Rejecting them instead could lose them without notice. Artemis discards a rejected message if it
 * has no dead-letter address, and Classic discards a non-persistent one. The copies use their own
 * connection, so a broker that refuses them does not interrupt the source.
 */
export class DeadLetterQueue {
  readonly #source: Destination;
  readonly #queue: Destination;
  readonly #connect: Connect;
  #connecting: Promise<TargetConnection | undefined> | undefined;

  constructor(source: Destination, { isClassic }: { isClassic: boolean }, connect: Connect) {
    this.#source = source;
    this.#queue = { kind: "queue", name: isClassic ? "ActiveMQ.DLQ" : "DLQ" };
    this.#connect = connect;
  }

  /** Returns true if the broker has confirmed the copy. */
  async store(message: BridgeMessage, cause: DeadLetterCause): Promise<boolean> {
    if (this.#mayComeFromQueue(message)) return false;
    const forget = (): undefined => {
      this.#connecting = undefined;
    };
    this.#connecting ??= this.#connect(this.#queue, forget).catch(forget);
    const target = await this.#connecting;
    if (!target) return false;
    const id = crypto.randomUUID().replaceAll("-", "");
    const copy = toDeadLetter({ message, id }, cause, Date.now());
    const [result] = await target.send([copy], maxBlockedMs);
    return result?.status === "accepted";
  }

  async close(): Promise<void> {
    await (await this.#connecting)?.close();
  }

  /** A source that reads the dead-letter queue would receive each copy again, without end. */
  #mayComeFromQueue({ properties }: BridgeMessage): boolean {
    const { kind, name } = this.#source;
    if (kind !== "queue") return false;
    const isPattern = /[*>#,?]|::/.test(name);
    return name === this.#queue.name || (isPattern && failureCauseProperty in properties);
  }
}
