// The scenarios state their networks as the releases read them. This file turns those into today's.

import type { NetworkInput } from "../../../infra/index.ts";
import { readsFormerKeys } from "./checkout.ts";

const formerDeploymentKeys = [
  "legacyGroupIds",
  "legacyMetrics",
  "restrictBodyWrites",
  "restrictCommands",
  "restrictConsumers",
  "restrictEntryBuckets",
  "stableMessageIds",
] as const;

/** The keys of a network file that only the releases up to 0.12 accept. */
export const formerKeys: readonly string[] = [
  ...formerDeploymentKeys,
  "headerEncoding",
  "requireFifoHomes",
];

type ReleasedDeployment = NetworkInput["deployment"] &
  Partial<Record<(typeof formerDeploymentKeys)[number], boolean>>;

export type ReleasedBroker = Omit<NetworkInput["brokers"][string], "deployment"> & {
  readonly deployment?: ReleasedDeployment | undefined;
};

/** A network file of a release. */
export interface ReleasedInput extends Omit<NetworkInput, "edition" | "deployment" | "brokers"> {
  readonly edition?: number | undefined;
  readonly headerEncoding?: "base64";
  readonly requireFifoHomes?: boolean;
  readonly deployment?: ReleasedDeployment | undefined;
  readonly brokers: Readonly<Record<string, ReleasedBroker>>;
}

/** Returns the file that a checkout deploys. A release up to 0.12 gets it unchanged. */
export function toInputOf(checkout: string, input: ReleasedInput): NetworkInput {
  return readsFormerKeys(checkout) ? (input as NetworkInput) : upgradeInput(input);
}

/** Takes the steps for 0.13: removes the former keys, and permits FIFO queues without a home. */
function upgradeInput({ edition: _, ...input }: ReleasedInput): NetworkInput {
  const json = JSON.stringify(input, (key, value) =>
    formerKeys.includes(key) ? undefined : value,
  );
  return { bestEffortFifoQueues: [">"], ...JSON.parse(json) };
}
