import type { BrokerConfig } from "../config/broker-config.ts";
import { toDestinationKey } from "../destination/destination.ts";
import type { BrokerId, LinkId } from "../ids.ts";
import type { Message } from "../message/message.ts";
import { matchesSelectors } from "../routing/selector-match.ts";
import type { DestinationView } from "../routing/view.ts";
import { canCarryPromotion } from "../standby/promotion/demotion.ts";
import { createBlocker, createNote, type FlowCause, withoutRepeats } from "./cause.ts";
import { explainPoller, explainSimilarNames, listDeclaredNames } from "./consumers.ts";
import { explainDemand, selectorFix } from "./demand.ts";
import { assumeConsumer, type FlowQuestion, type LinkFacts } from "./facts.ts";
import { explainForwarding, explainOutage } from "./forwarding.ts";
import { explainUnconsumedHome } from "./home.ts";
import { listPaths } from "./paths.ts";

/** CloudWatch charges by the byte, and these fields repeat for every message that waits. */
const maxCauses = 3;
const maxSelectorLength = 200;

/** Keyed by view and by the brokers that a message has visited. A view lasts about a second. */
const guesses = new WeakMap<DestinationView, Map<string, readonly FlowCause[]>>();

/**
 * Explains for the log why a message reached no consumer, from what dispatch has already read.
 * If the broker knows of no consumer, it cannot tell which cause applies. It then returns the
 * possible ones, with `blocking` false.
 */
export function explainUnrouted(
  message: Message,
  view: DestinationView,
  config: BrokerConfig,
  openBreakers: readonly LinkId[],
): readonly FlowCause[] {
  const links = new Map<LinkId, LinkFacts>();
  for (const link of openBreakers) links.set(link, { outage: "failing" });
  for (const { link, outage } of view.outages ?? []) links.set(link, { outage });
  for (const candidate of view.candidates)
    if (candidate.to === "link" && candidate.stopped)
      links.set(candidate.link, { outage: "stopped" });
  const question: FlowQuestion = {
    message,
    hasProperties: true,
    from: config.broker,
    connectors: config.connectors,
    brokers: new Map([[config.broker, { config, consumers: [], links, view }]]),
    usesLinkIds: true,
  };
  if (view.home === config.broker) return [explainUnconsumedHome(message.destination, view.home)];
  // A homed queue has one route, whatever the demand and the message's path are.
  if (view.home) return explainHomeLink(question, view);
  if (view.demotion) return explainDemotion(question, config.broker);
  const known = [...explainLinks(question, view), ...explainMismatches(question, view)];
  if (known.length > 0) return withoutRepeats(known).slice(0, maxCauses);

  const cached = guesses.get(view) ?? new Map<string, readonly FlowCause[]>();
  const key = message.brokerPath.join();
  const causes = cached.get(key) ?? guessCauses(question, config);
  guesses.set(view, cached.set(key, causes));
  return causes;
}

function explainHomeLink(question: FlowQuestion, { candidates }: DestinationView): FlowCause[] {
  return question.connectors
    .filter(({ link }) => candidates.some((each) => each.to === "link" && each.link === link))
    .flatMap((connector) => explainOutage(question, connector) ?? []);
}

/** Checks the links that lead to consumers. */
function explainLinks(
  question: FlowQuestion,
  { candidates, outages = [] }: DestinationView,
): FlowCause[] {
  const { message, connectors } = question;
  const wanted = candidates
    .filter((candidate) => candidate.to === "link")
    .filter((candidate) => matchesSelectors(candidate, message));
  const links = new Set([...wanted, ...outages].map(({ link }) => link));
  // The subscribers at a broker that a topic message has visited already have it.
  const served = message.destination.kind === "topic" ? message.brokerPath : [];
  return connectors
    .filter(({ link, to }) => links.has(link) && !served.includes(to))
    .flatMap((connector) => explainForwarding(question, [connector]));
}

function explainMismatches(
  { message, from }: FlowQuestion,
  { candidates, choosy: filteredSubscribers = [] }: DestinationView,
): FlowCause[] {
  return [...candidates, ...filteredSubscribers]
    .filter((receiver) => !matchesSelectors(receiver, message))
    .map((receiver) => {
      const text = (receiver.selectors ?? []).join(" OR ").slice(0, maxSelectorLength);
      return createBlocker(
        "selector",
        "link" in receiver ? { from, link: receiver.link } : from,
        `The message does not match a consumer's selector: ${text}`,
        selectorFix,
      );
    });
}

/** Asks what would hide a consumer at each broker that the message has not visited. */
function guessCauses(known: FlowQuestion, config: BrokerConfig): FlowCause[] {
  const { destination, brokerPath } = known.message;
  const facts = { config, consumers: [], links: new Map(), names: listDeclaredNames(config) };
  const question = { ...known, brokers: new Map([[config.broker, facts]]) };
  const obstacles = [...listPaths(question, 1)].flatMap(([to, [path = []]]) =>
    path.some((hop) => brokerPath.includes(hop.to))
      ? []
      : [
          ...explainDemand(question, path, [assumeConsumer(to, destination)]),
          ...explainForwarding(question, path).filter(({ blocking }) => blocking),
        ],
  );
  const similar = explainSimilarNames(question).slice(0, 1);
  return withoutRepeats([...similar, ...obstacles, ...explainPoller(question)])
    .slice(0, maxCauses)
    .map((cause) => ({ ...cause, blocking: false }));
}

/**
 * Explains what a demoted broker does with the message. Returns nothing for any other broker.
 *
 * @param next Where the message should go from there. It is `broker` for a local consumer.
 */
export function explainDemotion(
  question: FlowQuestion,
  broker: BrokerId,
  next?: BrokerId,
): FlowCause[] {
  const { destination } = question.message;
  const view = question.brokers.get(broker)?.view;
  if (!view?.demotion) return [];
  const { to } = view.demotion;
  const key = toDestinationKey(destination);
  const demotion = (next === undefined || next === to ? createNote : createBlocker)(
    "demoted",
    broker,
    `Broker ${broker} is demoted: it moves the messages of ${key} to ${to}, and delivers none.`,
    `Consume at ${to}, or end the promotion.`,
    ["promote", "--end", "--from", broker, "--to", to],
  );
  const links = question.connectors.filter((connector) =>
    canCarryPromotion(connector, { from: broker, to }, destination),
  );
  const [candidate] = view.candidates;
  const connector =
    links.find(({ link }) => candidate?.to === "link" && candidate.link === link) ?? links[0];
  const obstacle = connector
    ? explainOutage(question, connector)
    : createBlocker(
        "no-link",
        broker,
        `No link from ${broker} to ${to} carries ${key}, so its messages stay at ${broker}.`,
        `Add "${broker} -> ${to}" to "links", or end the promotion.`,
      );
  return obstacle ? [obstacle, demotion] : [demotion];
}
