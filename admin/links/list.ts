import { getQueueEndpoint } from "../../aws/addresses.ts";
import { feedRows, helloRows, linkRows } from "../../core/broker/state/rows.ts";
import type { NetworkConnector } from "../../core/config/broker-config.ts";
import { listLinkLanes } from "../../core/config/fifo-lanes.ts";
import { getBreaker, lanes } from "../../core/link/breaker.ts";
import { createLinkRecord, isStopped, type LinkRecord } from "../../core/link/link.ts";
import { formatLinkName } from "../../core/link/name.ts";
import { getPartialInterruption } from "../../core/link/reported-state.ts";
import { isPeerStalled } from "../../core/link/stall.ts";
import {
  countWaitingProbes,
  getUnansweredProbes,
  type InboundReading,
  type UnansweredProbes,
} from "../../core/link/unanswered-probes.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { isInDowntime } from "../brokers/downtime.ts";
import { type AdminNetwork, readBrokers } from "../brokers/network.ts";
import { countMessages } from "../brokers/queues.ts";
import { mayBeOutage } from "../brokers/unreachable.ts";
import type { BrokerFilter, LinkStatus, Listing, UnreachableBroker } from "../types/status.ts";

export async function listLinks(
  network: AdminNetwork,
  query: BrokerFilter = {},
): Promise<Listing<LinkStatus>> {
  const down: string[] = [];
  const { items, unreachable } = await readBrokers(network, query, async (broker) => {
    if (await isInDowntime(broker)) down.push(broker.config.broker);
    return readLinkEnds(broker);
  });
  return { items: mergeLinkEnds(items, query, down, unreachable), unreachable };
}

/** What one broker knows about a link. Only the sending end knows its state. */
interface LinkEnd extends LinkStatus {
  readonly probes?: UnansweredProbes;
  readonly reading?: InboundReading;
}

export async function readLinkEnds(broker: AdminBroker): Promise<readonly LinkEnd[]> {
  const { config, addresses, stateStore } = broker;
  const rows = await linkRows(stateStore).list();
  const connectors = config.connectors.filter(({ from, to }) => [from, to].includes(config.broker));
  return Promise.all(
    connectors.map(async (connector): Promise<LinkEnd> => {
      const { link, from } = connector;
      if (from !== config.broker) return readReceivingEnd(broker, connector);
      const record = rows.find(({ id }) => id === link)?.value;
      const queues = listLinkLanes(connector).flatMap(
        (fifo) => addresses.undelivered(link, fifo) ?? [],
      );
      return {
        ...describeLink(connector, record, config.connectors),
        undelivered: await countMessages(broker, queues),
        ...(record && { probes: getUnansweredProbes(record) }),
      };
    }),
  );
}

async function readReceivingEnd(
  broker: AdminBroker,
  connector: NetworkConnector,
): Promise<LinkEnd> {
  const { config, addresses, stateStore } = broker;
  const { link, from, to } = connector;
  const readAt = Date.now();
  const [messages = 0, fifoMessages = 0] = await Promise.all(
    listLinkLanes(connector).map((fifo) => {
      const queue = addresses.inbound(link, fifo);
      return queue ? countMessages(broker, [queue]) : 0;
    }),
  );
  const name = formatLinkName(connector, config.connectors);
  const end = { link, name, from, to, state: "unknown", inbound: messages + fifoMessages } as const;
  const queue = addresses.inbound(link, false);
  if (!queue || messages === 0) return end;
  const { hello, heardAt = 0 } = (await helloRows(stateStore).read(link))?.value ?? {};
  const maxTaken = await countProbesAtControl(broker, queue.arn, heardAt);
  return { ...end, reading: { messages, readAt, heardUntil: hello?.counter ?? 0, maxTaken } };
}

/**
 * Dispatch passes probes to the control queue even while control is down. Returns the most that can
 * wait there. Only a standby's dispatch records all its work, which can show that it has taken none.
 */
async function countProbesAtControl(
  broker: AdminBroker,
  inboundArn: string,
  heardAt: number,
): Promise<number> {
  const { config, addresses, stateStore } = broker;
  const feed = config.primaries && (await feedRows(stateStore).read(inboundArn));
  if (feed && feed.value.workedAt <= heardAt) return 0;
  const queue = getQueueEndpoint(addresses.own, addresses.own.controlQueue);
  // The tick reports a queue that cannot be read, and `status` must still show that fault.
  return countMessages(broker, [queue]).catch(() => Infinity);
}

/**
 * Joins the two ends of each link. `started` becomes `unknown` if either end has failed, because a
 * sender that is down no longer updates the state, and one that works takes minutes to notice.
 */
export function mergeLinkEnds(
  ends: readonly LinkEnd[],
  { broker }: BrokerFilter,
  down: readonly string[],
  unreachable: readonly UnreachableBroker[],
): readonly LinkStatus[] {
  const failed = new Set([...down, ...unreachable.filter(mayBeOutage).map((each) => each.broker)]);
  const isDoubtful = ({ state, from, to }: LinkStatus) =>
    state === "started" && (failed.has(from) || failed.has(to));
  const links = new Map<string, LinkEnd>();
  for (const end of ends) {
    const other = links.get(end.link);
    links.set(end.link, end.state === "unknown" ? { ...end, ...other } : { ...other, ...end });
  }
  return [...links.values()]
    .filter(({ from }) => broker === undefined || from === broker)
    .map(withoutProbes)
    .map((link): LinkStatus => (isDoubtful(link) ? { ...link, state: "unknown" } : link))
    .sort((a, b) => a.link.localeCompare(b.link));
}

function withoutProbes({ probes, reading, ...link }: LinkEnd): LinkStatus {
  if (!probes || !reading || link.inbound === undefined) return link;
  const { certain, possible } = countWaitingProbes(probes, reading);
  const inbound = link.inbound - certain;
  return { ...link, inbound, ...(possible > 0 && { possibleProbes: possible }) };
}

export function describeLink(
  connector: NetworkConnector,
  record: LinkRecord = createLinkRecord(connector.link),
  connectors: readonly NetworkConnector[] = [],
): LinkStatus {
  const { link, from, to } = connector;
  const { state, lag, answeredAt, commanded, missingSubscriptions } = record;
  const name = formatLinkName(connector, connectors);
  const status = { link, name, from, to, state, ...(answeredAt > 0 && { lagMs: lag, answeredAt }) };
  const interruptedOnly = getPartialInterruption(record, connector);
  const openedAt = lanes.flatMap((lane) => getBreaker(record, lane).openedAt ?? []);
  // The stored state hides a stop while the peer is silent.
  if (!isStopped(record, connector))
    return {
      ...status,
      ...(interruptedOnly && { interruptedOnly }),
      ...(state === "interrupted" &&
        openedAt.length > 0 && { interruptedAt: Math.min(...openedAt) }),
      ...(state === "interrupted" && isPeerStalled(record) && { peerStalled: true }),
      ...(missingSubscriptions && { missingSubscriptions }),
    };
  if (connector.removed) return { ...status, state: "stopped", stoppedBy: "removal" };
  return { ...status, state: "stopped", stoppedBy: commanded ? "command" : "autoStart" };
}
