import { splitComposite } from "../../destination/composite.ts";
import { type Destination, toDestination } from "../../destination/destination.ts";
import type { BrokerId } from "../../ids.ts";
import type { NetworkConnector } from "../broker-config.ts";
import { canForward, getConnectorFilter } from "../connector-filter.ts";
import type { ConfigWarning } from "../warning.ts";

/** A connector that carries some destination, with the hop limits that apply to it. */
interface Edge {
  readonly from: BrokerId;
  readonly to: BrokerId;
  readonly messageHops: number;
  /** How far away a consumer can be and still attract messages (`consumerTTL`). */
  readonly demandHops: number;
}

type Route = readonly BrokerId[];

/**
 * Warns if links join two brokers but the TTLs block every route between them.
 * Only the longest such chain is reported, because a TTL that covers it covers the others.
 */
export function findTtlWarnings(connectors: readonly NetworkConnector[]): ConfigWarning[] {
  // A messageTTL of 0 switches a connector off on purpose.
  const active = connectors.filter(({ removed, messageTTL }) => !removed && messageTTL !== 0);
  const checkedGraphs = new Set<string>();
  let longest: Route = [];
  for (const destination of sampleDestinations(active)) {
    const edges = active.flatMap((connector) => toEdge(connector, destination) ?? []);
    const graph = JSON.stringify(edges);
    if (checkedGraphs.has(graph)) continue;
    checkedGraphs.add(graph);
    for (const route of findBlockedRoutes(edges))
      if (route.length > longest.length) longest = route;
  }
  return longest.length > 0 ? [{ warning: "chain-exceeds-ttl", brokers: longest }] : [];
}

/** Returns the brokers whose consumers can get a message that is sent at `origin`, including it. */
export function findReachableBrokers(
  connectors: readonly NetworkConnector[],
  destination: Destination,
  origin: BrokerId,
): ReadonlySet<BrokerId> {
  const edges = connectors.flatMap((each) =>
    each.removed ? [] : (toEdge(each, destination) ?? []),
  );
  return findReachable(
    origin,
    Map.groupBy(edges, ({ from }) => from),
  );
}

/** Returns every included name or pattern, plus `>` to stand for all other destinations. */
function sampleDestinations(connectors: readonly NetworkConnector[]): Destination[] {
  const included = connectors.flatMap((connector) => [
    ...connector.dynamicallyIncludedDestinations,
    ...connector.staticallyIncludedDestinations,
  ]);
  return [...new Set(["queue://>", "topic://>", ...included])].flatMap((text) =>
    splitComposite(toDestination(text)),
  );
}

/** Returns `undefined` if the connector never forwards the destination. A TTL of -1 is no limit. */
function toEdge(connector: NetworkConnector, destination: Destination): Edge | undefined {
  const { from, to, messageTTL, consumerTTL } = connector;
  if (!canForward(connector, destination)) return undefined;
  const isStatic = getConnectorFilter(connector).isStatic(destination);
  return {
    from,
    to,
    messageHops: messageTTL === -1 ? Infinity : messageTTL,
    // A static include needs no demand. A consumerTTL of 0 still admits the peer's own clients.
    demandHops: isStatic || consumerTTL === -1 ? Infinity : Math.max(consumerTTL, 1),
  };
}

function* findBlockedRoutes(edges: readonly Edge[]): Generator<Route> {
  const outgoing = Map.groupBy(edges, ({ from }) => from);
  for (const origin of outgoing.keys()) {
    const reachable = findReachable(origin, outgoing);
    for (const [broker, route] of findShortestRoutes(origin, outgoing))
      if (!reachable.has(broker)) yield route;
  }
}

type Graph = ReadonlyMap<BrokerId, readonly Edge[]>;

function findShortestRoutes(origin: BrokerId, outgoing: Graph): Map<BrokerId, Route> {
  const routes = new Map<BrokerId, Route>([[origin, [origin]]]);
  for (const [broker, route] of routes) {
    for (const { to } of outgoing.get(broker) ?? [])
      if (!routes.has(to)) routes.set(to, [...route, to]);
  }
  return routes;
}

/**
 * Searches breadth first within both TTLs. `hopsLeft` is how much further away a consumer can be
 * while its demand still reaches every connector on the route so far.
 */
function findReachable(origin: BrokerId, outgoing: Graph): Set<BrokerId> {
  const mostHopsLeft = new Map([[origin, Infinity]]);
  const queue = [{ broker: origin, hops: 0, hopsLeft: Infinity }];
  for (const { broker, hops, hopsLeft } of queue) {
    for (const { to, messageHops, demandHops } of outgoing.get(broker) ?? []) {
      const remaining = Math.min(hopsLeft, demandHops) - 1;
      // Visit a broker again only with more hops left than before. A first visit needs 0 or more.
      if (hops >= messageHops || remaining <= (mostHopsLeft.get(to) ?? -1)) continue;
      mostHopsLeft.set(to, remaining);
      queue.push({ broker: to, hops: hops + 1, hopsLeft: remaining });
    }
  }
  return new Set(mostHopsLeft.keys());
}
