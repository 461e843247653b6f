import type { NetworkConnector } from "../config/broker-config.ts";
import type { Destination } from "../destination/destination.ts";
import type { BrokerId } from "../ids.ts";
import { getAdvisoryFilter, matchesAdvisoryFilter } from "./advisory-filter.ts";

/** A message on its way to the broker that owns a temporary destination. */
export interface RouteQuery {
  readonly destination: Destination;
  readonly from: BrokerId;
  readonly to: BrokerId;
  /** The brokers that the message has left. */
  readonly brokerPath: readonly BrokerId[];
}

/**
 * Lists the connectors that start a route to the owner, shortest route first. Every connector of a
 * route must carry temporary destinations and allow its position in the route.
 *
 * A broker knows only the state of its own links. Routes that need another broker's manually
 * started connector therefore come last.
 */
export function listFirstHops(
  connectors: readonly NetworkConnector[],
  query: RouteQuery,
): NetworkConnector[] {
  const visited = new Set([...query.brokerPath, query.from]);
  const usable = connectors.filter(
    (connector) =>
      !connector.removed &&
      !visited.has(connector.to) &&
      carriesTemporary(connector, query.destination),
  );
  const automatic = usable.filter(({ from, autoStart }) => autoStart || from === query.from);
  const maxLength = new Set(usable.map(({ to }) => to)).size;
  const firstHops: NetworkConnector[] = [];
  for (const allowed of automatic.length < usable.length ? [automatic, usable] : [usable]) {
    for (let length = 1; length <= maxLength; length++)
      firstHops.push(...findFirstHopsOfLength(allowed, query, length));
  }
  return [...new Set(firstHops)];
}

/**
 * Whether a connector forwards messages for a temporary destination. Without the key, it does so
 * if it would hear of the destination's consumer in ActiveMQ. A static bridge would not, and
 * neither would a connector with a list of included names.
 */
export function carriesTemporary(connector: NetworkConnector, destination: Destination): boolean {
  return (
    connector.bridgeTempDestinations ??
    matchesAdvisoryFilter(getAdvisoryFilter(connector), destination)
  );
}

/** Searches backwards from the owner, one hop at a time. */
function findFirstHopsOfLength(
  connectors: readonly NetworkConnector[],
  query: RouteQuery,
  length: number,
): NetworkConnector[] {
  let reached = new Set([query.to]);
  let hops: NetworkConnector[] = [];
  for (let hopsToOwner = 1; hopsToOwner <= length && reached.size > 0; hopsToOwner++) {
    const hopsFromProducer = query.brokerPath.length + length - hopsToOwner + 1;
    hops = connectors.filter(
      ({ to, messageTTL, consumerTTL }) =>
        reached.has(to) &&
        allowsHops(messageTTL, hopsFromProducer) &&
        allowsHops(consumerTTL, hopsToOwner),
    );
    reached = new Set(hops.map(({ from }) => from));
  }
  return hops.filter(({ from }) => from === query.from);
}

/** A limit of -1 allows any number of hops. */
function allowsHops(limit: number, hops: number): boolean {
  return limit < 0 || hops <= limit;
}
