import {
  type Destination,
  type DestinationKey,
  toDestination,
  toDestinationKey,
} from "./destination.ts";
import { isFifo } from "./fifo.ts";
import { compileFilter, type DestinationFilter, isPattern } from "./filter.ts";
import { isPlainDestination } from "./plain.ts";

/** A rule that forwards messages to other destinations. Rules are stored with the configuration. */
export type VirtualDestination = CompositeRule | VirtualTopicRule | MirrorRule;

export interface CompositeRule {
  readonly type: "composite";
  /** The name or pattern that producers send to. */
  readonly source: DestinationKey;
  readonly forwardTo: readonly {
    readonly destination: DestinationKey;
    readonly selector?: string;
  }[];
  /** The source's own consumers receive nothing. */
  readonly forwardOnly: boolean;
  /** Overrides `forwardOnly`: the source keeps exactly the messages that match no target. */
  readonly sendWhenNotMatched: boolean;
  /** Set if the `subscriptions` key generated the rule. It is the name of the only target. */
  readonly subscription?: string;
}

/** A queue at every broker that gets each matching event of a topic once. */
export interface NetworkSubscription {
  readonly topic: Destination;
  readonly queue: Destination;
  readonly selector: string | undefined;
}

/** A rule whose targets are named by adding text around the source's name. */
interface NamingRule {
  readonly source: DestinationKey;
  readonly prefix: string;
  readonly postfix: string;
}

export interface VirtualTopicRule extends NamingRule {
  readonly type: "virtual-topic";
  /** A queue gets a derived message only if the message matches one of its consumers. */
  readonly selectorAware: boolean;
  /** Messages that came from another broker are not forwarded. */
  readonly local: boolean;
}

interface MirrorRule extends NamingRule {
  readonly type: "mirror";
}

/** A broker's settings. Defaults are omitted, so that unused features change no deployment. */
export interface VirtualConfig {
  readonly virtualDestinations?: readonly VirtualDestination[];
  readonly useVirtualTopics?: false;
  readonly useVirtualDestSubs?: true;
  readonly useVirtualDestSubsOnCreation?: true;
}

export const builtInVirtualTopic: VirtualTopicRule = {
  type: "virtual-topic",
  source: "topic://VirtualTopic.>",
  prefix: "Consumer.*.",
  postfix: "",
  selectorAware: false,
  local: false,
};

/** Returns a destination's rules. The built-in virtual topic applies only if no other rule does. */
export function findRules(
  config: VirtualConfig,
  destination: Destination,
): readonly VirtualDestination[] {
  const configured = findConfiguredRules(config, destination);
  if (configured.length > 0 || config.useVirtualTopics === false) return configured;
  return appliesTo(builtInVirtualTopic, destination) ? [builtInVirtualTopic] : [];
}

/** Like `findRules`, without the built-in virtual topic. */
export function findConfiguredRules(
  { virtualDestinations = [] }: VirtualConfig,
  destination: Destination,
): readonly VirtualDestination[] {
  return virtualDestinations.filter((rule) => appliesTo(rule, destination));
}

/** Cached because dispatch tests every message. */
const sourceFilters = new WeakMap<VirtualDestination, DestinationFilter>();

function appliesTo(rule: VirtualDestination, destination: Destination): boolean {
  const matches = sourceFilters.get(rule) ?? compileFilter(toDestination(rule.source));
  sourceFilters.set(rule, matches);
  // Only a subscription keeps the order, because a FIFO one is a single queue with a home.
  return matches(destination) && (!isFifo(destination) || "subscription" in rule);
}

/** Lists the network's subscriptions, except the removed ones. */
export function listSubscriptions({
  virtualDestinations = [],
}: VirtualConfig): NetworkSubscription[] {
  return virtualDestinations.flatMap((rule): NetworkSubscription[] => {
    if (rule.type !== "composite" || rule.subscription === undefined) return [];
    const queue: Destination = { kind: "queue", name: rule.subscription };
    return [{ topic: toDestination(rule.source), queue, selector: rule.forwardTo[0]?.selector }];
  });
}

/** Returns the rules that a broker would have without the `subscriptions` key. */
export function withoutSubscriptions(config: VirtualConfig): VirtualConfig {
  const rules = config.virtualDestinations ?? [];
  return { ...config, virtualDestinations: rules.filter((rule) => !("subscription" in rule)) };
}

/** Lists the subscriptions to one topic. */
export function listSubscriptionsTo(
  config: VirtualConfig,
  topic: Destination,
): NetworkSubscription[] {
  return listSubscriptions({ virtualDestinations: findConfiguredRules(config, topic) });
}

/** Returns the subscription that has this queue, unless it is removed. */
export function findSubscription(
  config: VirtualConfig,
  { kind, name }: Destination,
): NetworkSubscription | undefined {
  const rule = config.virtualDestinations?.find(
    (each) => "subscription" in each && each.subscription === name,
  );
  return rule && kind === "queue"
    ? listSubscriptions({ virtualDestinations: [rule] })[0]
    : undefined;
}

/** Whether the queue is a subscription to a FIFO topic. */
export function hasFifoTopic(config: VirtualConfig, queue: Destination): boolean {
  const subscription = findSubscription(config, queue);
  return subscription !== undefined && isFifo(subscription.topic);
}

/** Whether a composite rule may keep messages from the destination's own consumers. */
export function mayWithhold(config: VirtualConfig, destination: Destination): boolean {
  const rules = findRules(config, destination).filter(({ type }) => type !== "mirror");
  return (
    rules.length > 0 &&
    rules.every(
      (rule) => rule.type === "composite" && (rule.forwardOnly || rule.sendWhenNotMatched),
    )
  );
}

/** Whether the queue's name makes it a consumer queue of the virtual topic. */
export function isConsumerQueue(
  rule: VirtualTopicRule,
  topic: Destination,
  queue: Destination,
): boolean {
  return queue.kind === "queue" && removeAffixes(rule, queue) === topic.name;
}

/**
 * Returns the consumer queue of `topic` that a wildcard consumer stands for. For example,
 * `Consumer.a.VirtualTopic.>` stands for `Consumer.a.VirtualTopic.T`, but `Consumer.>` for none.
 */
export function getImpliedQueue(
  rule: VirtualTopicRule,
  topic: Destination,
  pattern: Destination,
): Destination | undefined {
  const name = pattern.kind === "queue" ? removeAffixes(rule, pattern) : undefined;
  if (name === undefined || !compileFilter({ kind: "topic", name })(topic)) return undefined;
  const segments = pattern.name
    .split(".")
    .toSpliced(countDots(rule.prefix), countDots(name) + 1, topic.name);
  return { kind: "queue", name: segments.join(".") };
}

/**
 * Returns a queue's mirror topic. A queue that consumes a mirror is not mirrored again, because
 * each derived message could then produce another.
 */
export function getMirrorTopic(
  config: VirtualConfig,
  rule: NamingRule,
  queue: Destination,
): Destination | undefined {
  const topic: Destination = { kind: "topic", name: rule.prefix + queue.name + rule.postfix };
  const consumesMirror = listDirectSources(config, "virtual-topic", queue).some(
    (source) => removeAffixes(rule, source) !== undefined,
  );
  return isPlainDestination(topic) && !consumesMirror ? topic : undefined;
}

/** Lists the names and patterns whose messages `rule` forwards straight to `target`. */
function listRuleSources(
  config: VirtualConfig,
  rule: VirtualDestination,
  target: Destination,
): Destination[] {
  if (rule.type === "composite") {
    const matches = compileFilter(target);
    const isTarget = rule.forwardTo.some(({ destination }) => matches(toDestination(destination)));
    return isTarget ? [toDestination(rule.source)] : [];
  }
  const kind = rule.type === "mirror" ? "queue" : "topic";
  const name = target.kind === kind ? undefined : removeAffixes(rule, target);
  if (name === undefined) return [];
  const source: Destination = { kind, name };
  if (findRules(config, source).includes(rule)) return [source];
  const ruleSource = toDestination(rule.source);
  const isWiderThanRule = isPattern(source) && compileFilter(source)(ruleSource);
  return isWiderThanRule && findRules(config, ruleSource).includes(rule) ? [ruleSource] : [];
}

/** Lists the names and patterns that rules of one type forward straight to `target`. */
export function listDirectSources(
  config: VirtualConfig,
  type: VirtualDestination["type"],
  target: Destination,
): Destination[] {
  return [...(config.virtualDestinations ?? []), builtInVirtualTopic]
    .filter((rule) => rule.type === type)
    .flatMap((rule) => listRuleSources(config, rule, target));
}

/** Lists the composites and virtual topics that lead to `target`, in any number of steps. */
export function listSources(config: VirtualConfig, target: Destination): Destination[] {
  const found = new Map([[toDestinationKey(target), target]]);
  for (const destination of found.values()) {
    const sources = [
      ...listDirectSources(config, "composite", destination),
      ...listDirectSources(config, "virtual-topic", destination),
    ];
    for (const source of sources) found.set(toDestinationKey(source), source);
  }
  return [...found.values()].slice(1);
}

/** Returns the part of a name between the rule's prefix and postfix, if it has both. */
function removeAffixes(
  { prefix, postfix }: NamingRule,
  destination: Destination,
): string | undefined {
  if (isFifo(destination)) return undefined;
  const segments = destination.name.split(".");
  const end = Math.max(0, segments.length - countDots(postfix));
  const name = segments.slice(countDots(prefix), end).join(".");
  const matches = compileFilter({ kind: destination.kind, name: prefix + name + postfix });
  const affixes = [...segments.slice(0, countDots(prefix)), ...segments.slice(end)].join(".");
  return name !== "" && matches(destination) && !/[*>]/.test(affixes) ? name : undefined;
}

function countDots(text: string): number {
  return text.split(".").length - 1;
}
