import { invalidArgument, requireOptions, SpanMqError } from "../../client/internal.ts";
import { findHomedQueue } from "../../core/config/homes.ts";
import { getBrokerConfig, type Network } from "../../core/config/network.ts";
import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { listSubscriptionsTo } from "../../core/destination/virtual.ts";
import { describeFailure } from "../../core/error-text.ts";
import type { BrokerFacts } from "../../core/explain/facts.ts";
import { brokerId } from "../../core/ids.ts";
import { findLinkName } from "../../core/link/name.ts";
import type { Message } from "../../core/message/message.ts";
import { type AdminNetwork, readBrokers } from "../brokers/network.ts";
import { adviseOnUnreachable } from "../brokers/unreachable.ts";
import type { Listing } from "../types/status.ts";
import type { FlowCause, FlowExplanation, FlowRoute, WhyRequest } from "../types/why.ts";
import { deriveFacts, readFacts } from "./facts.ts";
import { buildMessage, type Peek, peekMessage } from "./message.ts";
import { explainRoutes, type RouteQuestion } from "./routes.ts";
import { explainSubscription, hasOwnSubscriber } from "./subscriptions.ts";
import {
  consumerWaits,
  findConsumerWait,
  getVerdict,
  isOnlyBacklogStuck,
  type Verdict,
} from "./verdict.ts";

interface Facts extends Listing<BrokerFacts> {
  /** For a topic, the facts about the queue of each subscription, by name. */
  readonly subscriptions?: ReadonlyMap<string, Listing<BrokerFacts>>;
}

/** Explains a running network from its brokers' deployed settings, consumers and links. */
export async function explainLiveFlow(
  network: AdminNetwork,
  request: WhyRequest,
): Promise<FlowExplanation> {
  requireOptions("why", request);
  const names = network.brokers.map(({ broker }) => broker);
  const described = buildMessage(request, names);
  const facts = await readFlowFacts(network, described.destination);
  const peek = request.peek ? await peekMessage(network, request) : {};
  if (peek) return explainFlow("live", request, { message: described, ...peek }, facts);
  throw invalidArgument(
    `no message could be read from ${request.destination} at ${request.from}. ` +
      "One may still be unrouted, in a link's queue or at another broker. " +
      "Ask without --peek, or name that broker with --from",
  );
}

/** Explains the flow from each broker. With `peek`, only from those at which a message may wait. */
export async function explainLiveFlows(
  network: AdminNetwork,
  request: Omit<WhyRequest, "from">,
): Promise<Listing<FlowExplanation>> {
  const names = network.brokers.map(({ broker }) => broker);
  const described = buildMessage({ ...request, from: names[0] ?? "" }, names);
  const facts = await readFlowFacts(network, described.destination);
  const unreachable = [...facts.unreachable];
  const explanations = network.brokers.map(async ({ broker, region }) => {
    const origin = facts.items.find(({ config }) => config.broker === broker);
    if (!origin || (request.peek && !origin.depth)) return [];
    const question = { ...request, from: broker };
    // SQS's count is approximate, so only a receive shows whether a message waits.
    const peek = request.peek
      ? await peekMessage(network, question).catch((error: unknown) => {
          if (error instanceof SpanMqError && error.code === "DESTINATION_NOT_FOUND")
            return undefined;
          unreachable.push({ broker, region, error: describeFailure(error) });
          return undefined;
        })
      : {};
    if (!peek) return [];
    return [explainFlow("live", question, { message: described, ...peek }, facts, "each broker")];
  });
  return { items: (await Promise.all(explanations)).flat(), unreachable };
}

/**
 * Explains how a network would route a destination once deployed. It makes no AWS call.
 *
 * @throws SpanMqError `INVALID_ARGUMENT` if the request names an unknown broker.
 */
export function explainPlannedFlow(
  network: Network,
  request: Omit<WhyRequest, "peek">,
): FlowExplanation {
  const ids = network.brokers.map(({ id }) => id);
  const message = buildMessage(request, ids);
  const configs = ids.map((id) => getBrokerConfig(network, id));
  const derive = (destination: Destination): Listing<BrokerFacts> => ({
    items: configs.map((config) => deriveFacts(config, destination)),
    unreachable: [],
  });
  const facts = derive(message.destination);
  const queues = listSubscriptionQueues(facts, message.destination);
  const subscriptions = new Map(queues.map((queue) => [queue.name, derive(queue)]));
  return explainFlow("file", request, { message }, { ...facts, subscriptions });
}

async function readFlowFacts(network: AdminNetwork, destination: Destination): Promise<Facts> {
  const read = (subject: Destination, brokers = network.brokers): Promise<Listing<BrokerFacts>> =>
    readBrokers({ ...network, brokers }, {}, async (broker) => [
      await readFacts(broker, subject, network.timeoutMs),
    ]);
  const facts = await read(destination);
  // A second read of a broker that is down would double the wait.
  const reachable = network.brokers.filter(({ broker }) =>
    facts.items.some(({ config }) => config.broker === broker),
  );
  const subscriptions = listSubscriptionQueues(facts, destination).map(async (queue) => {
    const { items, unreachable } = await read(queue, reachable);
    return [queue.name, { items, unreachable: [...facts.unreachable, ...unreachable] }] as const;
  });
  return { ...facts, subscriptions: new Map(await Promise.all(subscriptions)) };
}

/** Brokers can differ during a deployment, so it lists the subscriptions of all. */
function listSubscriptionQueues(
  { items }: Listing<BrokerFacts>,
  topic: Destination,
): Destination[] {
  const all = items.flatMap(({ config }) => listSubscriptionsTo(config, topic));
  return [...new Map(all.map(({ queue }) => [queue.name, queue])).values()];
}

function explainFlow(
  basis: FlowExplanation["basis"],
  request: WhyRequest,
  { message, note }: Peek & { readonly message: Message },
  { items, unreachable, subscriptions }: Facts,
  scope: "one broker" | "each broker" = "one broker",
): FlowExplanation {
  const { from, to, properties, peek = false } = request;
  const brokers = new Map(items.map((facts) => [facts.config.broker, facts]));
  // Brokers can differ during a deployment. A link follows the settings of its sender.
  const connectors = items.flatMap(({ config }) =>
    config.connectors.filter(
      (connector) => config.broker === (brokers.has(connector.from) ? connector.from : from),
    ),
  );
  const question: RouteQuestion = {
    basis,
    message,
    hasProperties: (peek && !note) || properties !== undefined,
    from: brokerId(from),
    to: to === undefined ? undefined : brokerId(to),
    connectors,
    brokers,
    brokerIds: [...brokers.keys(), ...unreachable.map(({ broker }) => brokerId(broker))],
  };
  function complete(cause: FlowCause): FlowCause {
    const unread = unreachable.find(({ broker }) => broker === cause.broker);
    if (unread && cause.code === "broker-unreachable")
      return { ...cause, fix: adviseOnUnreachable(unread) };
    return cause.link ? { ...cause, linkName: findLinkName(cause.link, connectors) } : cause;
  }
  const completeRoute = (route: FlowRoute): FlowRoute => ({
    ...route,
    causes: route.causes.map(complete).concat(note ?? []),
  });
  const allRoutes = explainRoutes(question).map(completeRoute);
  const originConfig = brokers.get(question.from)?.config ?? {};
  const followed = listSubscriptionsTo(originConfig, message.destination).flatMap(
    (subscription) => {
      const facts = subscriptions?.get(subscription.queue.name);
      const event = { message: { ...message, destination: subscription.queue } };
      const queueFlow = facts && explainFlow(basis, request, event, facts, scope);
      return queueFlow ? explainSubscription(question, subscription, allRoutes, queueFlow) : [];
    },
  );
  const own = allRoutes.filter(
    (route) => followed.length === 0 || hasOwnSubscriber(question, route),
  );
  const backlogs = scope === "one broker" ? describeOtherBacklogs(question, own) : "";
  const flows = [
    ...(own.length > 0 ? [{ summary: summarize(question, own) + backlogs, routes: own }] : []),
    ...followed,
  ];
  const routes = flows.flatMap((flow) => flow.routes);
  if (scope === "one broker" && routes.every((route) => route.flows))
    routes.push(...traceStranded(question).map(completeRoute));
  return {
    destination: toDestinationKey(message.destination),
    from,
    ...(to !== undefined && { to }),
    basis,
    flows: routes.every((route) => route.flows),
    summary: flows.map(({ summary }) => summary).join(" "),
    routes,
    unreachable,
  };
}

function summarize(
  { message, from, basis, brokers }: RouteQuestion,
  routes: readonly FlowRoute[],
): string {
  const origin = brokers.get(from);
  const isHomed = origin && findHomedQueue(origin.config, message.destination);
  const local = origin?.consumers.length ? "a consumer there" : "a consumer";
  const nameTarget = (to: string): string => {
    if (isHomed) return `a consumer of its home ${to}`;
    return to === from ? local : to;
  };
  const findWait = (route: FlowRoute): keyof typeof consumerWaits | undefined =>
    findConsumerWait(route, brokers.get(brokerId(route.to))?.consumerCauses);
  const listTargets = (verdict: Verdict): string => {
    const targets = routes
      .filter((route) => (isOnlyBacklogStuck(route) ? "flows" : getVerdict(route)) === verdict)
      .filter((route) => !findWait(route))
      .map(({ to }) => to);
    if (targets.length < 2 || !targets.includes(from)) return targets.map(nameTarget).join(", ");
    const allConsume = targets.every((to) => brokers.get(brokerId(to))?.consumers.length);
    return `${allConsume ? "consumers at" : "brokers"} ${new Intl.ListFormat("en-GB").format(targets)}`;
  };
  const verbs =
    basis === "file"
      ? { flows: "would reach", paused: "", blocked: "would not reach", unknown: "" }
      : {
          flows: "reach",
          paused: "are paused on their way to",
          blocked: "do not reach",
          unknown: "could not be traced to",
        };
  const clauses = (["flows", "paused", "blocked", "unknown"] as const)
    .filter(listTargets)
    .map((verdict) => `${verbs[verdict]} ${listTargets(verdict)}`);
  for (const [wait, group] of Map.groupBy(routes, findWait))
    if (wait) clauses.push(consumerWaits[wait](group.map(({ to }) => to).join(", ")));
  const sample = message.id ? ` like ${message.id}` : "";
  const waiting = origin?.depth?.waiting;
  const isStuck = routes.some(isOnlyBacklogStuck);
  const older = waiting === 1 ? " older message, which is" : " older messages, which are";
  const backlog = waiting
    ? ` The queue at ${from} holds ${waiting}${isStuck ? `${older} stuck` : ""}.`
    : "";
  return (
    `${isStuck ? "New messages" : "Messages"}${sample} for ${toDestinationKey(message.destination)} at ${from} ` +
    `${clauses.join(", but ")}.${backlog}`
  );
}

/**
 * Finds the neighbours at which earlier messages wait for a stopped or failing link, although new
 * ones no longer go there. The end of a promotion can leave them at the standby.
 */
function traceStranded(question: RouteQuestion): FlowRoute[] {
  const { from, brokers, connectors, message } = question;
  return [...brokers].flatMap(([id, { depth, consumers, config }]) => {
    const isNeighbour = connectors.some((each) => each.from === from && each.to === id);
    if (!isNeighbour || !depth?.waiting || consumers.length > 0) return [];
    if (findHomedQueue(config, message.destination)) return [];
    const routes = explainRoutes({ ...question, from: id });
    if (routes.some(({ flows }) => flows)) return [];
    return routes.filter(({ causes }) =>
      causes.some(({ blocking, code }) => blocking && code.startsWith("link-")),
    );
  });
}

/** The missing messages may not be where the operator asked. */
function describeOtherBacklogs(
  { from, brokers, message }: RouteQuestion,
  routes: readonly FlowRoute[],
): string {
  let text = "";
  for (const [id, { depth, consumers, config }] of brokers) {
    // The route of a homed queue already reports them.
    if (id === from || findHomedQueue(config, message.destination)) continue;
    if (!depth?.waiting || consumers.length > 0) continue;
    const isExplained = routes.some((route) => route.to === id && findConsumerWait(route));
    const advice = isExplained ? "" : ` and has no consumer, so ask from ${id} too`;
    text += ` The queue at ${id} holds ${depth.waiting}${advice}.`;
  }
  return text;
}
