import { closest } from "fastest-levenshtein";
import type { DeadLetterCause } from "../../core/jms-bridge/runner/provider.ts";
import type { Plan } from "../../core/routing/plan.ts";
import { CliError, exitCodes } from "../terminal/errors.ts";

type KnownReason =
  | Extract<Plan, { action: "dead-letter" }>["reason"]
  | DeadLetterCause["reason"]
  | "receive-limit"
  | "removed"
  | "retention"
  | "unknown";

const reasons = Object.keys({
  "body-unavailable": true,
  echo: true,
  expired: true,
  incomplete: true,
  "not-creatable": true,
  "not-permitted": true,
  "receive-limit": true,
  "redelivery-limit": true,
  removed: true,
  "reply-queue-gone": true,
  retention: true,
  "target-refused": true,
  "too-large": true,
  undecodable: true,
  unknown: true,
  unmatched: true,
  unrecoverable: true,
} satisfies Record<KnownReason, true>);

/** Call it after a search has found nothing, because a newer broker can write other reasons. */
export function requireKnownReason(reason: string | undefined): void {
  if (reason === undefined || reasons.includes(reason)) return;
  throw new CliError(
    `No dead letter has the reason "${reason}". Did you mean ${closest(reason, reasons)}? ` +
      `The reasons are ${reasons.join(", ")}.`,
    exitCodes.usage,
  );
}
