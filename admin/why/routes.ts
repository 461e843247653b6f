import { explainHandover } from "../../core/broker/handover/explain.ts";
import type { NetworkConnector } from "../../core/config/broker-config.ts";
import { getConnectorFilter } from "../../core/config/connector-filter.ts";
import { getDirectTarget } from "../../core/demand/direct.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import {
  countBlockers,
  createBlocker,
  createNote,
  type FlowCause,
  withoutRepeats,
} from "../../core/explain/cause.ts";
import {
  explainFailingHandlers,
  explainNoConsumer,
  explainPoller,
  explainSimilarNames,
  explainStoppedConsumers,
} from "../../core/explain/consumers.ts";
import { explainDemand, explainSelectors } from "../../core/explain/demand.ts";
import {
  assumeConsumer,
  type FlowQuestion,
  getLinkFacts,
  type Path,
} from "../../core/explain/facts.ts";
import { explainForwarding } from "../../core/explain/forwarding.ts";
import { explainHolds } from "../../core/explain/holds.ts";
import { listPaths } from "../../core/explain/paths.ts";
import { explainDemotion } from "../../core/explain/unrouted.ts";
import { type BrokerId, brokerId } from "../../core/ids.ts";
import { formatLinkName } from "../../core/link/name.ts";
import { describeDown, downAdvice } from "../outages/health.ts";
import type { FlowExplanation, FlowRoute } from "../types/why.ts";
import { explainBacklog } from "./backlog.ts";
import { explainBridges } from "./bridges.ts";
import {
  explainBroker,
  explainCatchingUp,
  explainDirectSends,
  explainFailingSends,
  explainOrderFaults,
  explainPendingRoute,
  explainRanking,
} from "./brokers.ts";
import { explainEntry } from "./entry.ts";
import { traceHomeRoute } from "./home.ts";

export interface RouteQuestion extends FlowQuestion {
  readonly basis: FlowExplanation["basis"];
  readonly to: BrokerId | undefined;
  /** Every broker of the network, including those that could not be read. */
  readonly brokerIds: readonly BrokerId[];
}

const pathsPerBrokerAndLength = 16;

const failedSubscriptionFix = "Remove the cause. The broker tries again every minute.";

/** Explains the route to the requested broker, or to each broker that may want the message. */
export function explainRoutes(question: RouteQuestion): FlowRoute[] {
  const entry = explainEntry(question);
  const [first, ...others] = traceRoutes(question).map((route) => {
    const { pauses = [], consumerCauses = [] } = question.brokers.get(brokerId(route.to)) ?? {};
    const stops = [
      ...explainDownBrokers(question, route),
      ...explainUnreachableLambda(question, route),
      ...route.path.flatMap((at) => question.brokers.get(brokerId(at))?.serviceOutages ?? []),
      ...pauses,
      ...explainBridges(question, brokerId(route.to)),
      ...explainHoldsAt(question, brokerId(route.to)),
      ...explainDisabledInputs(question, route),
    ];
    return {
      ...route,
      flows: route.flows && countBlockers([...stops, ...consumerCauses, ...entry]) === 0,
      causes: [...stops, ...route.causes, ...consumerCauses, ...entry],
    };
  });
  if (!first) return [];
  // A broker that no route crosses can still hold the missing messages, or have reordered them.
  const crossed = [first, ...others].flatMap(({ path }) => path);
  const notes = question.brokerIds
    .filter((id) => !crossed.includes(id))
    .flatMap((id) => explainFaults(question, id));
  return [
    {
      ...first,
      causes: [
        ...first.causes,
        ...explainDirectSends(question),
        ...explainScheduled(question),
        ...explainCatchingUp(question),
        ...notes,
      ],
    },
    ...others,
  ];
}

/**
 * A broker that is down routes nothing. A direct send and a local subscriber's events need no
 * routing, but their consumer may have failed with the broker.
 */
function explainDownBrokers(
  { brokers, from, message }: RouteQuestion,
  { path, to }: FlowRoute,
): FlowCause[] {
  const view = brokers.get(from)?.view;
  const skipsRouting =
    (message.destination.kind === "topic" && to === from) ||
    (view !== undefined && getDirectTarget(from, view) === to);
  return path.flatMap((at) => {
    const { isDown, silence } = brokers.get(brokerId(at)) ?? {};
    if (!isDown) return silence ?? [];
    const effect = skipsRouting
      ? "These messages may need no routing, so they may still reach a consumer that runs."
      : "The messages wait until it returns, or until a standby takes over.";
    const code = skipsRouting ? "consumer-unknown" : "broker-down";
    return createBlocker(code, at, `${describeDown(at)} ${effect}`, downAdvice, ["status"]);
  });
}

/** A broker routes in Lambda, and counts as down only after two minutes without it. */
function explainUnreachableLambda(
  { brokers, from }: RouteQuestion,
  { path, to }: FlowRoute,
): FlowCause[] {
  const view = brokers.get(from)?.view;
  if (view !== undefined && getDirectTarget(from, view) === to) return [];
  return path
    .filter((at) => at !== to)
    .flatMap((at) => brokers.get(brokerId(at))?.consumerCauses ?? [])
    .filter(({ code }) => code === "lambda-unreachable");
}

function explainHoldsAt({ brokers, brokerIds, message }: RouteQuestion, at: BrokerId): FlowCause[] {
  const primary = brokers.get(at)?.holdFacts;
  if (!primary) return [];
  const network = {
    brokers: [...brokers.values()].flatMap(({ holdFacts }) => holdFacts ?? []),
    unreachable: brokerIds.filter((id) => !brokers.has(id)),
    now: Date.now(),
  };
  return explainHolds(primary, network, message.destination);
}

/** A disabled event source blocks a route that enters its broker through that queue. */
function explainDisabledInputs(
  { brokers, from }: RouteQuestion,
  { path, to }: FlowRoute,
): FlowCause[] {
  const view = brokers.get(from)?.view;
  const isDirect = view !== undefined && getDirectTarget(from, view) === to;
  return path.flatMap((at, index) =>
    (brokers.get(brokerId(at))?.disabledInputs ?? []).map(({ cause, sender }) => ({
      ...cause,
      blocking: !isDirect && sender === (path[index - 1] ?? at),
    })),
  );
}

function traceRoutes(question: RouteQuestion): FlowRoute[] {
  const { from, to, brokers, brokerIds } = question;
  if (!brokers.has(from)) return [toRoute(to ?? from, [], explainBroker(question, from))];
  const homed = traceHomeRoute(question, question.basis === "live");
  if (homed) return [toRoute(homed.home, homed.stops, homed.causes)];
  const promoted = brokers.get(from)?.view?.demotion?.to;
  if (promoted) return traceFromDemoted(question, promoted);
  const paths = listPaths(question, pathsPerBrokerAndLength);
  const targets = to ? [to] : brokerIds.filter((id) => mayWantMessage(question, id));
  if (targets.length > 0)
    return targets.map((target) => explainRoute(question, target, paths.get(target) ?? []));
  const causes = [
    ...explainBroker(question, from),
    ...explainFaults(question, from, from),
    ...explainNoConsumer(question),
  ];
  return [toRoute(from, [from], causes)];
}

/** Every message goes to the promoted broker first, whatever the demand is. */
function traceFromDemoted(question: RouteQuestion, promoted: BrokerId): FlowRoute[] {
  const { from, to, message, brokers } = question;
  const causes = explainDemotion(question, from, to === from ? from : promoted);
  const isDeadEnd = to === from || causes.some(({ code }) => code === "no-link");
  // Both brokers can be demoted until they agree on the latest promotion.
  if (isDeadEnd || brokers.get(promoted)?.view?.demotion)
    return [toRoute(to ?? promoted, [from], causes)];
  const forwarded = { ...message, brokerPath: [...message.brokerPath, from] };
  return traceRoutes({ ...question, from: promoted, message: forwarded }).map((route) =>
    toRoute(brokerId(route.to), [from, ...route.path.map(brokerId)], [...causes, ...route.causes]),
  );
}

function explainFaults(question: RouteQuestion, broker: BrokerId, to?: BrokerId): FlowCause[] {
  return [...explainFailingSends(question, broker, to), ...explainOrderFaults(question, broker)];
}

function mayWantMessage(question: RouteQuestion, broker: BrokerId): boolean {
  const { from, basis, brokers, brokerIds, connectors, message } = question;
  const facts = brokers.get(broker);
  if (facts?.view?.demotion) return false;
  if (!facts || facts.consumers.length > 0) return true;
  if (basis === "file") return broker !== from || brokerIds.length === 1;
  return (
    broker !== from &&
    connectors.some(
      (each) => each.to === broker && getConnectorFilter(each).isStatic(message.destination),
    )
  );
}

function explainRoute(question: RouteQuestion, to: BrokerId, paths: readonly Path[]): FlowRoute {
  const { from } = question;
  let best: { path: Path; causes: FlowCause[] } | undefined;
  for (const path of paths) {
    const causes = explainPath(question, to, path);
    if (!best || isEasierToFix({ path, causes }, best)) best = { path, causes };
    if (countBlockers(causes) === 0) break;
  }
  if (!best) {
    const message = `No links lead from ${from} to ${to}. A link forwards in one direction only.`;
    const fix = `Add "${from} -> ${to}" to "links".`;
    return toRoute(to, [], [createBlocker("no-link", from, message, fix)]);
  }
  const { path } = best;
  const stops = [from, ...path.map((hop) => hop.to)];
  const causes = [
    ...best.causes,
    ...explainReceivers(question, to, path),
    ...stops.flatMap((at) => explainFaults(question, at, to)),
    ...stops.flatMap((at) => explainHandover(question, at, Date.now())),
    ...explainClientSubscription(question, to),
    ...explainPlainSubscriber(question, to),
  ];
  if (countBlockers(causes) === 0)
    causes.push(...explainPendingRoute(question, to), ...explainBacklog(question, path, causes));
  return toRoute(to, stops, causes);
}

function isEasierToFix<T extends { path: Path; causes: FlowCause[] }>(a: T, b: T): boolean {
  return (countBlockers(a.causes) - countBlockers(b.causes) || a.path.length - b.path.length) < 0;
}

function explainPath(question: RouteQuestion, to: BrokerId, path: Path): FlowCause[] {
  const { from, brokers, message } = question;
  const known = brokers.get(to)?.consumers ?? [];
  const consumers = known.length > 0 ? known : [assumeConsumer(to, message.destination)];
  const stops = [from, ...path.map((hop) => hop.to)];
  const forwarding = explainForwarding(question, path);
  // By default a broker creates whatever its links permit, so correcting a filter solves both.
  const isFiltered = forwarding.some(({ code }) => code === "excluded" || code === "not-included");
  return withoutRepeats([
    ...explainDemand(question, path, consumers),
    ...forwarding,
    ...stops.flatMap((broker, index) =>
      explainDemotion(question, broker, stops[index + 1] ?? broker),
    ),
    ...path.flatMap((hop) => explainLinkSubscription(question, hop)),
    ...stops
      .flatMap((broker) => explainBroker(question, broker))
      .filter(({ code }) => !(isFiltered && code === "not-creatable")),
    ...path.flatMap((hop, index) =>
      explainRanking(question, hop, [...message.brokerPath, ...stops.slice(0, index)]),
    ),
  ]);
}

/** Checks the consumers at the end of the path. */
function explainReceivers(question: RouteQuestion, to: BrokerId, path: Path): FlowCause[] {
  const { brokers, basis, message } = question;
  const { consumers, stall } = brokers.get(to) ?? {};
  if (!consumers) return [];
  if (consumers.length > 0) {
    const acceptsAll = consumers.some(({ sharesQueue }) => sharesQueue);
    return [
      ...(acceptsAll ? [] : explainSelectors(question, consumers)),
      ...explainStoppedConsumers(question, to),
      ...explainFailingHandlers(question, to),
      ...(stall ? [stall] : []),
      ...explainSimilarNames(question, { onlyUnconsumed: true }),
    ];
  }
  const lastHop = path.at(-1);
  const isStatic = lastHop && getConnectorFilter(lastHop).isStatic(message.destination);
  if (basis === "file")
    return [...explainSimilarNames(question), ...(isStatic ? [] : explainPoller(question, to))];
  const causes = explainNoConsumer(question, to);
  if (!isStatic || message.destination.kind !== "queue") return causes;
  // A static include fills the queue there, whether or not anything reads it.
  return causes
    .filter(({ code }) => code !== "undeclared-poller")
    .map((cause) => ({ ...cause, blocking: false }));
}

function toRoute(to: BrokerId, path: readonly BrokerId[], causes: readonly FlowCause[]): FlowRoute {
  return {
    to,
    path,
    flows: countBlockers(causes) === 0,
    causes: withoutRepeats(causes).sort((a, b) => Number(b.blocking) - Number(a.blocking)),
  };
}

/** A scheduled message waits at its producer's broker, which need not be on the route. */
function explainScheduled({ brokers, message }: FlowQuestion): FlowCause[] {
  const key = toDestinationKey(message.destination);
  return [...brokers].flatMap(([broker, { scheduled }]) => {
    if (!scheduled) return [];
    const { count, isComplete, nextDueAt } = scheduled;
    return createNote(
      "scheduled",
      broker,
      `Broker ${broker} holds ${isComplete ? "" : "at least "}${count} scheduled ` +
        `message${count === 1 ? "" : "s"} for ${key}. The next is due at ` +
        `${new Date(nextDueAt).toISOString()}. This may omit messages due within 15 minutes.`,
      "None is needed. Each is routed when it is due, unless you cancel it.",
      ["scheduled", "list", "--destination", key, "--broker", broker],
    );
  });
}

/** Reports a link that lacks its SNS subscription to the topic. */
function explainLinkSubscription(question: FlowQuestion, connector: NetworkConnector): FlowCause[] {
  const { subscriptionError } = getLinkFacts(question, connector);
  if (subscriptionError === undefined) return [];
  const message = `Link ${formatLinkName(connector, question.connectors)} has no SNS subscription to the topic (${subscriptionError}).`;
  return [
    createBlocker("subscription-failed", connector, message, failedSubscriptionFix, ["status"]),
  ];
}

/** Reports a client that lacks its SNS subscription. Other subscribers may still get messages. */
function explainClientSubscription({ brokers }: FlowQuestion, to: BrokerId): FlowCause[] {
  const error = brokers.get(to)?.subscriberError;
  if (error === undefined) return [];
  const message = `A subscriber at ${to} has no SNS subscription to the topic (${error}).`;
  return [createNote("subscription-failed", to, message, failedSubscriptionFix, ["status"])];
}

/**
 * SNS does not announce a new subscription. Until the broker lists it, it gets remote messages only
 * if they cross for another subscriber and dispatch publishes them.
 */
function explainPlainSubscriber(
  { message, from, brokers }: FlowQuestion,
  to: BrokerId,
): FlowCause[] {
  const { destination } = message;
  const facts = brokers.get(to);
  if (destination.kind !== "topic" || to === from || !facts?.view) return [];
  const isPublished =
    facts.config.topics.includes(destination.name) || facts.view.subscribers?.foreign;
  if (isPublished && facts.consumers.some(({ group }) => group.selectors === undefined)) return [];
  const entry = JSON.stringify({ destination: toDestinationKey(destination) });
  return [
    createNote(
      "undiscovered-subscriber",
      to,
      `A new plain SNS subscription at ${to} can miss messages from other brokers for ten minutes.`,
      `Before you subscribe, add ${entry} to "consumers" of broker ${to}.`,
    ),
  ];
}
