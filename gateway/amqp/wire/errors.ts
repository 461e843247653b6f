import type { AmqpError } from "rhea";
import { type Reason, toRefusal } from "../../errors.ts";
import { Violation } from "../../server/violation.ts";
import { invalidFieldError } from "./performatives.ts";

/** A JMS client chooses the class of its exception from the condition. */
const conditions: Record<Exclude<Reason, "client-id-in-use">, string> = {
  "invalid-argument": "amqp:invalid-field",
  "invalid-selector": "amqp:invalid-field",
  malformed: "amqp:decode-error",
  "not-found": "amqp:not-found",
  "in-use": "amqp:resource-locked",
  "too-large": "amqp:link:message-size-exceeded",
  unauthorized: "amqp:unauthorized-access",
  "not-allowed": "amqp:not-allowed",
  unsupported: "amqp:not-implemented",
  "limit-exceeded": "amqp:resource-limit-exceeded",
  "out-of-order": "amqp:precondition-failed",
  "rolled-back": "amqp:transaction:rollback",
  "unknown-transaction": "amqp:transaction:unknown-id",
  unavailable: "amqp:connection:forced",
  internal: "amqp:internal-error",
};

/** A violation of a rule that only AMQP has. */
export class AmqpViolation extends Violation {
  readonly condition: string;

  constructor(condition: string, description: string) {
    super("not-allowed", description);
    this.condition = condition;
  }
}

export function toAmqpError(error: unknown): AmqpError {
  const { reason, message: description } = toRefusal(error);
  if (error instanceof AmqpViolation) return { condition: error.condition, description };
  // Qpid JMS turns this error into an InvalidClientIDException.
  if (reason === "client-id-in-use") return invalidFieldError("container-id", description);
  return { condition: conditions[reason], description };
}

/**
 * Qpid JMS reports a commit as in doubt if it fails with the standard condition for a rollback, and
 * as rolled back if it fails with any other. It therefore gets the condition that ActiveMQ sends.
 */
export function toCoordinatorError(error: unknown, isQpidJms: boolean): AmqpError {
  const { reason, message: description } = toRefusal(error);
  if (isQpidJms && reason === "rolled-back") return { condition: "failed", description };
  return toAmqpError(error);
}
