/** Returns the message of any thrown value. Node's connection errors have only nested messages. */
export function describeFailure(error: unknown): string {
  if (error instanceof AggregateError && !error.message)
    return error.errors.map(describeFailure).join("; ");
  return error instanceof Error ? error.message || error.name : String(error);
}
