import type { NetworkInput } from "../../core/config/define-network.ts";
import { getUnsupportedKeyReason } from "../../core/config/schema/concept.ts";
import { connectorConcept } from "../../core/config/schema/connector.ts";
import { policyConcept } from "../../core/config/schema/policy.ts";
import { toDestination } from "../../core/destination/destination.ts";
import type { RecordedBroker, RecordedConnector, RecordedPolicy, Scenario } from "./recording.ts";
import type { Timeline } from "./timeline.ts";

/** The defaults of ActiveMQ's broker, where those of SpanMQ differ. */
export const activeMqDefaults = {
  policy: {
    replayWhenNoConsumers: false,
    // The redelivery limit belongs to ActiveMQ's client, so its broker has none.
    redeliveryPolicy: { maximumRedeliveries: -1 },
    deadLetterStrategy: { sharedDeadLetterStrategy: { processNonPersistent: false } },
  },
};

/**
 * Converts a recorded topology to a configuration, leaving out unsupported keys. Like ActiveMQ, the
 * brokers create any destination on first use.
 */
export function toNetworkInput({ topology, action }: Scenario, timeline: Timeline): NetworkInput {
  // See "Message groups" in docs/reference/differences.md.
  const groups = JSON.stringify(action).includes("JMSXGroupID") && { messageGroups: true };
  return {
    network: "oracle",
    defaults: activeMqDefaults,
    brokers: Object.fromEntries(
      topology.brokers.map(
        ({ name, advisorySupport, destinations = [], policies = [], ...broker }, index) => [
          toBrokerId(name),
          {
            region: `eu-west-${index + 1}`,
            ...(advisorySupport !== undefined && { advisorySupport }),
            ...toVirtualSettings(broker),
            autoCreateDestinations: ["queue://>", "topic://>"],
            destinationPolicies: [
              ...policies.map((policy) => ({
                ...toPolicyInput(convertDurations(policy, timeline)),
                ...groups,
              })),
              ...(groups && !policies.some(({ dest }) => dest === "queue://>")
                ? [{ destination: "queue://>", ...groups }]
                : []),
              // ActiveMQ does not suppress duplicate topic messages by default.
              { destination: "topic://>", enableAudit: false },
            ],
            queues: listNames("queue", destinations),
            topics: listNames("topic", destinations),
            networkConnectors: topology.connectors
              .filter(({ from }) => from === name)
              .map(toConnectorInput),
          },
        ],
      ),
    ),
  } as NetworkInput;
}

function toVirtualSettings(broker: Omit<RecordedBroker, "name">) {
  const {
    useVirtualDestSubs = false,
    useVirtualDestSubsOnCreation = false,
    virtualDestinations,
  } = broker;
  return {
    useVirtualDestSubs,
    useVirtualDestSubsOnCreation,
    useVirtualTopics: virtualDestinations === undefined,
    virtualDestinations: (virtualDestinations ?? []).map(
      ({ kind, name = ">", forwardTo, ...options }) => ({
        [kind]: name,
        ...options,
        forwardTo: forwardTo?.map((target) => {
          if (typeof target === "string") return target;
          const { dest, ...filter } = target;
          return { destination: dest, ...filter };
        }),
      }),
    ),
  };
}

function convertDurations(policy: RecordedPolicy, timeline: Timeline): RecordedPolicy {
  if (!policy.conditionalNetworkBridgeFilterFactory) return policy;
  const filter = { ...policy.conditionalNetworkBridgeFilterFactory };
  for (const key of ["replayDelay", "rateDuration"]) {
    if (typeof filter[key] === "number") filter[key] = timeline.convertPolicyDuration(filter[key]);
  }
  return { ...policy, conditionalNetworkBridgeFilterFactory: filter };
}

function toPolicyInput({ dest, individualDeadLetter, ...policy }: RecordedPolicy) {
  const settings = Object.entries(policy).filter(
    ([key]) => getUnsupportedKeyReason(policyConcept, key) === undefined,
  );
  const prefixes = { queuePrefix: individualDeadLetter, topicPrefix: individualDeadLetter };
  const deadLetterStrategy = individualDeadLetter
    ? { individualDeadLetterStrategy: { ...prefixes, processNonPersistent: false } }
    : undefined;
  return {
    destination: dest,
    ...Object.fromEntries(settings),
    ...(deadLetterStrategy && { deadLetterStrategy }),
  };
}

function toConnectorInput(connector: RecordedConnector) {
  const attributes = Object.entries(connector.attributes).filter(
    ([key]) => getUnsupportedKeyReason(connectorConcept, key) === undefined,
  );
  return {
    // The default differs: see network-priority in README.md.
    decreaseNetworkConsumerPriority: connector.effectiveAttributes?.decreaseNetworkConsumerPriority,
    // Without this key, SpanMQ follows the demand of virtual topics.
    useVirtualDestSubs: false,
    ...Object.fromEntries(attributes),
    // Omitting the key gives ActiveMQ's true. SpanMQ's true also overrides the include list.
    ...(connector.attributes.bridgeTempDestinations === true && {
      bridgeTempDestinations: undefined,
    }),
    name: toConnectorName(connector),
    to: toBrokerId(connector.to),
    // ActiveMQ's conduit subscriptions have no selector.
    conduitSelectors: "ignore",
    ...(connector.manualStart && { autoStart: false }),
  };
}

function listNames(kind: "queue" | "topic", texts: readonly string[]): string[] {
  return texts
    .map((text) => toDestination(text))
    .flatMap((destination) => (destination.kind === kind ? [destination.name] : []));
}

/** SpanMQ's broker ids allow only lower-case letters and digits. */
export function toBrokerId(broker: string): string {
  return broker.toLowerCase().replaceAll(/[^a-z0-9]/g, "");
}

export function toConnectorName({ id, attributes }: RecordedConnector): string {
  return String(attributes.name ?? id).replaceAll(/[^A-Za-z0-9._-]/g, "_");
}
