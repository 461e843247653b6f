import { classifyLastAttempt } from "../../aws/errors.ts";
import { SpanMqError, type SpanMqErrorCode } from "../../client/index.ts";
import { Refusal } from "../errors.ts";
import type { DeliveryEnding } from "./consuming/outcomes.ts";

/** A transaction's own sends exceed a limit, whatever other transactions hold. */
export class OversizedTransaction extends Refusal {
  constructor(limit: string) {
    // A send can be refused before the client has said how many messages it received.
    super(
      "limit-exceeded",
      `${limit}: raise that limit at the gateway or, unless one received message causes all the sends, commit more often`,
    );
  }
}

const invalidSendCodes: readonly SpanMqErrorCode[] = [
  "INVALID_ARGUMENT",
  "INVALID_MESSAGE",
  "INVALID_DESTINATION",
  "DESTINATION_NOT_FOUND",
  "MESSAGE_TOO_LARGE",
];
/** AWS also answers with a client error if the gateway's clock, credentials or endpoint are wrong. */
const invalidContent = /^(InvalidMessageContents|InvalidParameter|ParameterValueInvalid)/;

/**
 * Returns how a failed commit ends the deliveries of its inputs. The application has failed them
 * only if one of its requests was invalid, or if a single input caused too many sends. The inputs of
 * an oversized batch can be healthy, because a smaller batch would fit.
 */
export function chooseEnding(
  error: unknown,
  inputCount: number,
): Extract<DeliveryEnding, "failed" | "unacknowledged" | "interrupted"> {
  if (error instanceof OversizedTransaction) return inputCount === 1 ? "failed" : "interrupted";
  if (error instanceof Refusal && error.reason === "rolled-back") return "unacknowledged";
  return isInvalidRequest(error) ? "failed" : "interrupted";
}

function isInvalidRequest(error: unknown): boolean {
  if (error instanceof Refusal) return !["limit-exceeded", "out-of-order"].includes(error.reason);
  if (error instanceof SpanMqError) return invalidSendCodes.includes(error.code);
  const result = classifyLastAttempt(error);
  if (result.status !== "rejected") return false;
  return result.cause === "too-large" || invalidContent.test((error as Error).name);
}
