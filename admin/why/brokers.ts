import { isDeclaredOrCreatable } from "../../core/config/auto-create.ts";
import type { NetworkConnector } from "../../core/config/broker-config.ts";
import { findDirectStandby, isDirectQueue } from "../../core/config/direct.ts";
import { listDirectObstacles } from "../../core/config/direct-obstacles.ts";
import { getDirectTarget } from "../../core/demand/direct.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { isFifo } from "../../core/destination/fifo.ts";
import { findRules, mayWithhold, withoutSubscriptions } from "../../core/destination/virtual.ts";
import { createBlocker, createNote, type FlowCause } from "../../core/explain/cause.ts";
import type { FlowQuestion } from "../../core/explain/facts.ts";
import type { BrokerId } from "../../core/ids.ts";
import { findExclusiveOwner } from "../../core/ownership/exclusive.ts";
import { resolvePolicy } from "../../core/policy/policy.ts";
import { groupByPriority } from "../../core/routing/ranking.ts";
import { filterViewForMessage } from "../../core/routing/selector-match.ts";

/** Checks that a broker on the path can hold the destination, and does not divert its messages. */
export function explainBroker({ brokers, message }: FlowQuestion, broker: BrokerId): FlowCause[] {
  const { destination } = message;
  const key = toDestinationKey(destination);
  const facts = brokers.get(broker);
  if (!facts)
    return [
      createBlocker(
        "broker-unreachable",
        broker,
        `Broker ${broker} could not be read, so its consumers and links are unknown.`,
        "Check that its region is available, and that the broker is deployed.",
        ["status", "--broker", broker],
      ),
    ];
  const { config, view } = facts;
  if (!view && !isDeclaredOrCreatable(config, destination))
    return [
      createBlocker(
        "not-creatable",
        broker,
        `${key} does not exist at ${broker}, which may not create it.`,
        `Add it to "${destination.kind}s" of broker ${broker}` +
          `${isFifo(destination) ? "" : ", or to its autoCreateDestinations"}.`,
      ),
    ];
  const composites = findRules(withoutSubscriptions(config), destination).filter(
    (rule) => rule.type === "composite",
  );
  const targets = [
    ...composites.flatMap(({ forwardTo }) => forwardTo.map((target) => target.destination)),
    ...(view?.virtual?.consumerQueues ?? []).map((name) => `queue://${name}`),
  ];
  if (targets[0] === undefined) return [];
  const isForwardOnly =
    mayWithhold(config, destination) && !composites.some((rule) => rule.sendWhenNotMatched);
  const servesTargets = facts.consumers.some(({ group }) => group.group.startsWith("composite "));
  return [
    (isForwardOnly && !servesTargets ? createBlocker : createNote)(
      "virtual-destination",
      broker,
      `At ${broker}, ${key} is a virtual destination that delivers ` +
        `${isForwardOnly ? "only " : ""}to ${targets.join(", ")}.`,
      "Ask about a target. Its consumers attract messages from other brokers only with " +
        "useVirtualDestSubs.",
      ["why", targets[0], "--from", broker],
    ),
  ];
}

/** Reports failing sends at a broker. They block a route only where it ends, at `to`. */
export function explainFailingSends(
  { brokers }: FlowQuestion,
  broker: BrokerId,
  to?: BrokerId,
): FlowCause[] {
  return (brokers.get(broker)?.sendFaults ?? []).map(({ what, error, isSubscriber }) =>
    (broker === to && !isSubscriber ? createBlocker : createNote)(
      "target-failing",
      broker,
      `Broker ${broker} ${what} (${error}).`,
      "Correct the error. The broker keeps the messages, and then delivers them.",
      ["doctor"],
    ),
  );
}

/** SQS hides the messages of a failed batch for minutes, while new ones already flow. */
export function explainCatchingUp({ brokers }: FlowQuestion): FlowCause[] {
  return [...brokers]
    .filter(([, { isCatchingUp, isDown }]) => isCatchingUp && !isDown)
    .map(([broker]) =>
      createNote(
        "catching-up",
        broker,
        `Broker ${broker} is catching up after a failure, so earlier messages may still wait there.`,
        "None is needed. The broker routes each at its next retry.",
        ["status", "--broker", broker],
      ),
    );
}

/** Repeats what `status` reports about the order of a FIFO queue. */
export function explainOrderFaults({ brokers }: FlowQuestion, broker: BrokerId): FlowCause[] {
  return (brokers.get(broker)?.orderFaults ?? []).map(({ what, error }) =>
    createNote(
      "order-at-risk",
      broker,
      `Broker ${broker} ${what} (${error}).`,
      "Remove the cause. If the order matters, check what the consumers have handled since.",
      ["status", "--broker", broker],
    ),
  );
}

/** Reports other consumers of a queue that the sending broker prefers to this link. */
export function explainRanking(
  { brokers, message, connectors }: FlowQuestion,
  connector: NetworkConnector,
  visited: readonly BrokerId[],
): FlowCause[] {
  const { from, to, link } = connector;
  const facts = brokers.get(from);
  if (!facts?.view || message.destination.kind !== "queue") return [];
  const policy = resolvePolicy(facts.config.destinationPolicies ?? [], message.destination);
  const backwards = connectors.filter((each) => visited.includes(each.to)).map((each) => each.link);
  const candidates = filterViewForMessage(message, facts.view).candidates.filter(
    (candidate) => candidate.to !== "link" || !backwards.includes(candidate.link),
  );
  const own = candidates.filter((candidate) => candidate.to === "link" && candidate.link === link);
  const owner = findExclusiveOwner(candidates, policy.allConsumersExclusiveByDefault);
  const [preferred = []] = owner ? [[owner]] : groupByPriority(candidates, policy);
  if (own.length === 0 || own.some((candidate) => preferred.includes(candidate))) return [];
  const command = ["consumers", toDestinationKey(message.destination)];
  return [
    owner
      ? createBlocker(
          "outranked",
          connector,
          `Broker ${from} gives every message to an exclusive consumer, and none to ${to}.`,
          "Close that consumer, or stop using exclusive consumers on this queue.",
          command,
        )
      : createNote(
          "outranked",
          connector,
          `Broker ${from} prefers other consumers. Of the messages that it routes, ` +
            `${to} gets only those that they cannot take.`,
          "None is needed. The preference comes from a link's standby, consumer priorities, " +
            "decreaseNetworkConsumerPriority or strictOrderDispatch.",
          command,
        ),
  ];
}

/** Checks that the stored routing tables already lead to a broker that the rules allow. */
export function explainPendingRoute(
  { from, brokers, connectors }: FlowQuestion,
  to: BrokerId,
): FlowCause[] {
  function isRouted({ from: sender, link }: NetworkConnector): boolean {
    const view = brokers.get(sender)?.view;
    // A destination without a routing table gets one with its first message.
    return !view || view.candidates.some((each) => each.to === "link" && each.link === link);
  }
  const reached = new Set([from]);
  for (const broker of reached)
    for (const connector of connectors)
      if (connector.from === broker && isRouted(connector)) reached.add(connector.to);
  if (reached.has(to)) return [];
  return [
    createBlocker(
      "route-pending",
      from,
      `The settings allow a route to ${to}, but the brokers have not set it up yet.`,
      "Try again in a minute. If this lasts, read the logs of the brokers' control functions.",
      ["link", "list"],
    ),
  ];
}

/** Says whether clients send straight to a queue with the `direct` policy, and if not, why. */
export function explainDirectSends(question: FlowQuestion): FlowCause[] {
  const { from, brokers, message } = question;
  const config = brokers.get(from)?.config;
  if (!config) return [];
  const obstacles = listDirectObstacles(
    config,
    message.destination,
    (peer) => brokers.get(peer)?.config,
  );
  return [
    ...explainDirectRoute(question),
    ...obstacles.map(({ peer, reason }) =>
      createNote(
        "direct",
        from,
        `Sends from ${from}${peer ? ` to ${peer}` : ""} are not direct, because ${reason}.`,
        "None is needed. The brokers route those messages at the usual price.",
      ),
    ),
  ];
}

function explainDirectRoute({ from, brokers, message }: FlowQuestion): FlowCause[] {
  const { config, view } = brokers.get(from) ?? {};
  if (!config || !view || !isDirectQueue(config, message.destination)) return [];
  const target = getDirectTarget(config.broker, view);
  const standby = findDirectStandby(config, message.destination);
  if (target !== undefined)
    return [
      createNote(
        "direct",
        from,
        `Clients at ${from} send straight to the queue at ${target}` +
          `${standby ? ` and copy to standby ${standby}` : ""}, so no broker logs or counts ` +
          `those messages.${standby ? " They do not overflow to other consumers." : ""}`,
        `None is needed. Look for a message in its consumer's log at ${target}, and for the ` +
          "queue's traffic in the console. To route every message through the brokers, set " +
          `"direct": false in the queue's policy.`,
      ),
    ];
  const consumers = standby
    ? `With a standby, a direct route needs consumers at ${from} that rank above all remote ones ` +
      `(set decreaseNetworkConsumerPriority on the link). Standby ${standby} must have ` +
      `confirmed the sync mode (deploy it), and ${from} must not be demoted. The consumers may not`
    : `A direct route needs all consumers at one broker: ${from}, or one that a healthy link ` +
      'leads to, in the same account and with "direct" set. No consumer may';
  return [
    createNote(
      "direct",
      from,
      `The queue has no direct route from ${from} now, so clients use the ingress queue.`,
      `${consumers} have a selector, a prefetchSize or a wildcard, or be exclusive.`,
    ),
  ];
}
