/** Returns the message of any thrown value. Node's connection errors have only nested messages. */
export function describeFailure(error: unknown): string {
  if (error instanceof AggregateError && !error.message)
    return error.errors.map(describeFailure).join("; ");
  return error instanceof Error ? error.message || error.name : String(error);
}

/** Returns an error's message, and its cause in parentheses unless the message quotes it. */
export function describeWithCause({ message, cause }: Pick<Error, "message" | "cause">): string {
  const detail = cause === undefined ? "" : describeFailure(cause);
  return message.includes(detail) ? message : `${message} (${detail})`;
}
