import { getUnsupportedKeyReason } from "../../core/config/schema/concept.ts";
import { policyConcept } from "../../core/config/schema/policy.ts";
import type { RecordedConsumer, Scenario } from "./recording.ts";

/**
 * ActiveMQ features that SpanMQ lacks, each with a test for whether a recorded scenario uses it.
 * Such scenarios are reported as todo.
 */
const missingFeatures: Readonly<Record<string, (scenario: Scenario) => boolean>> = {
  "other destination policies": (scenario) =>
    listPolicyKeys(scenario).some(
      (key) =>
        !supportedPolicyKeys.includes(key) &&
        getUnsupportedKeyReason(policyConcept, key) !== "meaningless-on-aws",
    ),
  "advisory messages": mentions("ActiveMQ.Advisory.", ({ setup, action }) => [setup, action]),
  "removed destinations": hasStep("removeDestination"),
};

export function listMissingFeatures(scenario: Scenario): readonly string[] {
  return Object.entries(missingFeatures).flatMap(([feature, isUsed]) =>
    isUsed(scenario) ? [feature] : [],
  );
}

export function listConsumers({ setup, action }: Scenario): readonly RecordedConsumer[] {
  return [
    ...setup.consumers,
    ...action.flatMap((step) => (step.do === "open" ? [step.consumer] : [])),
  ];
}

const supportedPolicyKeys: readonly string[] = [
  "dest",
  "enableAudit",
  "replayWhenNoConsumers",
  "replayDelay",
  "selectorAware",
  "rateLimit",
  "rateDuration",
  "useConsumerPriority",
  "strictOrderDispatch",
  "allConsumersExclusiveByDefault",
  "expireMessagesPeriod",
  "individualDeadLetter",
];

function listPolicyKeys({ topology }: Scenario): readonly string[] {
  return topology.brokers
    .flatMap(({ policies = [] }) => policies)
    .flatMap(({ conditionalNetworkBridgeFilterFactory = {}, ...policy }) => [
      ...Object.keys(policy),
      ...Object.keys(conditionalNetworkBridgeFilterFactory),
    ]);
}

function hasStep(...steps: readonly string[]) {
  return ({ action }: Scenario): boolean => action.some((step) => steps.includes(step.do));
}

function mentions(
  text: string,
  selectParts: (scenario: Scenario) => unknown = ({ topology, setup, action }) => [
    topology.brokers,
    listAttributes(topology),
    setup,
    action,
  ],
) {
  return (scenario: Scenario): boolean => JSON.stringify(selectParts(scenario)).includes(text);
}

function listAttributes({ connectors }: Scenario["topology"]) {
  return connectors.map(({ attributes }) => attributes);
}

/** Returns one line that says how many scenarios need each missing feature. */
export function summariseMissingFeatures(scenarios: readonly Scenario[]): string {
  const needs = scenarios.map(listMissingFeatures);
  const counts = Object.keys(missingFeatures).map(
    (feature) => `${feature} ${needs.filter((features) => features.includes(feature)).length}`,
  );
  const blocked = needs.filter(({ length }) => length > 0).length;
  return `${blocked} of ${scenarios.length} recordings need missing features: ${counts.join(", ")}`;
}
