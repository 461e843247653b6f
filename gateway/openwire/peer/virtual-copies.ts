import { destinationRows } from "../../../core/broker/state/rows.ts";
import {
  type Destination,
  toDestination,
  toDestinationKey,
} from "../../../core/destination/destination.ts";
import { intersectFilters } from "../../../core/destination/overlap.ts";
import {
  findRules,
  listDirectSources,
  mayWithhold,
  type VirtualConfig,
} from "../../../core/destination/virtual.ts";
import type { Message } from "../../../core/message/message.ts";
import { resolvePolicy } from "../../../core/policy/policy.ts";
import type { WireMessage } from "../codec/commands.ts";
import { covers, overlaps, selectCarried } from "./connector.ts";
import { type Consumers, findObstacle, type Outflow, type Plan } from "./plan.ts";
import { type Demand, type PeerScope, peerProperty } from "./scope.ts";

/** A queue that the link carries, and the virtual destinations that copy messages into it. */
interface Target {
  readonly queue: Destination;
  readonly sources: readonly Destination[];
}

const ruleTypes = ["composite", "virtual-topic", "mirror"] as const;
/** A new link's plan includes ActiveMQ's consumers after this time. */
const firstReportMs = 2_000;

/**
 * Keeps a virtual destination's targets from getting a message twice. ActiveMQ and SpanMQ each copy
 * every message that arrives at a virtual destination, even one that the other side has already
 * copied. This class assumes that both sides have the same virtual destinations.
 *
 * - A target queue gets its copy from the side where the message was sent. A consumer with the role
 *   `sink` discards SpanMQ's second copy. The gateway cannot discard ActiveMQ's second copy, so it
 *   does not forward such a source to ActiveMQ.
 * - A target topic gets a copy on each side, for that side's subscribers. The gateway does not
 *   forward the copy if it forwards the source's message.
 */
export class VirtualCopies {
  readonly #scope: PeerScope;
  readonly #config: VirtualConfig;
  readonly #openSink: (sink: Outflow) => Promise<void> | undefined;
  /** By key. A queue stays here without consumers, because it still collects copies. */
  readonly #targets = new Map<string, Target>();
  /** The gateway does not know which consumers a queue had before this time. */
  readonly #watchedSince = Date.now() + firstReportMs;
  #consumers: Consumers = { spanMq: [], activeMq: [] };
  #plan: Plan = { inflows: [], statics: [], outflows: [] };

  /** @param openSink Returns a promise while the consumer is opening. */
  constructor(scope: PeerScope, openSink: (sink: Outflow) => Promise<void> | undefined) {
    this.#scope = scope;
    this.#config = scope.connection.broker.context.config;
    this.#openSink = openSink;
  }

  /**
   * Finds the targets that exist before any consumer names them. Call it again after a deployment.
   */
  async load(): Promise<void> {
    const rows = await destinationRows(this.#scope.connection.broker.context.stateStore).list();
    const known = [...this.#targets.values()];
    this.#targets.clear();
    for (const { queue } of known) this.#addTarget(queue);
    for (const { value } of rows)
      if (value.goneAt === undefined) this.#addTarget(value.destination);
    for (const rule of this.#config.virtualDestinations ?? [])
      if (rule.type === "composite")
        for (const { destination } of rule.forwardTo) this.#addTarget(toDestination(destination));
  }

  /** @param createPlan Called once the consumers' queues are known as targets. */
  update(consumers: Consumers, createPlan: () => Plan): Plan {
    for (const { destination } of [...consumers.spanMq, ...consumers.activeMq])
      this.#addTarget(destination);
    this.#consumers = consumers;
    this.#plan = createPlan();
    // The call is only for its warning. The subscription stays, and `dropsOutgoing` checks each
    // message.
    for (const { destination } of this.#plan.outflows)
      if (destination.kind === "topic") this.allowsOutgoing(destination);
    return this.#plan;
  }

  /**
   * Whether the gateway may forward this virtual destination's messages to ActiveMQ. Warns and
   * returns false if ActiveMQ would put a second copy of each into a target queue.
   */
  allowsOutgoing(source: Destination): boolean {
    const rules = findRules(this.#config, source);
    if (rules.length > 0 && rules.every((rule) => rule.type === "virtual-topic" && rule.local))
      return true;
    const [target] = this.#listTargets(source);
    if (!target) return true;
    const [part = source] = target.sources.flatMap((each) => intersectFilters(each, source));
    const [key, queue] = [source.kind === "topic" ? part : source, target.queue].map(
      toDestinationKey,
    );
    const outcome = source.kind === "queue" ? "stay in SpanMQ" : "reach only SpanMQ's subscribers";
    this.#scope.warn(
      `${key} is not forwarded to it: ActiveMQ would copy each message into ${queue} again. ` +
        `Its messages ${outcome}. Move the source's consumers before its producers, or ` +
        "add the target queues to the connector's excludedDestinations",
    );
    return false;
  }

  /** Returns a promise if a message from ActiveMQ must wait for the sinks of its second copies. */
  prepareIncoming({ destination, groupId }: WireMessage): Promise<unknown> | undefined {
    const source = { kind: destination?.type ?? "queue", name: destination?.name ?? "" };
    if (findRules(this.#config, source).length === 0) return undefined;
    const openings = this.#listTargets(source).flatMap((target) => {
      // If ActiveMQ's copy cannot cross, the queue's consumers in SpanMQ need SpanMQ's copy.
      if (!this.#isStatic(target.queue) && findObstacle(this.#scope, "send", target.queue))
        return [];
      const [key, queue] = [source, target.queue].map(toDestinationKey);
      this.#scope.warn(
        `${queue} gets ActiveMQ's copies of ${key}, and SpanMQ's are discarded. If ActiveMQ ` +
          "lacks that virtual destination, add the queue to the connector's excludedDestinations",
      );
      // An exclusive consumer or a group's owner gets its messages, whatever the sink's priority.
      const owners = this.#consumers.spanMq.filter(({ isExclusive }) => isExclusive || groupId);
      if (includes(owners, target.queue))
        this.#scope.warn(
          `${queue} can get the messages of ${key} twice, because it has an exclusive consumer or ` +
            "message groups: move the producers, or add the source to excludedDestinations",
        );
      const { destinationPolicies = [] } = this.#scope.connection.broker.context.config;
      // The sink would become the queue's exclusive consumer.
      if (resolvePolicy(destinationPolicies, target.queue).allConsumersExclusiveByDefault)
        return [];
      return this.#openSink(toSink(target)) ?? [];
    });
    return openings.length > 0 ? Promise.all(openings) : undefined;
  }

  dropsIncoming({ destination, originalDestination: original, timestamp }: WireMessage): boolean {
    if (destination?.type !== "topic") return false;
    const topic = { kind: destination.type, name: destination.name };
    const [mirrored] = listDirectSources(this.#config, "mirror", topic);
    const source = mirrored ?? (original && { kind: original.type, name: original.name });
    if (!source) return false;
    const { inflows, statics } = this.#plan;
    const { isDuplex, followsDemand } = this.#scope.connector;
    const isWatched = isDuplex && followsDemand && timestamp >= this.#watchedSince;
    const rivals = isWatched ? this.#consumers.activeMq : undefined;
    return this.#isCopiedAgain(topic, source, [...inflows, ...statics], rivals);
  }

  dropsOutgoing(message: Message): boolean {
    const { destination, originalDestination, properties, jmsMessageId, burial } = message;
    // A dead letter's original destination is no source.
    const source = burial === undefined ? originalDestination : undefined;
    if (destination.kind === "queue") {
      const mark = properties[peerProperty];
      if (!source || mark?.type !== "string" || mark.value !== jmsMessageId) return false;
      return this.#listTargets(source).some(({ queue }) => overlaps(queue, destination));
    }
    if (findRules(this.#config, destination).length > 0 && !this.allowsOutgoing(destination))
      return true;
    if (!source || !includes(this.#plan.outflows, source) || !this.allowsOutgoing(source))
      return false;
    const rivals = message.timestamp >= this.#watchedSince ? this.#consumers.spanMq : undefined;
    return this.#isCopiedAgain(destination, source, this.#plan.outflows, rivals);
  }

  /**
   * Whether the other side makes the topic's copy by itself, because the source's message crosses.
   *
   * @param rivals The consumers on the side that made this copy, if they are known for that time.
   */
  #isCopiedAgain(
    topic: Destination,
    source: Destination,
    flows: readonly Demand[],
    rivals: readonly Demand[] | undefined,
  ): boolean {
    const isSource = listCrossingSources(this.#config, topic).some((each) =>
      overlaps(each, source),
    );
    if (!isSource || !includes(flows, source)) return false;
    // A wildcard can match an excluded source, whose messages do not cross.
    if (selectCarried(this.#scope.connector, source).length === 0) return false;
    const durables = flows.filter(({ isDurable }) => isDurable);
    const alwaysCrosses =
      source.kind === "queue"
        ? rivals !== undefined && !includes(rivals, source)
        : includes(durables, source) || !includes(durables, topic);
    const [key, sourceKey] = [topic, source].map(toDestinationKey);
    this.#scope.warn(
      alwaysCrosses
        ? `${key} gets the copies of ${sourceKey} from each side's own virtual destination. If ` +
            "ActiveMQ lacks it, add it there"
        : `${key} can get the messages of ${sourceKey} twice: move the consumers of the source ` +
            "together, or add the topic to the connector's excludedDestinations",
    );
    return alwaysCrosses;
  }

  #isStatic(queue: Destination): boolean {
    return this.#scope.connector.staticallyIncluded.some((each) => covers(each, queue));
  }

  #listTargets(source: Destination): Target[] {
    return [...this.#targets.values()].filter(({ sources }) =>
      sources.some((each) => overlaps(each, source)),
    );
  }

  #addTarget(destination: Destination): void {
    const { connection, connector } = this.#scope;
    if (destination.kind !== "queue") return;
    for (const queue of selectCarried(connector, destination)) {
      if (!connector.followsDemand && !this.#isStatic(queue)) continue;
      const sources = listCrossingSources(this.#config, queue);
      const mayCross = (["send", "consume"] as const).some((action) =>
        connection.rights.allows(action, queue),
      );
      if (sources.length > 0 && mayCross)
        this.#targets.set(toDestinationKey(queue), { queue, sources });
    }
  }
}

/**
 * Lists the virtual destinations that copy into the target, directly or through others. Omits a
 * source that may not keep the original, because such a message never crosses the link.
 */
function listCrossingSources(config: VirtualConfig, target: Destination): Destination[] {
  const found = new Map([[toDestinationKey(target), target]]);
  for (const destination of found.values())
    for (const source of ruleTypes.flatMap((type) => listDirectSources(config, type, destination)))
      found.set(toDestinationKey(source), source);
  return [...found.values()].slice(1).filter((source) => !mayWithhold(config, source));
}

/**
 * Selects the copies of the peer's messages. In a selector, a copy's JMSDestination is its source.
 */
function toSink({ queue, sources }: Target): Outflow {
  const toPattern = (destination: Destination): string =>
    `'${toDestinationKey(destination)
      .replaceAll("'", "''")
      .replace(/\*|\.?>/g, "%")}'`;
  const isCopy = sources.map((each) => `JMSDestination LIKE ${toPattern(each)}`).join(" OR ");
  const isDirect = `JMSDestination LIKE ${toPattern(queue)}`;
  const selector = `${peerProperty} = JMSMessageID AND (${isCopy}) AND NOT (${isDirect})`;
  return { destination: queue, isDurable: false, selector, role: "sink" };
}

function includes(demands: readonly Demand[], destination: Destination): boolean {
  return demands.some((each) => overlaps(each.destination, destination));
}
