import {
  type Destination,
  toDestination,
  toDestinationKey,
} from "../../destination/destination.ts";
import { compileFilter } from "../../destination/filter.ts";
import { indexFilters } from "../../destination/filter-index.ts";
import {
  type CompositeRule,
  findRules,
  getMirrorTopic,
  mayWithhold,
  type VirtualConfig,
  type VirtualTopicRule,
} from "../../destination/virtual.ts";
import type { BrokerId } from "../../ids.ts";
import { canForward } from "../connector-filter.ts";
import type { BrokerDefinition, Network } from "../network.ts";
import type { KeyPath } from "../schema/network.ts";
import { type ConfigFault, invalidValue } from "./fault.ts";

/** A composite rule and its position in the file. */
interface Composite {
  readonly rule: CompositeRule;
  readonly path: KeyPath;
}

/** How a derived message reaches a composite rule. */
interface Step {
  readonly composite: Composite;
  /** The destinations that the derived message passes on the way. */
  readonly via: readonly string[];
  /** Set if the rule matches the previous rule's target itself. */
  readonly target?: Destination;
}

const maxDistinctRules = 1_000;

/** Finds forwarding cycles, and settings that virtual destinations cannot honour. */
export function validateVirtualDestinations(network: Network): ConfigFault[] {
  const { brokers } = network;
  return [
    ...brokers.flatMap(findPlainSubscribers),
    ...brokers.flatMap(findRemovedDestinations),
    ...findCycle(network),
  ];
}

/** SNS delivers to a plain subscriber before dispatch can withhold the message. */
function findPlainSubscribers(broker: BrokerDefinition): ConfigFault[] {
  const problem =
    "is a composite topic that withholds messages, which is impossible for a plain SNS " +
    'subscriber; consume one of its targets, or set "forwardOnly": false without sendWhenNotMatched';
  return broker.consumers
    .filter(({ destination, ownQueue }) => destination.startsWith("topic://") && !ownQueue)
    .filter(({ destination }) => mayWithhold(broker, toDestination(destination)))
    .map(({ destination }) =>
      invalidValue(["brokers", broker.id, "consumers"], destination, problem),
    );
}

function findRemovedDestinations(broker: BrokerDefinition): ConfigFault[] {
  const problem = "is being removed, but would keep receiving copies; remove it from this list";
  return listComposites(broker).flatMap(({ rule, path }) =>
    rule.forwardTo
      .filter(({ destination }) => broker.removedDestinations?.includes(destination))
      .map(({ destination }) => invalidValue(path, destination, problem)),
  );
}

function listComposites({ id, virtualDestinations = [] }: BrokerDefinition): Composite[] {
  return virtualDestinations.flatMap((rule, index): Composite[] => {
    if (rule.type !== "composite") return [];
    if (rule.subscription) return [{ rule, path: ["subscriptions", rule.subscription] }];
    return [{ rule, path: ["brokers", id, "virtualDestinations", index, "forwardTo"] }];
  });
}

/** Searches the rules of all brokers together, because messages cross links. */
function findCycle(network: Network): ConfigFault[] {
  const { brokers } = network;
  const rules = keepDistinct(brokers.flatMap((broker) => broker.virtualDestinations ?? []));
  if (rules.size > maxDistinctRules) {
    const limit = `must have at most ${maxDistinctRules} different virtual destinations`;
    return [invalidValue(["brokers"], rules.size, `${limit}; combine some with wildcards`)];
  }
  const composites = brokers.flatMap(listComposites).filter(({ rule }) => rules.has(rule));
  const listNext = createSuccessorLookup(composites, {
    virtualDestinations: [...rules].filter(({ type }) => type !== "composite"),
    ...(brokers.every((broker) => broker.useVirtualTopics === false) && {
      useVirtualTopics: false,
    }),
  });
  const canTake = createStepCheck(network);
  const acyclic = new Set<Composite>();

  function search(steps: readonly Step[], trail: readonly Step[]): ConfigFault[] {
    for (const step of steps) {
      const { composite } = step;
      if (acyclic.has(composite)) continue;
      const start = trail.findIndex((earlier) => earlier.composite === composite);
      if (start >= 0) return [describeCycle(composite, [...trail.slice(start + 1), step])];
      const next = listNext(composite).filter((each) => canTake(composite, each));
      const faults = search(next, [...trail, step]);
      if (faults.length > 0) return faults;
      acyclic.add(composite);
    }
    return [];
  }
  return search(
    composites.map((composite) => ({ composite, via: [] })),
    [],
  );
}

/** A copy reaches a rule that its broker lacks only if a link or a bridge can take it away. */
function createStepCheck({
  brokers,
  connectors,
  jmsBridges,
}: Network): (from: Composite, step: Step) => boolean {
  const owners = Map.groupBy(
    brokers.flatMap(({ id, virtualDestinations = [] }) =>
      virtualDestinations.map((rule) => ({ id, rule })),
    ),
    ({ rule }) => JSON.stringify(rule),
  );
  const listOwners = ({ rule }: Composite): BrokerId[] =>
    (owners.get(JSON.stringify(rule)) ?? []).map(({ id }) => id);

  return (from, { composite, target }) => {
    const here = new Set(listOwners(from));
    if (!target || listOwners(composite).some((id) => here.has(id))) return true;
    return (
      connectors.some((link) => here.has(link.from) && canForward(link, target)) ||
      jmsBridges.some(
        ({ source: { broker, destination } }) =>
          broker && here.has(broker) && compileFilter(destination)(target),
      )
    );
  };
}

function keepDistinct<T>(values: readonly T[]): ReadonlySet<T> {
  return new Set(new Map(values.map((value) => [JSON.stringify(value), value])).values());
}

function describeCycle(start: Composite, steps: readonly Step[]): ConfigFault {
  const names = [
    start.rule.source,
    ...steps.flatMap(({ via, composite }) => [...new Set([...via, composite.rule.source])]),
  ];
  const problem = `forwards in a cycle (${names.join(" → ")}); remove one of these steps`;
  return invalidValue(start.path, start.rule.forwardTo, problem);
}

/** A composite reaches another one directly, or through a mirror or virtual topic. */
function createSuccessorLookup(
  composites: readonly Composite[],
  otherRules: VirtualConfig,
): (composite: Composite) => Step[] {
  const findComposites = indexFilters(
    composites.map((composite) => [toDestination(composite.rule.source), composite]),
  );

  function listReached(target: Destination, earlier: readonly string[] = []): Step[] {
    const via = [...earlier, toDestinationKey(target)];
    const indirect = findRules(otherRules, target).flatMap((rule) => {
      if (rule.type === "virtual-topic")
        return composites
          .filter((composite) => coversConsumerQueue(composite.rule, rule, target))
          .map((composite) => ({ composite, via }));
      const mirror = rule.type === "mirror" && getMirrorTopic(otherRules, rule, target);
      return mirror ? listReached(mirror, via) : [];
    });
    const direct = earlier.length === 0 && { target };
    return [
      ...findComposites(target).map((composite) => ({ composite, via, ...direct })),
      ...indirect,
    ];
  }
  return ({ rule }) =>
    rule.forwardTo.flatMap(({ destination }) => listReached(toDestination(destination)));
}

/** Whether the composite's name or pattern matches a possible consumer queue of the topic. */
function coversConsumerQueue(
  composite: CompositeRule,
  { prefix, postfix }: VirtualTopicRule,
  topic: Destination,
): boolean {
  const source = toDestination(composite.source);
  const sourceSegments = source.name.split(".");
  const name = (prefix + topic.name + postfix)
    .split(".")
    .map((segment, index) => (segment === "*" ? (sourceSegments[index] ?? segment) : segment))
    .join(".");
  return compileFilter(source)({ kind: "queue", name });
}
