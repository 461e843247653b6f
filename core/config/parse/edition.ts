// An edition changes defaults, and nothing else. It is expanded when the file is parsed, so brokers
// and clients see only the keys. A released edition is frozen: later defaults need a new one.

import type { NetworkInput } from "../define-network.ts";
import type { Network } from "../network.ts";
import { type DeploymentSettings, deploymentSchema } from "../schema/deployment.ts";
import { latestEdition, type NetworkFile } from "../schema/network.ts";
import { applyEditionPolicy, listPolicyChanges } from "./edition-policy.ts";

type DeploymentDefaults = {
  readonly [Key in keyof DeploymentSettings]: {
    readonly value: NonNullable<DeploymentSettings[Key]>;
    /** What the value does, in a few words. `spanmq check` prints it. */
    readonly effect: string;
  };
};

const deploymentDefaults: DeploymentDefaults = {
  restrictCommands: { value: true, effect: "only operators start or stop links" },
  restrictConsumers: { value: true, effect: "a role consumes only what it was granted" },
  restrictBodyWrites: { value: true, effect: "no replacing of large bodies; senders need 0.6" },
  restrictEntryBuckets: {
    value: true,
    effect: "entrySources must list a foreign bucket's account",
  },
  stableMessageIds: { value: true, effect: "the retries of a send keep its message id" },
  alarmOnErrors: { value: true, effect: "alarmTopic also covers ActiveMQ.DLQ, handlers and links" },
  fairTopics: {
    value: true,
    effect: "a busy topic delays no other destination; SQS charges extra",
  },
  legacyMetrics: { value: false, effect: "each metric is published once" },
  legacyGroupIds: { value: false, effect: "no SQS surcharge in a destination's own queue" },
  logLevel: { value: "warn", effect: "message routes are not logged" },
  systemLogLevel: { value: "warn", effect: "successful invocations are not logged" },
};

/**
 * Returns the file with its edition's value for each key that it does not set.
 *
 * @param input The file before parsing.
 */
export function applyEdition(file: NetworkFile, input: NetworkInput): NetworkFile {
  if (file.edition === undefined) return file;
  const defaults = Object.entries(deploymentDefaults).map(([key, { value }]) => [key, value]);
  return {
    ...(file.edition >= 2027 ? applyEditionPolicy(file, input) : file),
    requireFifoHomes: file.requireFifoHomes ?? true,
    // Parsing orders the keys, so a file that lists them deploys exactly the same configuration.
    deployment: deploymentSchema.parse({ ...Object.fromEntries(defaults), ...file.deployment }),
  };
}

/** Lists the editions' `deployment` keys that a deployed broker has no value for. */
export function listUnsetEditionKeys(deployment: DeploymentSettings = {}): string[] {
  return Object.keys(deploymentDefaults).filter((key) => !(key in deployment));
}

/** For a file without the latest edition, says what that would change. */
export function suggestEdition(
  file: NetworkFile,
  input: NetworkInput,
): Pick<Network, "editionSuggestion"> {
  if (file.edition === latestEdition) return {};
  const changes = [
    ...(file.edition === undefined ? listFirstEditionChanges(file) : []),
    ...listPolicyChanges(input),
  ];
  if (changes.length === 0) return {};
  return {
    editionSuggestion:
      `set "edition": ${latestEdition} for safer defaults. If the network is ` +
      "deployed, follow the order in docs/operations/upgrading.md. The edition would set:" +
      changes.map((change) => `\n  ${change}`).join(""),
  };
}

function listFirstEditionChanges(file: NetworkFile): string[] {
  const brokers = Object.values(file.brokers);
  const changes = Object.entries(deploymentDefaults)
    .filter(([key]) => brokers.some((each) => !(key in { ...file.deployment, ...each.deployment })))
    .map(([key, { value, effect }]) => `deployment.${key}: ${JSON.stringify(value)} (${effect})`);
  if (file.requireFifoHomes === undefined)
    changes.unshift("requireFifoHomes: true (a FIFO queue needs a home)");
  return changes;
}

/**
 * Names the listed buckets whose owner only the edition checks. A bucket's ARN names no account, and
 * S3 validates a queue only when it is connected, so a running source would stop without an error.
 */
export function suggestBucketOwners(
  file: NetworkFile,
  { brokers }: Network,
): Pick<Network, "bucketSuggestions"> {
  if (file.edition === undefined || file.deployment?.restrictEntryBuckets !== undefined) return {};
  const bucketSuggestions = brokers
    .filter(({ id }) => file.brokers[id]?.deployment?.restrictEntryBuckets === undefined)
    .flatMap(({ id, entryQueues = [] }) =>
      entryQueues.flatMap(({ destination, sources = [] }) =>
        sources
          .filter((source) => source.split(":")[2] === "s3")
          .map((bucket) => describeOwnerCheck(bucket, destination, id)),
      ),
    );
  return bucketSuggestions.length > 0 ? { bucketSuggestions } : {};
}

function describeOwnerCheck(bucket: string, destination: string, broker: string): string {
  return (
    `the edition admits ${bucket} to the entry queue of ${destination} only if the account of ` +
    `broker ${broker} owns it. S3 drops its events otherwise, so add any other owner's account ` +
    'to "entrySources". To hide this notice, set "restrictEntryBuckets": true in "deployment"'
  );
}
