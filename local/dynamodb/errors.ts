interface ErrorBody {
  readonly __type: string;
  readonly message: string;
}

/** Creates an error in dynalite's format, whose `body` is the response to the caller. */
export function createServiceError(name: string, message: string, details: object = {}): Error {
  const body = { __type: `com.amazonaws.dynamodb.v20120810#${name}`, message, ...details };
  return Object.assign(new Error(message), { body });
}

/** Returns `undefined` for a fault of the emulator, as opposed to a rejected request. */
export function readErrorBody(error: unknown): ErrorBody | undefined {
  return (error as { readonly body?: ErrorBody }).body;
}
