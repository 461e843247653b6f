import { randomUUID } from "node:crypto";
import { setTimeout as wait } from "node:timers/promises";

export interface InvocationContext {
  readonly functionName: string;
  readonly invokedFunctionArn: string;
  readonly awsRequestId: string;
  getRemainingTimeInMillis(): number;
}

interface TimedFunction {
  readonly arn: string;
  readonly name: string;
  readonly timeoutSeconds: number;
}

/**
 * Runs one invocation and rejects if it exceeds the function's timeout. Unlike Lambda, this cannot
 * kill the handler, which keeps running.
 */
export async function invokeWithTimeout<T>(
  definition: TimedFunction,
  run: (context: InvocationContext) => Promise<T>,
): Promise<T> {
  const durationMs = 1_000 * definition.timeoutSeconds;
  const endsAt = Date.now() + durationMs;
  const { promise: timeout, reject } = Promise.withResolvers<never>();
  const expire = () =>
    reject(new Error(`${definition.name} timed out after ${definition.timeoutSeconds} seconds`));
  const timer = setTimeout(expire, durationMs).unref();
  try {
    return await Promise.race([run(createContext(definition, endsAt)), timeout]);
  } finally {
    clearTimeout(timer);
  }
}

function createContext(definition: TimedFunction, endsAt: number): InvocationContext {
  return {
    functionName: definition.name,
    invokedFunctionArn: definition.arn,
    awsRequestId: randomUUID(),
    getRemainingTimeInMillis: () => endsAt - Date.now(),
  };
}

/** Waits without keeping the process alive. Rejects when `signal` aborts. */
export function unrefSleep(durationMs: number, signal: AbortSignal): Promise<void> {
  return wait(durationMs, undefined, { signal, ref: false });
}
