import { checkInteger } from "../../client/internal.ts";
import { destinationRows, viewRows } from "../../core/broker/state/rows.ts";
import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { isExisting } from "../../core/destination/existing.ts";
import { findSubscription } from "../../core/destination/virtual.ts";
import { describeFailure } from "../../core/error-text.ts";
import { findLinkName } from "../../core/link/name.ts";
import type { DestinationRecord } from "../../core/model/records.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { createNameMatcher } from "../brokers/names.ts";
import { type AdminNetwork, readBrokers } from "../brokers/network.ts";
import { getDisplayUrl, getResourceName, readQueue } from "../brokers/queues.ts";
import type {
  ConsumerInfo,
  DestinationInfo,
  DestinationPage,
  DestinationQuery,
} from "../types/destinations.ts";
import { countConsumers, readConnections, readConsumers } from "./consumers.ts";

export interface KnownDestination {
  readonly broker: string;
  readonly key: string;
  readonly destination: Destination;
  readonly origin: DestinationInfo["origin"];
  readonly isDeleting?: boolean;
}

/** Reads the names from every broker, and then the details of one page. */
export async function listDestinations(
  network: AdminNetwork,
  query: DestinationQuery = {},
): Promise<DestinationPage> {
  const { offset = 0, limit = 50, kind, filter = "", pageBy = "item", first = [] } = query;
  checkInteger("offset", offset, 0);
  checkInteger("limit", limit, 1, 1_000);
  const matches = createSearch(filter.trim());
  const known = await readBrokers(network, query, readDestinations);
  const ranks = new Map([...new Set(first)].map((key, index) => [key, index]));
  const getRank = ({ key }: KnownDestination) => ranks.get(key) ?? ranks.size;
  const selected = known.items
    .filter(({ key, destination }) => (!kind || destination.kind === kind) && matches(key))
    .sort(
      (a, b) =>
        getRank(a) - getRank(b) || a.key.localeCompare(b.key) || a.broker.localeCompare(b.broker),
    );
  const rows = [
    ...Map.groupBy(selected, ({ key }, index) => (pageBy === "item" ? index : key)).values(),
  ];
  const page = rows.slice(offset, offset + limit).flat();
  const brokers = network.brokers.filter(({ broker }) =>
    page.some((entry) => entry.broker === broker),
  );
  const details = await readBrokers({ ...network, brokers }, {}, async (broker) => {
    const consumers = await readConsumers(broker, await readConnections(broker));
    const entries = page.filter((entry) => entry.broker === broker.config.broker);
    return Promise.all(entries.map((entry) => describeDestination(broker, entry, consumers)));
  });
  return {
    items: details.items.toSorted(
      (a, b) => a.destination.localeCompare(b.destination) || a.broker.localeCompare(b.broker),
    ),
    unreachable: [...known.unreachable, ...details.unreachable],
    total: rows.length,
    ...(offset + limit < rows.length && { nextOffset: offset + limit }),
  };
}

/** Lists a broker's queues and topics with one query. */
export async function readDestinations({
  stateStore,
  config,
}: AdminBroker): Promise<readonly KnownDestination[]> {
  const known = new Map<string, KnownDestination>();
  function add(destination: Destination, owner: "declared" | "auto", isDeleting = false): void {
    const key = toDestinationKey(destination);
    const origin = isExisting(config, destination) ? "existing" : owner;
    known.set(key, { broker: config.broker, key, destination, origin, isDeleting });
  }
  for (const { value } of await destinationRows(stateStore).list())
    if (value.goneAt === undefined && value.inactivity?.phase !== "deleted")
      add(value.destination, value.owner, isBeingDeleted(value));
  for (const name of config.queues) add({ kind: "queue", name }, "declared");
  for (const name of config.topics) add({ kind: "topic", name }, "declared");
  return [...known.values()];
}

export function isBeingDeleted({ inactivity }: DestinationRecord): boolean {
  return inactivity !== undefined && inactivity.phase !== "idle" && inactivity.phase !== "reopened";
}

/** Returns the running links in a destination's routing table. */
export async function readForwardingLinks(
  { stateStore }: AdminBroker,
  key: string,
): Promise<readonly string[]> {
  const candidates = (await viewRows(stateStore).read(key))?.value.candidates ?? [];
  const links = candidates.flatMap((candidate) =>
    candidate.to === "link" && !candidate.stopped ? [candidate.link] : [],
  );
  return [...new Set(links)];
}

function createSearch(filter: string): (key: string) => boolean {
  if (/[*>]/.test(filter)) return createNameMatcher(filter);
  const text = filter.toLowerCase();
  return (key) =>
    (text.includes("://") ? key : key.replace(/^\w+:\/\//, "")).toLowerCase().includes(text);
}

async function describeDestination(
  broker: AdminBroker,
  { key, destination, origin, isDeleting }: KnownDestination,
  consumers: readonly ConsumerInfo[],
): Promise<DestinationInfo> {
  const arn = broker.addresses.own.destinationArn(destination);
  const forwardsOver = await readForwardingLinks(broker, key);
  const { topic, selector } = findSubscription(broker.config, destination) ?? {};
  const info: DestinationInfo = {
    broker: broker.config.broker,
    destination: key,
    kind: destination.kind === "topic" ? "topic" : "queue",
    origin,
    physicalName: getResourceName(arn),
    arn,
    consumers: countConsumers(consumers, key),
    forwardsOver,
    forwardsOverNames: forwardsOver.map((link) => findLinkName(link, broker.config.connectors)),
    ...(topic && {
      subscription: { topic: toDestinationKey(topic), ...(selector && { selector }) },
    }),
    ...(isDeleting && { isDeleting }),
  };
  if (info.kind === "topic") return info;
  const queue = broker.addresses.queueOf({ to: "queue", destination });
  const reading = await readQueue(broker, queue).then(
    ({ exists, depth }) => (exists ? { depth } : { error: "the SQS queue does not exist" }),
    (error: unknown) => ({ error: describeFailure(error) }),
  );
  return { ...info, url: getDisplayUrl(broker, queue), ...reading };
}
