import { type Destination, toDestinationKey } from "../../../core/destination/destination.ts";
import {
  findRules,
  listDirectSources,
  type VirtualConfig,
} from "../../../core/destination/virtual.ts";
import type { Message } from "../../../core/message/message.ts";
import type { WireMessage } from "../codec/commands.ts";
import { formatProducerKey } from "../session/messages.ts";
import { overlaps, selectCarried } from "./connector.ts";
import type { Crossings, Original } from "./crossings.ts";
import type { Demand, PeerScope } from "./scope.ts";
import { listCrossingSources } from "./target-queues.ts";

/** A new link's plan includes ActiveMQ's consumers after this time. */
const firstReportMs = 5_000;

/** A message that is about to cross the link. */
export interface Transfer extends Omit<Original, "source"> {
  readonly destination: Destination;
  /** The destination from which it may have been copied. */
  readonly source: Destination | undefined;
}

/**
 * Decides which copies for a virtual destination's target topics cross the link, in one direction.
 *
 * Each side copies every original that reaches it, even one that the other side has copied. So a
 * copy is redundant if its original has crossed, and is the other side's only copy if it has not.
 *
 * **A copy is discarded only after the other side has accepted its original.** The plan decides
 * only whether a copy waits for that, so a wrong plan causes a delay or a duplicate, but no loss.
 * Both sides must have the same virtual destinations. `TargetQueues` handles the other targets.
 */
export class VirtualCopies {
  readonly #scope: PeerScope;
  readonly #config: VirtualConfig;
  readonly #crossings: Crossings;
  readonly #plannedFrom = Date.now() + firstReportMs;
  #flows: readonly Demand[] = [];

  constructor(scope: PeerScope, crossings: Crossings) {
    this.#scope = scope;
    this.#config = scope.connection.broker.context.config;
    this.#crossings = crossings;
  }

  /** Records the destinations that are forwarded in this direction. */
  update(flows: readonly Demand[]): void {
    this.#flows = flows;
  }

  /** Call it when the other side has accepted a message. */
  recordCrossing({ destination, id, timestamp, expiration }: Transfer): void {
    const { virtualDestinations = [] } = this.#config;
    // A virtual topic alone has no target topics.
    if (virtualDestinations.every(({ type }) => type === "virtual-topic")) return;
    if (findRules(this.#config, destination).length > 0)
      this.#crossings.add({ source: destination, id, timestamp, expiration });
  }

  /**
   * Resolves with true if the caller must discard the message, and with false if it must forward it.
   * Returns undefined unless the message is a copy for a topic, of an original that could cross.
   */
  decideDiscard(transfer: Transfer, bytes: number): Promise<boolean> | undefined {
    const { destination, source } = transfer;
    if (!source || destination.kind !== "topic") return undefined;
    if (selectCarried(this.#scope.connector, source).length === 0) return undefined;
    const sources = listCrossingSources(this.#config, destination);
    if (!sources.some((each) => overlaps(each, source))) return undefined;
    return this.#decide({ ...transfer, source }, bytes);
  }

  /** Lets the waiting copies cross now. */
  endWaits(): void {
    this.#crossings.endWaits();
  }

  async #decide(copy: Transfer & Original, bytes: number): Promise<boolean> {
    const { source, destination } = copy;
    const mayFollow = this.#isForwarded(source) || Date.now() < this.#plannedFrom;
    if (this.#crossings.has(copy) || (mayFollow && (await this.#crossings.waitFor(copy, bytes)))) {
      reportDiscard(this.#scope, source);
      // The other side makes this copy, and copies it again if its topic is a source too.
      this.recordCrossing(copy);
      return true;
    }
    // A queue keeps the original, which can therefore cross at any later time.
    if (
      (source.kind === "queue" || this.#isForwarded(source)) &&
      !this.#scope.connection.hasEnded()
    )
      this.#scope.warn(
        `${toDestinationKey(destination)} can get the messages of ${toDestinationKey(source)} ` +
          "twice: a copy has crossed without its original, and is made again if the original " +
          "follows. Let the source's backlog drain before you move its consumers",
      );
    return false;
  }

  #isForwarded(source: Destination): boolean {
    return this.#flows.some(({ destination }) => overlaps(destination, source));
  }
}

/** Counts a discarded copy. The scope logs each text once, so only a rule's first discard warns. */
export function reportDiscard(
  { connection, counters, warn }: PeerScope,
  source: Destination,
): void {
  counters.discardedCopyCount += 1;
  for (const rule of findRules(connection.broker.context.config, source))
    warn(
      `the gateway discards second copies of the ${rule.type} rule for ${rule.source}, and ` +
        "assumes that ActiveMQ has the same virtual destination. If ActiveMQ lacks it, its " +
        "targets miss messages: add it there",
    );
}

export function describeIncoming(message: WireMessage, config: VirtualConfig): Transfer {
  const { originalDestination: original, messageId, timestamp, expiration } = message;
  const { type: kind, name } = message.destination ?? { type: "queue", name: "" };
  const destination = { kind, name };
  // ActiveMQ's mirrors set no original destination.
  const [mirrored] = listDirectSources(config, "mirror", destination);
  const source = mirrored ?? (original && { kind: original.type, name: original.name });
  return { destination, source, id: formatProducerKey(messageId), timestamp, expiration };
}

export function describeOutgoing(message: Message): Transfer {
  const { destination, originalDestination, burial, id, timestamp, expiration } = message;
  // A dead letter's original destination is no source.
  const source = burial === undefined ? originalDestination : undefined;
  return { destination, source, id, timestamp, expiration };
}
