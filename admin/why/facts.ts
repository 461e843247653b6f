import { sha256 } from "../../aws/crypto/keys.ts";
import { getTargetKey } from "../../core/broker/backlog/queues.ts";
import { listLinkSources } from "../../core/broker/control/reconcile/desired.ts";
import { readVirtualState } from "../../core/broker/control/virtual/state.ts";
import { readSnapshot } from "../../core/broker/destinations/snapshot.ts";
import { readDowntime, withExtendedLeases } from "../../core/broker/state/downtime.ts";
import { drainRows, linkRows } from "../../core/broker/state/rows.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { listOutgoingConnectors } from "../../core/config/outgoing-connectors.ts";
import { computeLocalDemand } from "../../core/demand/publish.ts";
import { computeVirtualDemand } from "../../core/demand/virtual.ts";
import {
  type Destination,
  toDestination,
  toDestinationKey,
} from "../../core/destination/destination.ts";
import { isFifo } from "../../core/destination/fifo.ts";
import { listDeclaredNames } from "../../core/explain/consumers.ts";
import type { BrokerFacts, ConsumerFacts, LinkFacts, SendFault } from "../../core/explain/facts.ts";
import type { LinkId } from "../../core/ids.ts";
import { listOpenBreakers } from "../../core/link/breaker.ts";
import { isStopped } from "../../core/link/link.ts";
import { isInterrupted, isLinkFailing } from "../../core/link/reported-state.ts";
import { isPeerStalled } from "../../core/link/stall.ts";
import type { FaultRecord } from "../../core/model/records.ts";
import { isLive, isSubscribed } from "../../core/presence/connection.ts";
import { buildAttractingPresence } from "../../core/presence/consumers.ts";
import type { ConnectionRecord, PresenceRecord } from "../../core/presence/presence.ts";
import type { SubscriptionTarget } from "../../core/routing/plan.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { isInDowntime } from "../brokers/downtime.ts";
import { createNameMatcher } from "../brokers/names.ts";
import { readQueue } from "../brokers/queues.ts";
import { listConsumerQueues, measureQueue } from "../destinations/backlogs.ts";
import {
  countConsumers,
  describeStopped,
  listUnserved,
  readConnections,
  readConsumers,
} from "../destinations/consumers.ts";
import { readDestinations } from "../destinations/list.ts";
import { readSources } from "../health/evidence.ts";
import { checkConsumers } from "../health/health.ts";
import { listDisabledInputs } from "../health/own-sources.ts";
import { explainPauses } from "../pauses/report.ts";
import { sampleWaiting } from "../scheduled/search.ts";
import { isCatchingUp, readInputQueues } from "../status/catching-up.ts";
import { readLastingFaults } from "../status/faults.ts";
import { readHoldFacts } from "../status/holds.ts";
import { readIdleBridges } from "./bridges.ts";
import { checkSilence, checkTopicServices } from "./early-outages.ts";
import { readEntryFacts } from "./entry.ts";
import { explainStalls } from "./stalls.ts";

/** Reads the same state from which the broker's control function computes its routes. */
export async function readFacts(
  broker: AdminBroker,
  destination: Destination,
  timeoutMs: number,
): Promise<BrokerFacts> {
  if (!(await isInDowntime(broker))) return readState(broker, destination, timeoutMs);
  // The broker records no heartbeats now, so a lease that has ended does not show that a client left.
  const now = Date.now();
  const downtime = await readDowntime(broker.stateStore, now);
  const stateStore = withExtendedLeases(broker.stateStore, downtime, broker.config.peerLease, now);
  return { ...(await readState({ ...broker, stateStore }, destination, timeoutMs)), isDown: true };
}

async function readState(
  broker: AdminBroker,
  destination: Destination,
  timeoutMs: number,
): Promise<BrokerFacts> {
  const { stateStore, record, config } = broker;
  const now = Date.now();
  const listing = readSources(broker, timeoutMs);
  const serviceOutages = checkTopicServices(broker, destination, timeoutMs);
  const connections = await readConnections(broker);
  const [snapshot, virtual, destinations, registered, storedLinks] = await Promise.all([
    readSnapshot(stateStore, sha256, record, toDestinationKey(destination), now),
    readVirtualState(stateStore, config, destination, now),
    readDestinations(broker),
    readConsumers(broker, connections),
    linkRows(stateStore).list(),
  ]);
  const isActive = destination.kind === "topic" ? isSubscribed : isLive;
  const consumers = [...snapshot.exactPresence, ...snapshot.patternPresence]
    .filter((presence) => isActive(presence, now))
    .flatMap((presence) => toConsumerFacts(config, presence, now));
  for (const group of virtual ? computeVirtualDemand(config.broker, virtual.consumers, now) : [])
    consumers.push({ destination, group });

  const findError = (matches: (target: SubscriptionTarget) => boolean): string | undefined =>
    snapshot.subscriptions.find(({ value }) => value.failure && matches(value.target))?.value
      .failure?.error;
  const lane = { fifo: isFifo(destination) };
  const sources = listLinkSources(snapshot, "all");
  const links = new Map<LinkId, LinkFacts>();
  for (const [index, { connector, stopped, peerUnavailable }] of snapshot.links.entries()) {
    const link = storedLinks.find(({ id }) => id === connector.link)?.value;
    const isFailing =
      peerUnavailable ||
      (link && isInterrupted(link, connector, lane)) ||
      (link?.state === "starting" && isLinkFailing(link)) ||
      listOpenBreakers(record, lane).includes(connector.link);
    links.set(connector.link, {
      opensSince: sources[index]?.opensSince,
      isPeerStalled: link && isPeerStalled(link),
      subscriptionError: link?.missingSubscriptions?.includes(snapshot.key)
        ? findError(
            (target) =>
              target.to === "feed" || (target.to === "link" && target.link === connector.link),
          )
        : undefined,
      ...((stopped || isFailing) && { outage: stopped ? "stopped" : "failing" }),
    });
  }
  const view = snapshot.view?.value;
  const depth = view && (await readDepth(broker, destination));
  const handlerErrors = connections.flatMap((each) => listHandlerErrors(each, destination));
  const subscriberError = findError((target) => target.to === "own-queue");
  const presences = [...snapshot.exactPresence, ...snapshot.patternPresence];
  const faults = await readLastingFaults(broker, now);
  const { records, isComplete } = await sampleWaiting(broker, snapshot.key);
  const consumerCount = countConsumers(registered, snapshot.key);
  const consumed = new Set(registered.map((consumer) => consumer.destination));
  const matches = createNameMatcher(snapshot.key);
  const queues = (await listConsumerQueues(broker, destinations, connections))
    .filter((queue) => matches(queue.destination))
    .map((queue) => measureQueue(broker, queue));
  const measured = await Promise.all(queues);
  const health = await checkConsumers(broker, registered, measured, timeoutMs, listing);
  const scan = depth?.waiting
    ? (await drainRows(stateStore).read(snapshot.key))?.value.lastScan
    : undefined;
  const hasLeftMessages = scan?.left && scan.viewRevision === snapshot.view?.revision;
  const inputs = await readInputQueues(broker);
  const probeTimes = storedLinks.map(({ value }) => value.probedAt);
  return {
    config,
    consumers,
    links,
    names: new Map(destinations.map(({ key }) => [key, consumed.has(key)])),
    homeFacts: {
      state: record,
      unserved: listUnserved(registered, snapshot.key),
      waiting: depth?.waiting ?? 0,
    },
    view,
    depth,
    leftBehind: hasLeftMessages ? { failedLinks: scan.behind ?? [] } : undefined,
    disabledInputs: listDisabledInputs(broker, (await listing).value, destination),
    scheduled: records[0] && {
      count: records.length,
      isComplete,
      nextDueAt: records[0].deliveryTime,
    },
    isCatchingUp: await isCatchingUp(broker, inputs, [], now),
    silence: await checkSilence(broker, [...inputs, ...measured], probeTimes, now),
    handlerErrors,
    consumerCauses: health.causes,
    holdFacts: await readHoldFacts(broker),
    stall: explainStalls(config.broker, health.consumers, destination),
    stoppedConsumers: describeStopped(registered, snapshot.key),
    pauses: await explainPauses(broker, snapshot.key, connections, consumerCount),
    idleBridges: await readIdleBridges(broker, destination, registered, timeoutMs),
    serviceOutages: await serviceOutages,
    subscriberError,
    feedError: findError((target) => target.to === "feed"),
    entry: await readEntryFacts(broker, destination, faults),
    sendFaults: listSendFaults(faults, destination, presences),
    orderFaults: faults.filter(({ orderOf }) => orderOf === snapshot.key),
  };
}

/** The fault of a failing send has the target's key as its `resource`. */
function listSendFaults(
  faults: readonly FaultRecord[],
  destination: Destination,
  presences: readonly PresenceRecord[],
): readonly SendFault[] {
  const own = getTargetKey({ to: destination.kind === "topic" ? "topic" : "queue", destination });
  const subscribers = presences.flatMap(({ ownQueue: queue }) =>
    queue === undefined ? [] : [getTargetKey({ to: "own-queue", queue })],
  );
  return faults
    .filter(({ resource }) => resource === own || subscribers.includes(resource))
    .map(({ what, error, resource }) => ({ what, error, isSubscriber: resource !== own }));
}

function listHandlerErrors(
  { failures = [], consumers }: ConnectionRecord,
  destination: Destination,
): NonNullable<BrokerFacts["handlerErrors"]> {
  return failures
    .filter((failure) => failure.destination === toDestinationKey(destination))
    .filter((failure) => consumers.some(({ id }) => id === failure.consumer))
    .map(({ messageId, error }) => ({ messageId, error }));
}

/** Describes a broker as it would be just after its first deployment. */
export function deriveFacts(config: BrokerConfig, destination: Destination): BrokerFacts {
  const stopped = listOutgoingConnectors(config).filter((each) => isStopped(undefined, each));
  return {
    config,
    consumers: buildAttractingPresence(config.consumers)
      .filter((presence) => presence.destination === toDestinationKey(destination))
      .flatMap((presence) => toConsumerFacts(config, presence, 0)),
    links: new Map(stopped.map(({ link }) => [link, { outage: "stopped" }])),
    names: listDeclaredNames(config),
    homeFacts: { state: { config }, unserved: [], waiting: 0 },
  };
}

function toConsumerFacts(
  { broker }: BrokerConfig,
  presence: PresenceRecord,
  now: number,
): ConsumerFacts[] {
  return computeLocalDemand(broker, [presence], now).map((group) => ({
    destination: toDestination(presence.destination),
    group,
    sharesQueue: presence.ownQueue === undefined,
  }));
}

/** The depth only adds hints, so a queue that cannot be read does not fail the explanation. */
async function readDepth(
  broker: AdminBroker,
  destination: Destination,
): Promise<BrokerFacts["depth"]> {
  if (destination.kind !== "queue") return undefined;
  const queue = broker.addresses.queueOf({ to: "queue", destination });
  return (await readQueue(broker, queue).catch(() => undefined))?.depth;
}
