import type { Draft, DraftBroker, Settings } from "../draft/draft.ts";

/** The `<networkConnector>` that connects one network of ActiveMQ brokers to a gateway. */
export interface PeerConnector {
  /** The broker whose `activemq.xml` gets the connector. */
  readonly broker: string;
  readonly xml: string;
  /** What must change in the old brokers' other connectors. */
  readonly changes: readonly string[];
}

interface Link {
  readonly ends: readonly [string, string];
  readonly settings: Settings;
}

/**
 * Suggests one connector for each network, at its central broker. A second route would duplicate
 * messages.
 */
export function suggestPeerConnectors({ brokers }: Draft): PeerConnector[] {
  const links = brokers.flatMap(listLinks);
  const neighbours = new Map(brokers.map(({ name }): [string, string[]] => [name, []]));
  for (const [from, to] of links.map(({ ends }) => ends)) {
    neighbours.get(from)?.push(to);
    neighbours.get(to)?.push(from);
  }
  const candidates = brokers
    .filter(({ element }) => element !== undefined)
    .map(({ name }) => {
      const hops = countHops(name, neighbours);
      return { name, hops, farthest: Math.max(...hops.values()) };
    })
    .toSorted((a, b) => a.farthest - b.farthest);
  const centres = candidates.filter(
    (candidate) => candidates.find(({ hops }) => hops.has(candidate.name)) === candidate,
  );
  return centres.map(({ name, hops, farthest }) => {
    const own = links.filter(({ ends }) => hops.has(ends[0]));
    const keepsSelectors = own.some(({ settings }) => settings.conduitSubscriptions === false);
    const attributes = [
      'name="spanmq" uri="static:(ssl://GATEWAY:61617)" duplex="true"',
      // A message can travel from one distant broker to this one, on to another, and back here,
      // before its hop to SpanMQ.
      `networkTTL="${3 * farthest + 1}"`,
      ...(keepsSelectors ? ['conduitSubscriptions="false"'] : []),
      'userName="USER" password="PASSWORD"',
    ];
    return {
      broker: name,
      xml: `<networkConnector ${attributes.join(" ")}/>`,
      changes: own.flatMap((link) => checkTtl(link, hops, farthest)),
    };
  });
}

function listLinks({ name, settings }: DraftBroker): Link[] {
  const connectors = (settings.networkConnectors ?? []) as Settings[];
  return connectors.map((each) => ({ ends: [name, String(each.to)], settings: each }));
}

function countHops(start: string, neighbours: ReadonlyMap<string, string[]>): Map<string, number> {
  const hops = new Map([[start, 0]]);
  for (const [name, count] of hops)
    for (const next of neighbours.get(name) ?? []) if (!hops.has(next)) hops.set(next, count + 1);
  return hops;
}

/** Advises on a connector whose TTL is too low for SpanMQ's traffic, which takes one more hop. */
function checkTtl(
  { ends: [from, to], settings }: Link,
  hops: ReadonlyMap<string, number>,
  farthest: number,
): string[] {
  if (hops.get(from) === hops.get(to)) return [];
  const depth = Math.max(hops.get(from) ?? 0, hops.get(to) ?? 0);
  const needed = Math.max(depth, farthest - depth) + 1;
  const { networkTTL = 1, consumerTTL = networkTTL, messageTTL = networkTTL } = settings;
  const isTooLow = [consumerTTL, messageTTL].map(Number).some((ttl) => ttl >= 0 && ttl < needed);
  return isTooLow ? [`set networkTTL="${needed}" on the connector from ${from} to ${to}`] : [];
}
