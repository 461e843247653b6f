import { RedeliveryLimitError } from "../../../client/delivery/index.ts";
import { UnrecoverableError } from "../../../client/index.ts";
import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import type { Message } from "../../../core/message/message.ts";
import { resolvePolicy, type StoredPolicy } from "../../../core/policy/policy.ts";
import type { RedeliveryPolicy } from "../../../core/policy/redelivery.ts";
import type { Rejection } from "./outcomes.ts";

/** What the client library's handler returns or throws. */
export type Verdict = undefined | { readonly later: number } | Error;

const unexplained: Rejection = { message: "the consumer rejected the message" };

/** Returns the message's redelivery policy, if it also covers the messages that a client gives up. */
export function findRetryPolicy(
  config: Pick<BrokerConfig, "destinationPolicies"> | undefined,
  { destination }: Message,
): RedeliveryPolicy | undefined {
  const { redeliveryPolicy } = resolvePolicy(config?.destinationPolicies ?? [], destination);
  return redeliveryPolicy?.retryRejected ? redeliveryPolicy : undefined;
}

/**
 * Returns an error only if the destination has a redelivery policy. Without one, an error would
 * delay the redelivery by a whole visibility timeout.
 */
export function toFailureVerdict(
  message: Message,
  deliveryCount: number,
  policies: readonly StoredPolicy[] = [],
): Verdict {
  if (resolvePolicy(policies, message.destination).redeliveryPolicy)
    return new Error("the consumer rolled back, or did not acknowledge the message");
  if (deliveryCount === 1) return { later: 0 };
  return { later: deliveryCount < 10 ? 1_000 : 30_000 };
}

/** Returns the error that makes the client library dead-letter the message. */
export function toRejectionVerdict({ name, message, limit }: Rejection = unexplained): Verdict {
  return withName(
    limit ? new RedeliveryLimitError(message) : new UnrecoverableError(message),
    name,
  );
}

/** Returns the error for a rejection that is retried. The last one becomes the dead letter's cause. */
export function toRetryVerdict({ name, message }: Rejection = unexplained): Verdict {
  return withName(new Error(message), name);
}

function withName(error: Error, name = error.name): Error {
  // The gateway's stack says nothing about why the application failed.
  return Object.assign(error, { name, stack: "" });
}
