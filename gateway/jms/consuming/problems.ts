// Creates and recognises the errors that a prefetcher reports.

import { SpanMqError, type SpanMqMessage } from "../../../client/index.ts";
import { describeFailure } from "../../../core/error-text.ts";
import { createWarning } from "../../warning.ts";
import { readCamelPrefix } from "./camel-ids.ts";
import type { SelectionMode } from "./selection-mode.ts";

export function unselectedReplyError({ id, destination }: SpanMqMessage): Error {
  return createWarning(
    "MESSAGE_UNDELIVERABLE",
    `no consumer has selected reply ${id} of ${destination} for a minute. Such replies can fill ` +
      "a temporary destination and block later ones: give replies a time to live",
  );
}

export function stuckMessageError(
  { id, destination, correlationId }: SpanMqMessage,
  mode: SelectionMode | undefined,
): Error {
  if (mode === "correlation-ids" && readCamelPrefix(correlationId) !== undefined)
    return createWarning(
      "MESSAGE_UNDELIVERABLE",
      `no consumer wants reply ${id} of ${destination}, probably because its request has timed ` +
        "out: give replies a time to live",
    );
  return createWarning(
    "MESSAGE_UNDELIVERABLE",
    `message ${id} of ${destination} was settled as undeliverable-here, and no other consumer ` +
      "has taken it: start one at this broker, or reject such messages to dead-letter them",
  );
}

/** The handler is the gateway's own, so its stack says nothing about why the application failed. */
export function withoutHandlerStack(problem: Error): Error {
  if (!(problem instanceof SpanMqError) || problem.code !== "HANDLER_FAILED") return problem;
  const text = `${problem.message}: ${describeFailure(problem.cause)}`;
  return new SpanMqError(text, { code: problem.code });
}

/** Another connection took the durable subscription, after its lease or with the gateway's id. */
export function isDisplacement(problem: Error): boolean {
  return problem instanceof SpanMqError && problem.code === "SUBSCRIPTION_IN_USE";
}
