import type { RedeliveryPolicy } from "../../policy/redelivery.ts";
import type { NetworkInput } from "../define-network.ts";
import { normalizeDestination } from "../expand.ts";
import type { NetworkFile } from "../schema/network.ts";

interface Policy {
  readonly destination?: string;
  readonly redeliveryPolicy?: RedeliveryPolicy;
}
type WrittenPolicy = { readonly redeliveryPolicy?: object | undefined } | undefined;

const delayKeys = [
  "initialRedeliveryDelay",
  "redeliveryDelay",
  "maximumRedeliveryDelay",
  "useExponentialBackOff",
];

/**
 * The cap is the default policy's last delay. Without it, ten redeliveries would block a FIFO group
 * for 41 hours, and fifteen would outlast a queue that keeps messages for four days.
 */
const backOff = { useExponentialBackOff: true, maximumRedeliveryDelay: 625_000 };

/**
 * Gives the default back-off to each `redeliveryPolicy` that has a limit and sets no delay. A queue
 * with `sqsEndpoint` is left out, because its pollers choose their delays, and its alarm would wait
 * for the back-off in vain.
 *
 * @param input The file before parsing. Only it shows which keys the user left out.
 */
export function inheritBackOff(file: NetworkFile, input: NetworkInput): NetworkFile {
  const polled = Object.values(input.brokers)
    .flatMap(({ consumers = [] }) => consumers.filter(({ sqsEndpoint }) => sqsEndpoint))
    .map(({ destination }) => normalizeDestination(destination));

  function inherit<Parsed extends object>(policy: Parsed, written: WrittenPolicy): Parsed {
    const { destination, redeliveryPolicy }: Policy = policy;
    if (!redeliveryPolicy || redeliveryPolicy.maximumRedeliveries < 0) return policy;
    if (delayKeys.some((key) => Object(written?.redeliveryPolicy)[key] !== undefined))
      return policy;
    if (destination && polled.includes(normalizeDestination(destination))) return policy;
    return { ...policy, redeliveryPolicy: { ...redeliveryPolicy, ...backOff } };
  }

  function inheritEach<Owner extends { readonly destinationPolicies?: readonly object[] }>(
    owner: Owner,
    written: { readonly destinationPolicies?: readonly WrittenPolicy[] | undefined } | undefined,
  ): Owner {
    const destinationPolicies = owner.destinationPolicies?.map((policy, index) =>
      inherit(policy, written?.destinationPolicies?.[index]),
    );
    return destinationPolicies ? { ...owner, destinationPolicies } : owner;
  }

  const brokers = Object.fromEntries(
    Object.entries(file.brokers).map(([id, broker]) => [
      id,
      inheritEach(broker, input.brokers[id]),
    ]),
  );
  if (!file.defaults) return { ...file, brokers };
  const defaults = inheritEach(file.defaults, input.defaults);
  const policy = defaults.policy && inherit(defaults.policy, input.defaults?.policy);
  return { ...file, brokers, defaults: { ...defaults, ...(policy && { policy }) } };
}
