import {
  consumerAdvisoryPrefix,
  getConsumerAdvisoryName,
} from "../../destination/advisory-topic.ts";
import { splitComposite } from "../../destination/composite.ts";
import { toDestination, toDestinationKey } from "../../destination/destination.ts";
import { isFifo } from "../../destination/fifo.ts";
import { compileFilter, isPattern } from "../../destination/filter.ts";
import { brokerId } from "../../ids.ts";
import { resolvePolicy, type StoredPolicy } from "../../policy/policy.ts";
import type { NetworkConnector } from "../broker-config.ts";
import { canForward } from "../connector-filter.ts";
import { isPlainConsumer } from "../declared-consumer.ts";
import { type PolicyEntries, requiresDirect } from "../defaults.ts";
import { findDirectStandby, listDirectQueues } from "../direct.ts";
import { listDirectPeers, listNextBrokers } from "../direct-peers.ts";
import { listWrittenConnectors } from "../expand.ts";
import type { JmsBridgeConfig } from "../jms-bridge.ts";
import { type BrokerDefinition, getBrokerConfig, type Network } from "../network.ts";
import { getDeliveryLimit } from "../redelivery.ts";
import { isIgnoredBrokerKey, isIgnoredKey } from "../schema/ignored-keys.ts";
import type { NetworkFile } from "../schema/network.ts";
import { getMaxBatchingSeconds } from "../timing.ts";
import type { ConfigWarning } from "../warning.ts";
import { findBridgeWarnings } from "./bridges.ts";
import { findLinkLoops } from "./link-loops.ts";
import { findTtlWarnings } from "./ttl.ts";

/**
 * Finds links, bridges and consumers that are valid but probably not what the user intended.
 * `describeConfigWarning` gives each warning's text and remedy.
 */
export function findWarnings(
  brokers: readonly BrokerDefinition[],
  connectors: readonly NetworkConnector[],
  jmsBridges: readonly JmsBridgeConfig[],
): readonly ConfigWarning[] {
  return [
    ...findBridgeWarnings(jmsBridges, brokers, connectors),
    ...findParallelLinks(connectors),
    // In a loop of links, a message can reach one broker by two routes.
    ...findLinkLoops(connectors).map((loop) => ({ warning: "loop", brokers: loop }) as const),
    // Hop limits that are too low keep messages from distant consumers.
    ...findTtlWarnings(connectors),
    ...brokers.flatMap(findConsumersOfRemoved),
    ...brokers.flatMap(findLimitedFifoConsumers),
    ...brokers.flatMap(findBatchWindowWarnings),
    // `useVirtualDestSubsOnCreation` has no effect without `useVirtualDestSubs`.
    ...brokers
      .filter((broker) => broker.useVirtualDestSubsOnCreation && !broker.useVirtualDestSubs)
      .map(({ id }) => ({ warning: "unused-on-creation", broker: id }) as const),
    ...connectors.flatMap(findUnmatchedAdvisoryFilters),
    ...connectors.flatMap((connector) =>
      findStaticPatterns(
        connector,
        brokers.find(({ id }) => id === connector.from),
      ),
    ),
  ];
}

/** Warns about ActiveMQ keys that SpanMQ ignores. */
export function findIgnoredKeys(file: NetworkFile): readonly ConfigWarning[] {
  return [...findIgnoredBrokerKeys(file), ...findIgnoredConnectorKeys(file)];
}

function findIgnoredBrokerKeys({ brokers }: NetworkFile): readonly ConfigWarning[] {
  return Object.entries(brokers).flatMap(([id, broker]) =>
    Object.keys(broker)
      .filter(isIgnoredBrokerKey)
      .map((key): ConfigWarning => ({ warning: "ignored-broker-key", broker: brokerId(id), key })),
  );
}

function findIgnoredConnectorKeys(file: NetworkFile): readonly ConfigWarning[] {
  return listWrittenConnectors(file).flatMap(({ owner, connector }) =>
    Object.keys(connector)
      .filter(isIgnoredKey)
      .map(
        (key): ConfigWarning => ({
          warning: "unread-key",
          broker: brokerId(owner),
          connector: connector.name,
          key,
        }),
      ),
  );
}

/**
 * Finds declared consumers of a destination that is being removed. Other brokers no longer learn of
 * such a consumer, so it attracts none of their messages.
 */
function findConsumersOfRemoved({
  id,
  consumers,
  removedDestinations = [],
}: BrokerDefinition): ConfigWarning[] {
  const consumed = new Set(
    consumers
      .filter(({ removed }) => !removed)
      .map(({ destination }) => toDestinationKey(toDestination(destination))),
  );
  return removedDestinations
    .filter((key) => consumed.has(key))
    .map((destination) => ({ warning: "consumer-of-removed", broker: id, destination }));
}

/** Finds declared consumers that must receive one message at a time, which SpanMQ cannot check. */
function findLimitedFifoConsumers({
  id,
  consumers,
  destinationPolicies = [],
}: BrokerDefinition): ConfigWarning[] {
  const keys = consumers.filter(isPlainConsumer).flatMap(({ destination: name, ownQueue }) => {
    const destination = toDestination(name);
    const hasQueue = destination.kind === "queue" || ownQueue !== undefined;
    const hasLimit = Number.isFinite(getDeliveryLimit(destinationPolicies, destination));
    return isFifo(destination) && hasQueue && hasLimit ? [toDestinationKey(destination)] : [];
  });
  return [...new Set(keys)].map((destination) => ({
    warning: "fifo-batch",
    broker: id,
    destination,
  }));
}

/**
 * Finds links that carry the same destination from one broker to the same peer. Queue messages are
 * split between them, and topic messages use only one. This happens, for example, when both brokers
 * declare a duplex connector.
 */
function findParallelLinks(connectors: readonly NetworkConnector[]): ConfigWarning[] {
  return [...Map.groupBy(connectors, ({ from, to }) => `${from} ${to}`).values()].flatMap(
    (group) => {
      const overlapping = group.filter((connector) =>
        group.some((other) => other !== connector && filtersOverlap(connector, other)),
      );
      const [first] = overlapping;
      if (!first) return [];
      const links = overlapping.map(({ link }) => link);
      return [{ warning: "parallel-links", from: first.from, to: first.to, links }];
    },
  );
}

/** True if the filters of both connectors permit some common destination. */
function filtersOverlap(first: NetworkConnector, second: NetworkConnector): boolean {
  const candidates = [...listIncludes(first), ...listIncludes(second)].flatMap((text) =>
    splitComposite(toDestination(text)),
  );
  return candidates.some(
    (destination) => canForward(first, destination) && canForward(second, destination),
  );
}

/** Lists what a connector includes. An empty dynamic list means every destination (`>`). */
function listIncludes({
  staticBridge,
  dynamicallyIncludedDestinations,
  staticallyIncludedDestinations,
}: NetworkConnector): readonly string[] {
  if (staticBridge) return staticallyIncludedDestinations;
  if (dynamicallyIncludedDestinations.length === 0) return ["queue://>", "topic://>"];
  return [...dynamicallyIncludedDestinations, ...staticallyIncludedDestinations];
}

function matchesPattern(pattern: string, text: string): boolean {
  return compileFilter(toDestination(pattern))(toDestination(text));
}

/**
 * Finds `destinationFilter` entries that can never match, so the link ignores the consumers that
 * they were meant to select. The filter applies to ActiveMQ's advisory topic names, such as
 * `ActiveMQ.Advisory.Consumer.Queue.orders`. Only its first entry gets the prefix automatically: in
 * `Queue.a,Queue.b`, the second entry matches nothing.
 */
function findUnmatchedAdvisoryFilters({
  link,
  destinationFilter,
}: NetworkConnector): ConfigWarning[] {
  if (destinationFilter === undefined) return [];
  const [first = "", ...others] = destinationFilter.split(",");
  const parts = [
    first.startsWith(consumerAdvisoryPrefix) ? first : consumerAdvisoryPrefix + first,
    ...others,
  ];
  return parts.filter(matchesNoAdvisory).map((part) => ({
    warning: "deaf-filter",
    link,
    part: part.replace(consumerAdvisoryPrefix, ""),
  }));
}

/** Builds a sample destination name from the filter, and tests the filter on its advisories. */
function matchesNoAdvisory(part: string): boolean {
  const name =
    part
      .split(".")
      .slice(prefixSegmentCount)
      .map((segment) => (/^[*>]$/.test(segment) ? "x" : segment))
      .join(".") || "x";
  return !(["queue", "topic"] as const).some((kind) =>
    matchesPattern(`topic://${part}`, `topic://${getConsumerAdvisoryName({ kind, name })}`),
  );
}

/** The number of segments in `ActiveMQ.Advisory.Consumer.Queue`. */
const prefixSegmentCount = 4;

/**
 * Finds wildcards in `staticallyIncludedDestinations`. The link forwards every matching destination
 * even if the peer has no consumer, so messages can pile up there.
 */
function findStaticPatterns(
  { link, staticallyIncludedDestinations }: NetworkConnector,
  owner: BrokerDefinition | undefined,
): ConfigWarning[] {
  const declared = [
    ...(owner?.queues ?? []).map((name) => `queue://${name}`),
    ...(owner?.topics ?? []).map((name) => `topic://${name}`),
  ];
  return staticallyIncludedDestinations
    .filter((pattern) => isPattern(toDestination(pattern)))
    .map((pattern) => ({
      warning: "static-pattern",
      link,
      pattern,
      declared: declared.filter((text) => matchesPattern(pattern, text)),
    }));
}

/** Finds the alarms and standbys that a broker's batching window affects. */
function findBatchWindowWarnings({
  id: broker,
  deployment = {},
  destinationPolicies = [],
}: BrokerDefinition): ConfigWarning[] {
  const seconds = getMaxBatchingSeconds(deployment.batchWindowSeconds ?? 0);
  if (seconds === 0) return [];
  const warnings: ConfigWarning[] = [];
  if ((deployment.alarmAfterSeconds ?? Number.POSITIVE_INFINITY) <= seconds)
    warnings.push({ warning: "batch-window-alarm", broker, seconds });
  if (destinationPolicies.some(({ standby }) => standby?.mode === "async"))
    warnings.push({ warning: "batch-window-standby", broker, seconds });
  return warnings;
}

/** Finds the queues with `"direct": true` that cross links, but are direct over none of them. */
export function findDirectWarnings(network: Network, entries: PolicyEntries): ConfigWarning[] {
  return network.brokers
    .filter(({ destinationPolicies = [] }) => destinationPolicies.some(({ direct }) => direct))
    .map(({ id }) => getBrokerConfig(network, id))
    .flatMap((config) =>
      listDirectQueues(config).flatMap((queue): ConfigWarning[] => {
        const { broker, destinationPolicies = [] } = config;
        const policy: Partial<StoredPolicy> = resolvePolicy(destinationPolicies, queue);
        if (!requiresDirect(entries, broker, policy.destination)) return [];
        if (findDirectStandby(config, queue)) return [];
        const peers = listNextBrokers(network.connectors, broker, queue).filter(
          (peer) => !findDirectStandby(getBrokerConfig(network, peer), queue),
        );
        if (peers.length === 0 || listDirectPeers(network, config, queue).length > 0) return [];
        return [{ warning: "direct-local", broker, peers, destination: toDestinationKey(queue) }];
      }),
    );
}

/** Finds the links and bridges at which a large message would be dead-lettered. */
export function findLargeMessageWarnings({
  brokers,
  connectors,
  jmsBridges,
}: Pick<Network, "brokers" | "connectors" | "jmsBridges">): ConfigWarning[] {
  const large = new Set(brokers.filter((broker) => broker.largeMessages).map(({ id }) => id));
  const links = connectors
    .filter(({ from, to, removed }) => !removed && large.has(from) && !large.has(to))
    .map(({ from, to }) => ({ warning: "large-messages-link", from, to }) as const);
  const refusesLarge = ({ source, target, removed, sendPointers }: JmsBridgeConfig): boolean =>
    !removed &&
    !sendPointers &&
    source.broker !== undefined &&
    large.has(source.broker) &&
    !(target.broker !== undefined && large.has(target.broker));
  return [
    ...new Map(links.map((warning) => [`${warning.from} ${warning.to}`, warning])).values(),
    ...jmsBridges
      .filter(refusesLarge)
      .map(({ name }) => ({ warning: "large-messages-bridge", bridge: name }) as const),
  ];
}
