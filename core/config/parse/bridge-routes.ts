import type { Destination } from "../../destination/destination.ts";
import type { BrokerId } from "../../ids.ts";
import { getBrokerEndId } from "../../message/bridge-trail.ts";
import {
  type MeshBridge,
  type MeshEnd,
  partlyLinked,
  planMeshes,
  type UnresolvedMesh,
} from "../bridge-mesh.ts";
import type { NetworkConnector } from "../broker-config.ts";
import { canForward } from "../connector-filter.ts";
import { type BridgeEnd, type JmsBridgeConfig, readsTopic } from "../jms-bridge.ts";
import { getAmqpAddress, isAmqpTopic } from "../schema/amqp-url.ts";
import { canReach, findBridgeLoops, parallelsLink } from "../warnings/bridge-loops.ts";

interface LinkedNetwork {
  readonly network: string;
  readonly brokers: readonly BrokerId[];
  readonly connectors: readonly NetworkConnector[];
}

interface RoutedBridges {
  readonly jmsBridges: readonly JmsBridgeConfig[];
  readonly unresolved: readonly UnresolvedMesh[];
}

/** A bridge with its ends as the mesh sees them. */
interface Route {
  readonly bridge: JmsBridgeConfig;
  readonly mesh: MeshBridge;
}

/** Adds the settings with which a loop of bridges and links delivers once to each destination. */
export function planBridgeRoutes(
  network: LinkedNetwork,
  bridges: readonly JmsBridgeConfig[],
): RoutedBridges {
  const active = bridges.filter(({ removed }) => !removed);
  const routes = toRoutes(network, active);
  const plan = planMeshes(routes.map(({ mesh }) => mesh));
  const linkedTopics = planLinkedTopics(routes, network.connectors);
  const sharedTargets = new Map<string, JmsBridgeConfig["sharedTarget"]>();
  for (const names of plan.sharedTargets) {
    const sharing = routes.filter(
      ({ bridge }) => names.includes(bridge.name) && !linkedTopics.keepOrigin.has(bridge.name),
    );
    for (const [id, group] of Map.groupBy(sharing, (route) => getClaimedTargetId(network, route))) {
      const { target, owner } = (group[0] as Route).bridge;
      // The bridges depend on the target's broker anyway, so its table adds no point of failure.
      const sharedTarget = { id, broker: target.broker ?? owner };
      if (group.length > 1)
        for (const { bridge } of group) sharedTargets.set(bridge.name, sharedTarget);
    }
  }
  const jmsBridges = bridges.map((bridge) => {
    const coveredTopics = plan.coveredTopics.get(bridge.name);
    const sharedTarget = sharedTargets.get(bridge.name);
    return {
      ...bridge,
      ...(coveredTopics && { coveredTopics }),
      ...(sharedTarget && { sharedTarget }),
      ...(linkedTopics.keepOrigin.has(bridge.name) && ({ keepsOrigin: true } as const)),
    };
  });
  return { jmsBridges, unresolved: [...plan.unresolved, ...linkedTopics.unresolved] };
}

/**
 * A fully linked queue is one target, because its messages wait for a link. A linked topic is one
 * target per broker, because its subscribers would miss messages while a link is down.
 */
function getClaimedTargetId({ network }: LinkedNetwork, { bridge, mesh }: Route): string {
  const { broker, destination } = bridge.target;
  const isOneTarget = !broker || (destination.kind === "queue" && mesh.target.linked === "fully");
  return isOneTarget ? mesh.target.address : getBrokerEndId(network, broker, destination);
}

/**
 * In a loop, a topic can get a message from a link and from a bridge. Its broker drops the second
 * message if the bridge keeps the id that the message had at its origin.
 */
function planLinkedTopics(
  routes: readonly Route[],
  connectors: readonly NetworkConnector[],
): { readonly keepOrigin: ReadonlySet<string>; readonly unresolved: readonly UnresolvedMesh[] } {
  const names = findBridgeLoops(
    routes.map(({ bridge }) => bridge),
    connectors,
  ).flat();
  const looping = routes.filter(({ bridge }) => names.includes(bridge.name));
  const loopEnds = looping.flatMap(({ bridge }) => [bridge.source, bridge.target]);
  const keepOrigin = new Set<string>();
  const unresolved: UnresolvedMesh[] = [];
  for (const route of routes) {
    const { name, target } = route.bridge;
    if (target.destination?.kind !== "topic" || parallelsLink(route.bridge, connectors)) continue;
    const isAlsoFedByLink = loopEnds.some(
      (end) => end.broker !== target.broker && canReach(end, target, connectors),
    );
    if (!isAlsoFedByLink) continue;
    const why = findObstacle(route, connectors);
    if (why === undefined) keepOrigin.add(name);
    else if (looping.includes(route)) unresolved.push({ bridges: [name], why });
  }
  return { keepOrigin, unresolved };
}

function findObstacle(
  { bridge: { owner, target }, mesh }: Route,
  connectors: readonly NetworkConnector[],
): string | undefined {
  // The link's message might travel less far than the bridged duplicate that it displaces.
  if (mesh.target.linked !== "fully") return partlyLinked;
  const canVerify =
    owner === target.broker ||
    connectors.some(({ from, to }) => from === owner && to === target.broker);
  return canVerify ? undefined : `${owner} has no connector to ${target.broker}`;
}

/** Describes the bridges for `planMeshes`. Ends that links join count as one. */
function toRoutes(
  { network, brokers, connectors }: LinkedNetwork,
  bridges: readonly JmsBridgeConfig[],
): readonly Route[] {
  const ends = bridges.flatMap(({ source, target }) => [source, target]);

  function toMeshEnd(end: BridgeEnd): MeshEnd {
    if (end.amqp) {
      const kind = isAmqpTopic(end.amqp) ? "topic" : "queue";
      return { address: getAmqpAddress(end.amqp), kind };
    }
    const kind = readsTopic({ source: end }) ? "topic" : "queue";
    if (end.arn !== undefined) return { address: end.arn, kind };
    const joined = listJoinedBrokers(end, ends, connectors);
    const address = getBrokerEndId(network, joined[0] ?? end.broker, end.destination);
    if (joined.length < 2) return { address, kind };
    const isFull = haveSameReach(getLinkReach(end.destination, brokers, connectors), joined);
    return { address, kind, linked: isFull ? "fully" : "partly" };
  }

  return bridges.map((bridge) => {
    const [source, target] = [toMeshEnd(bridge.source), toMeshEnd(bridge.target)];
    return { bridge, mesh: { ...bridge, source, target, isDurable: bridge.durable !== false } };
  });
}

/** Lists, sorted, the brokers of all ends that links join to this one in either direction. */
function listJoinedBrokers(
  start: BridgeEnd,
  ends: readonly BridgeEnd[],
  connectors: readonly NetworkConnector[],
): BrokerId[] {
  const joined = new Map([[start.broker, start]]);
  for (const end of joined.values()) {
    for (const other of ends) {
      if (joined.has(other.broker)) continue;
      if (canReach(end, other, connectors) || canReach(other, end, connectors))
        joined.set(other.broker, other);
    }
  }
  return [...joined.keys()].filter((broker) => broker !== undefined).sort();
}

/** For one destination, the brokers whose consumers get a message that is sent at each broker. */
type LinkReach = ReadonlyMap<BrokerId, ReadonlySet<BrokerId>>;

/** Counts only the links that run without a command. It may omit a route, but never invents one. */
function getLinkReach(
  destination: Destination,
  brokers: readonly BrokerId[],
  connectors: readonly NetworkConnector[],
): LinkReach {
  const usable = connectors.filter(
    (connector) => connector.autoStart && !connector.removed && canForward(connector, destination),
  );
  const outgoing = Map.groupBy(usable, ({ from }) => from);
  return new Map(brokers.map((broker) => [broker, findReached(broker, outgoing)]));
}

/** True if a message reaches the same brokers, whichever of these it is sent at. */
function haveSameReach(reach: LinkReach, brokers: readonly BrokerId[]): boolean {
  const audiences = brokers.map((broker) => [...(reach.get(broker) ?? [])].sort().join());
  return new Set(audiences).size <= 1;
}

function findReached(
  start: BrokerId,
  outgoing: ReadonlyMap<BrokerId, readonly NetworkConnector[]>,
): ReadonlySet<BrokerId> {
  const routes = new Map([[start, { hops: 0, maxHops: Number.POSITIVE_INFINITY }]]);
  for (const [broker, { hops, maxHops }] of routes) {
    for (const { to, messageTTL, consumerTTL } of outgoing.get(broker) ?? []) {
      // A link forwards only for consumers that are within `consumerTTL` hops of it.
      const limit = Math.min(maxHops, hops + toLimit(consumerTTL));
      if (!routes.has(to) && hops < Math.min(limit, toLimit(messageTTL)))
        routes.set(to, { hops: hops + 1, maxHops: limit });
    }
  }
  return new Set(routes.keys());
}

function toLimit(ttl: number): number {
  return ttl === -1 ? Number.POSITIVE_INFINITY : ttl;
}
