// The policy keys that edition 2027 added. The schema has already filled in ActiveMQ's defaults, so
// only the input shows which keys the user left out.

import type { NetworkInput } from "../define-network.ts";
import { defaultsSchema } from "../schema/defaults.ts";
import type { BrokerFile, NetworkFile } from "../schema/network.ts";

type Strategies = BrokerFile["destinationPolicies"][number]["deadLetterStrategy"];
type WrittenBroker = Pick<NetworkInput["brokers"][string], "destinationPolicies">;
type WrittenPolicy = NonNullable<NetworkInput["defaults"]>["policy"] | WrittenEntry;
type WrittenEntry = NonNullable<WrittenBroker["destinationPolicies"]>[number];

const policyDefaults = {
  replayWhenNoConsumers: true,
  redeliveryPolicy: { maximumRedeliveries: 5, useExponentialBackOff: true },
  deadLetterStrategy: { sharedDeadLetterStrategy: { processNonPersistent: true } },
};
const retainingStrategies = ["sharedDeadLetterStrategy", "individualDeadLetterStrategy"] as const;

/** Adds the edition's keys to `defaults.policy`, and `processNonPersistent` to each strategy. */
export function applyEditionPolicy(file: NetworkFile, input: NetworkInput): NetworkFile {
  const defaults = file.defaults ?? defaultsSchema.parse({});
  const written = input.defaults?.policy;
  const unset = Object.entries(policyDefaults).filter(
    ([key]) => written?.[key as keyof typeof policyDefaults] === undefined,
  );
  const policy = defaultsSchema.shape.policy.parse({
    ...completeStrategy(defaults.policy ?? {}, written),
    ...Object.fromEntries(unset),
  });
  const brokers = Object.entries(file.brokers).map(([id, broker]) => [
    id,
    completeStrategies(broker, input.brokers[id]),
  ]);
  return {
    ...file,
    defaults: { ...completeStrategies(defaults, input.defaults), policy },
    brokers: Object.fromEntries(brokers),
  };
}

/** Describes each of the edition's policy defaults that would change something in this file. */
export function listPolicyChanges(input: NetworkInput): string[] {
  const shared = input.defaults?.policy;
  const entries = [input.defaults, ...Object.values(input.brokers)].flatMap(
    (owner) => owner?.destinationPolicies ?? [],
  );
  const changes: string[] = [];
  const nested = shared?.conditionalNetworkBridgeFilterFactory;
  if ((shared?.replayWhenNoConsumers ?? nested?.replayWhenNoConsumers) === undefined)
    changes.push("replayWhenNoConsumers: true (messages follow their consumers back)");
  if (!shared?.redeliveryPolicy)
    changes.push("redeliveryPolicy: 5 redeliveries with back-off (then a dead letter)");
  if (!shared?.deadLetterStrategy || [shared, ...entries].some(findIncompleteStrategy))
    changes.push("processNonPersistent: true (NON_PERSISTENT messages become dead letters too)");
  return changes;
}

function completeStrategies<Owner extends Pick<BrokerFile, "destinationPolicies">>(
  owner: Owner,
  written: WrittenBroker | undefined,
): Owner {
  const destinationPolicies = owner.destinationPolicies.map((policy, index) =>
    completeStrategy(policy, written?.destinationPolicies?.[index]),
  );
  return { ...owner, destinationPolicies };
}

function completeStrategy<Policy extends { readonly deadLetterStrategy?: Strategies }>(
  policy: Policy,
  written: WrittenPolicy,
): Policy {
  const name = findIncompleteStrategy(written);
  if (!name) return policy;
  const strategy = { ...policy.deadLetterStrategy?.[name], processNonPersistent: true };
  return { ...policy, deadLetterStrategy: { [name]: strategy } };
}

/** Returns the name of the policy's dead-letter strategy, if it omits `processNonPersistent`. */
function findIncompleteStrategy(
  written: WrittenPolicy,
): (typeof retainingStrategies)[number] | undefined {
  return retainingStrategies.find((name) => {
    const strategy = written?.deadLetterStrategy?.[name];
    return strategy && strategy.processNonPersistent === undefined;
  });
}
