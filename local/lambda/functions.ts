import { Outages } from "../drills/outages.ts";
import { type InvocationContext, invokeWithTimeout, unrefSleep } from "./invocation.ts";

export type Environment = Readonly<Record<string, string>>;

export interface Handler {
  (event: unknown, context: InvocationContext): Promise<unknown>;
  /** Whether the handler has ended, so that the next event needs a cold start. */
  readonly hasExited?: () => boolean;
}

/** Waits for a free instance, or a cold start, which lasts as long as a handler's code is broken. */
export type ColdStartWaiter = (starting: Promise<Handler>) => Promise<Handler>;

const justWait: ColdStartWaiter = (starting) => starting;

export interface FunctionDefinition {
  readonly arn: string;
  readonly name: string;
  readonly timeoutSeconds: number;
  /** Performs a cold start. Called when an event arrives and every existing handler is busy. */
  readonly create: () => Promise<Handler>;
  /**
   * Limits the instances for queued invocations: those of event sources, and asynchronous ones.
   * Other invocations neither wait nor count, because a busy instance may depend on them.
   * @default no limit
   */
  readonly maxInstances?: number;
  /** Called for each queued invocation that leaves no instance free. */
  readonly onLimit?: () => void;
}

/** The instances of one function, which its versions and aliases share. */
interface Instances {
  readonly idle: Handler[];
  /** The queued invocations that have not ended, including those that wait. */
  queued: number;
  readonly waiting: (() => void)[];
}

/** An error from a handler that threw or timed out, or from an event source. */
export interface Failure {
  readonly function: string;
  readonly error: unknown;
}

/** Emulates Lambda invocation for the functions of all local stacks. */
export interface Functions {
  add(definition: FunctionDefinition): void;
  /** Sets how often a failed asynchronous invocation is retried. The default is 2. */
  setMaxRetries(arn: string, attempts: number): void;
  has(arn: string): boolean;
  getTimeoutSeconds(arn: string): number;
  /** Whether another queued invocation would have to wait for an instance. */
  isAtLimit(arn: string): boolean;
  /** Performs a cold start now, and rejects if it fails. */
  warmUp(arn: string): Promise<void>;
  /**
   * Returns the handler's result or throws its error. The event must be JSON data. It is not
   * copied, so the caller must not reuse it.
   */
  invoke(
    arn: string,
    event: unknown,
    waitForStart?: ColdStartWaiter,
    options?: { readonly isQueued?: boolean },
  ): Promise<unknown>;
  /** Invokes without waiting. A failure is retried after one minute, then after two more. */
  invokeAsync(arn: string, event: unknown): void;
  /** Every failed attempt so far, oldest first. */
  readonly failures: readonly Failure[];
  /** Cancels pending retries and waits for running asynchronous invocations. */
  stop(): Promise<void>;
}

/** @param sleep Waits between retries, and rejects when its signal aborts. */
export function createLocalFunctions(
  sleep: typeof unrefSleep = unrefSleep,
  outages = new Outages(),
): Functions {
  const definitions = new Map<string, FunctionDefinition>();
  const instancesByArn = new Map<string, Instances>();
  const maxRetriesByArn = new Map<string, number>();
  const failures: Failure[] = [];
  const running = new Set<Promise<unknown>>();
  const stopping = new AbortController();

  const getDefinition = (arn: string): FunctionDefinition => {
    const definition = definitions.get(arn);
    if (!definition) throw new Error(`no function ${arn}`);
    return definition;
  };

  const getInstances = (arn: string): Instances => {
    const unqualified = arn.split(":", 7).join(":");
    const instances = instancesByArn.get(unqualified) ?? { idle: [], queued: 0, waiting: [] };
    instancesByArn.set(unqualified, instances);
    return instances;
  };

  const isAtLimit = (arn: string): boolean =>
    getInstances(arn).queued >= (definitions.get(arn)?.maxInstances ?? Number.POSITIVE_INFINITY);

  const assertNoDrill = (arn: string): void => {
    const region = getRegion(arn);
    if (outages.isDown(region, "lambda"))
      throw new Error(`A drill has stopped the functions in ${region}. Restore the region first.`);
  };

  const takeHandler = async (
    definition: FunctionDefinition,
    waitForStart: ColdStartWaiter,
  ): Promise<Handler> => {
    const { idle } = getInstances(definition.arn);
    while (idle.at(-1)?.hasExited?.()) idle.pop();
    return idle.pop() ?? waitForStart(definition.create());
  };

  const runHandler = (definition: FunctionDefinition, event: unknown, handler: Handler) =>
    invokeWithTimeout(definition, async (context) => {
      try {
        return await handler(event, context);
      } finally {
        getInstances(definition.arn).idle.push(handler);
      }
    });

  const runQueued = async (
    definition: FunctionDefinition,
    event: unknown,
    waitForStart: ColdStartWaiter,
  ): Promise<unknown> => {
    const { arn } = definition;
    const instances = getInstances(arn);
    const waitForTurn = async (): Promise<Handler> => {
      await new Promise<void>((resolve) => instances.waiting.push(resolve));
      assertNoDrill(arn);
      return takeHandler(definition, justWait);
    };
    const mustWait = isAtLimit(arn);
    instances.queued += 1;
    if (isAtLimit(arn)) definition.onLimit?.();
    try {
      const taking = mustWait ? waitForStart(waitForTurn()) : takeHandler(definition, waitForStart);
      return await runHandler(definition, event, await taking);
    } finally {
      instances.queued -= 1;
      instances.waiting.shift()?.();
    }
  };

  const invoke: Functions["invoke"] = async (arn, event, waitForStart = justWait, options = {}) => {
    const definition = getDefinition(arn);
    assertNoDrill(arn);
    try {
      return cloneAsJson(
        options.isQueued
          ? await runQueued(definition, event, waitForStart)
          : await runHandler(definition, event, await takeHandler(definition, waitForStart)),
      );
    } catch (error) {
      if (!outages.isDown(getRegion(arn), "lambda"))
        failures.push({ function: definition.name, error });
      throw error;
    }
  };

  const invokeAndRetry = async (arn: string, event: unknown): Promise<void> => {
    for (let attempt = 0; attempt <= (maxRetriesByArn.get(arn) ?? 2); attempt += 1) {
      if (attempt > 0) await sleep(attempt * 60_000, stopping.signal);
      const failed = await invoke(arn, cloneAsJson(event), justWait, { isQueued: true }).then(
        () => false,
        () => true,
      );
      if (!failed) return;
    }
  };

  return {
    add: (definition) => void definitions.set(definition.arn, definition),
    setMaxRetries: (arn, attempts) => void maxRetriesByArn.set(arn, attempts),
    has: (arn) => definitions.has(arn),
    getTimeoutSeconds: (arn) => getDefinition(arn).timeoutSeconds,
    isAtLimit,
    warmUp: async (arn) => void getInstances(arn).idle.push(await getDefinition(arn).create()),
    invoke,
    invokeAsync(arn, event) {
      // Rejects only when stopping ends the wait for a retry.
      const invocation = invokeAndRetry(arn, event)
        .catch(() => {})
        .finally(() => running.delete(invocation));
      running.add(invocation);
    },
    failures,
    async stop() {
      stopping.abort();
      while (running.size > 0) await Promise.all(running);
    },
  };
}

function getRegion(arn: string): string {
  return arn.split(":")[3] ?? "";
}

/** Copies a payload as Lambda's serialisation would, dropping values that JSON cannot hold. */
function cloneAsJson(value: unknown): unknown {
  return value === undefined ? null : JSON.parse(JSON.stringify(value));
}
