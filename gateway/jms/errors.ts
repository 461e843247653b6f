import type { AmqpError } from "rhea";
import { SpanMqError, type SpanMqErrorCode } from "../../client/index.ts";
import { describeFailure } from "../../core/error-text.ts";

/** An error with an AMQP condition, from which a JMS client chooses the exception's class. */
export class Refusal extends Error {
  readonly condition: string;

  constructor(condition: string, description: string) {
    super(description);
    this.condition = condition;
  }
}

const conditions: Partial<Record<SpanMqErrorCode, string>> = {
  INVALID_ARGUMENT: "amqp:invalid-field",
  INVALID_SELECTOR: "amqp:invalid-field",
  INVALID_MESSAGE: "amqp:decode-error",
  INVALID_DESTINATION: "amqp:not-found",
  DESTINATION_NOT_FOUND: "amqp:not-found",
  SUBSCRIPTION_NOT_FOUND: "amqp:not-found",
  SUBSCRIPTION_IN_USE: "amqp:resource-locked",
  MESSAGE_TOO_LARGE: "amqp:link:message-size-exceeded",
  ACCESS_DENIED: "amqp:unauthorized-access",
  BROWSE_UNSAFE: "amqp:not-allowed",
  BROKER_TOO_OLD: "amqp:not-implemented",
};

export function toAmqpError(error: unknown): AmqpError {
  const description = describeFailure(error);
  if (error instanceof Refusal) return { condition: error.condition, description };
  const condition = error instanceof SpanMqError ? conditions[error.code] : undefined;
  return { condition: condition ?? "amqp:internal-error", description };
}

/** Whether the gateway or the client library refused a request before it reached AWS. */
export function isRefusal(error: unknown): boolean {
  return error instanceof Refusal || (error instanceof SpanMqError && error.code in conditions);
}

export function unsupported(feature: string, remedy: string): Refusal {
  return new Refusal(
    "amqp:not-implemented",
    `the SpanMQ gateway does not support ${feature}: ${remedy}`,
  );
}

export function limitExceeded(description: string): Refusal {
  return new Refusal("amqp:resource-limit-exceeded", description);
}
