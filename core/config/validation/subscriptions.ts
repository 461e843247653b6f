// Refuses the settings with which a subscription would silently lose, repeat or leak events.

import { toDestination, toDestinationKey } from "../../destination/destination.ts";
import { isFifo } from "../../destination/fifo.ts";
import {
  builtInVirtualTopic,
  findRules,
  listSubscriptions,
  mayWithhold,
  type NetworkSubscription,
  withoutSubscriptions,
} from "../../destination/virtual.ts";
import { resolvePolicy, type StandbyPolicy } from "../../policy/policy.ts";
import { canForward } from "../connector-filter.ts";
import type { BridgeEnd } from "../jms-bridge.ts";
import type { BrokerDefinition, Network } from "../network.ts";
import type { NetworkFile } from "../schema/network.ts";
import { findIntendedName } from "../typos.ts";
import { type ConfigFault, invalidValue } from "./fault.ts";

type Check = (
  subscription: NetworkSubscription,
  broker: BrokerDefinition,
  network: Network,
) => string | undefined;

/** An event carries a mark for each subscription that it has entered, and its header is limited. */
const maxPerTopic = 100;

/** A later check would only repeat the fault that an earlier one has found. */
const checks: readonly Check[] = [
  findMissingTopic,
  findFifoProblem,
  findConflictingRule,
  findLinkProblem,
  findRepeatingBridge,
  findStandbyProblem,
];

export function validateSubscriptions(file: NetworkFile, network: Network): ConfigFault[] {
  const taken = findTakenNames(file);
  if (taken.length > 0) return taken;
  const subscriptions = listSubscriptions(network.brokers[0] ?? {});
  for (const [topic, { length }] of Map.groupBy(subscriptions, ({ topic }) => topic.name)) {
    const limit = `must have at most ${maxPerTopic} entries for one topic, but ${topic} has ${length}`;
    if (length > maxPerTopic)
      return [invalidValue(["subscriptions"], file.subscriptions, `${limit}; split the topic`)];
  }
  return subscriptions.flatMap((subscription) => {
    const { name } = subscription.queue;
    for (const check of checks) {
      const problem = network.brokers
        .map((each) => check(subscription, each, network))
        .find(Boolean);
      if (problem)
        return [invalidValue(["subscriptions", name], file.subscriptions?.[name], problem)];
    }
    return [];
  });
}

function findTakenNames({ subscriptions = {}, defaults, brokers }: NetworkFile): ConfigFault[] {
  const lists = [
    { path: "defaults.queues", queues: defaults?.queues ?? [] },
    ...Object.entries(brokers).map(([id, { queues }]) => ({
      path: `brokers.${id}.queues`,
      queues,
    })),
  ];
  return Object.entries(subscriptions).flatMap(([name, entry]) => {
    const list = lists.find(({ queues }) =>
      queues.some(
        (queue) => toDestination(typeof queue === "string" ? queue : queue.name).name === name,
      ),
    );
    if (!list) return [];
    const problem =
      `declares its own queue, but \`${list.path}\` already has "${name}"; ` +
      "rename the subscription, or remove that entry";
    return [invalidValue(["subscriptions", name], entry, problem)];
  });
}

function findMissingTopic(
  { topic }: NetworkSubscription,
  broker: BrokerDefinition,
): string | undefined {
  const key = toDestinationKey(topic);
  if (broker.removedDestinations?.includes(key))
    return `${broker.id} is removing ${key}; set "removed": true on the subscription too`;
  if (broker.topics.includes(topic.name)) return undefined;
  const intended = findIntendedName({ ...broker, broker: broker.id }, topic);
  return (
    `${broker.id} does not declare ${key}; add "${topic.name}" to \`defaults.topics\`` +
    (intended ? `, or did you mean "${intended}"?` : "")
  );
}

function findFifoProblem(
  { topic, queue }: NetworkSubscription,
  { id, destinationPolicies = [] }: BrokerDefinition,
): string | undefined {
  const [topicKey, queueKey] = [topic, queue].map(toDestinationKey);
  if (!isFifo(topic) && isFifo(queue))
    return `${topicKey} is not FIFO, so its subscription has no order; remove .fifo from the name`;
  if (!isFifo(queue) || resolvePolicy(destinationPolicies, queue).home) return undefined;
  return (
    `needs a home to keep its order, but ${id} names none; set "home" in the policy for its ` +
    `queue, as in { "destination": "${queueKey}", "home": "${id}" } in ` +
    "`defaults.destinationPolicies`"
  );
}

/** A subscription's rule would turn the built-in rule off, and release withheld messages. */
function findConflictingRule(
  { topic, queue }: NetworkSubscription,
  broker: BrokerDefinition,
): string | undefined {
  const written = withoutSubscriptions(broker);
  const list = `\`brokers.${broker.id}.virtualDestinations\``;
  if (findRules(written, topic).includes(builtInVirtualTopic))
    return (
      `would stop the consumer queues of the virtual topic ${topic.name}; add ` +
      `{ "virtualTopic": "${topic.name}" } to ${list}, or set "useVirtualTopics": false there`
    );
  const withholding = [topic, queue].find((destination) => mayWithhold(written, destination));
  if (!withholding) return undefined;
  return (
    `${toDestinationKey(withholding)} is a composite that withholds messages; set ` +
    `"forwardOnly": false, without sendWhenNotMatched, on its entry in ${list}`
  );
}

/** Events cross a link in the subscription's queue, so the topic's filters must suit it too. */
function findLinkProblem(
  { topic, queue }: NetworkSubscription,
  { id }: BrokerDefinition,
  { connectors }: Network,
): string | undefined {
  const links = connectors.filter(({ from, removed }) => from === id && !removed);
  for (const [to, parallel] of Map.groupBy(links, (link) => link.to)) {
    const [hasTopic, hasQueue] = [topic, queue].map((destination) =>
      parallel.some((link) => canForward(link, destination)),
    );
    if (hasTopic === hasQueue) continue;
    const [carried, barred] = (hasTopic ? [topic, queue] : [queue, topic]).map(toDestinationKey);
    const effect = hasTopic ? "could not follow their consumers" : "would cross in the queue";
    return (
      `the link from ${id} to ${to} carries ${carried} but not ${barred}, so events ${effect}; ` +
      `let the link include "${barred}", or add "${carried}" to its excludedDestinations`
    );
  }
  return undefined;
}

/** A bridge drops an event's marks, so the event would enter the subscription at both ends. */
function findRepeatingBridge(
  { topic }: NetworkSubscription,
  { id }: BrokerDefinition,
  { jmsBridges }: Network,
): string | undefined {
  const key = toDestinationKey(topic);
  const isTopic = ({ destination }: BridgeEnd): boolean =>
    destination !== undefined && toDestinationKey(destination) === key;
  const bridge = jmsBridges.find(
    ({ source, target, removed }) =>
      !removed && target.broker === id && isTopic(source) && isTopic(target),
  );
  if (!bridge) return undefined;
  return (
    `bridge ${bridge.name} publishes the events of ${key} again at ${id}, so each would enter ` +
    'the subscription twice; set "removed": true on that bridge, and let a link carry the topic'
  );
}

/** The topic's standby recovers delayed events, and the queue's standby recovers the backlog. */
function findStandbyProblem(
  { topic, queue }: NetworkSubscription,
  { id, destinationPolicies = [] }: BrokerDefinition,
): string | undefined {
  const ofTopic = resolvePolicy(destinationPolicies, topic).standby;
  const ofQueue = resolvePolicy(destinationPolicies, queue).standby;
  if (formatStandby(ofTopic) === formatStandby(ofQueue)) return undefined;
  const destination = toDestinationKey(ofTopic ? queue : topic);
  return (
    `${toDestinationKey(topic)} and ${toDestinationKey(queue)} need the same standby and mode at ` +
    `${id}, or a promotion loses events; give ${id} the policy { "destination": ` +
    `"${destination}", "standby": ${formatStandby(ofTopic ?? ofQueue)} }, or set that standby ` +
    'in the policy that it has. To protect neither, set "standby": false for both'
  );
}

function formatStandby(standby: StandbyPolicy | undefined): string {
  return standby ? `{ "broker": "${standby.broker}", "mode": "${standby.mode}" }` : "false";
}
