/*
 * CloudFormation allows no deployment while a rollback is stuck, so `removalPolicy` cannot help
 * then. A tag on the control queue lets one update pass without its checks instead.
 */

import type { BrokerConfig } from "../../config/broker-config.ts";
import type { Addresses } from "../../destination/addresses.ts";
import type { Hash } from "../../message/message.ts";
import type { BrokerRecord } from "../../model/records.ts";

export const overrideTag = "spanmq:force";

export interface OverridePorts {
  /** Reads `overrideTag` from the control queue. */
  readonly readOverride?: () => Promise<string | undefined>;
  readonly hash: Hash;
}

/** Whether an operator has approved this update. A tag that cannot be read approves nothing. */
export async function isOverridden(
  { readOverride, hash }: OverridePorts,
  stored: BrokerRecord,
  next: BrokerConfig,
): Promise<boolean> {
  const value = await readOverride?.().catch(() => undefined);
  return value !== undefined && value === getOverrideValue(hash, stored, next);
}

/** Returns the sentences that end a refusal. */
export function describeOverride(
  { hash }: OverridePorts,
  stored: BrokerRecord,
  next: BrokerConfig,
  { location, controlQueue, queueUrl }: Addresses,
): string {
  return (
    "If this was a rollback, remove the cause and continue the rollback in CloudFormation. " +
    "As a last resort, accept the loss by running this command before you try again: " +
    `aws sqs tag-queue --region ${location.region} --queue-url ${queueUrl(controlQueue)} ` +
    `--tags ${overrideTag}=${getOverrideValue(hash, stored, next)}`
  );
}

/** Every accepted update changes `version`, so a tag that is left behind has no effect. */
function getOverrideValue(hash: Hash, { version }: BrokerRecord, next: BrokerConfig): string {
  return hash(JSON.stringify([version, next])).slice(0, 12);
}
