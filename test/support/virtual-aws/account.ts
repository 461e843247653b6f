import { setImmediate } from "node:timers/promises";
import { SQSClient } from "@aws-sdk/client-sqs";
import { ParameterNotFound } from "@aws-sdk/client-ssm";
import { onTestFinished, vi } from "vitest";
import type { AmqpHost } from "../../../functions/bridge/amqp-ends.ts";
import { createLazy } from "../../../functions/shared/lazy.ts";
import { createOnFirstUse } from "../../../functions/shared/start-up.ts";
import { clientsFor, type Endpoints, environmentFor } from "../../../local/endpoints.ts";
import { getFailedMessageIds } from "../../../local/lambda/batch-response.ts";
import type { DeclaredSource } from "../../../local/lambda/event-source.ts";
import type { FunctionDefinition, Handler } from "../../../local/lambda/functions.ts";
import type { Schedule } from "../../../local/lambda/schedule.ts";
import { toSqsEvent } from "../../../local/lambda/sqs-event.ts";
import { loadHandler } from "../../../local/load-handler.ts";
import { createResources } from "../../../local/template/create-resources.ts";
import type { Stack } from "../../../local/template/template.ts";
import type { SdkCall } from "../iam/requests.ts";
import { createMemoryCloud } from "../memory/cloud.ts";
import type { DepthLag } from "../memory/depth-lag.ts";
import { createBucketOperations } from "./buckets.ts";
import { createMessagingOperations } from "./messaging.ts";
import { createTableOperations, type Input } from "./tables.ts";

/** An SDK call, or one that AWS makes: `PollQueue`, `RunFunction` and `RunSchedule` of Lambda. */
export interface Call extends SdkCall {
  /** The calling function's name. Absent for the test, for `status` and for AWS itself. */
  readonly caller: string | undefined;
}

/** Returns an error to throw, "hangs", a response to give instead, or undefined to go ahead. */
export type Interference = (call: Call) => Error | "hangs" | object | undefined;

const unused = "http://127.0.0.1:0";
const endpoints: Endpoints = {
  sqs: unused,
  sns: unused,
  dynamodb: unused,
  ssm: unused,
  lambda: unused,
};
const minuteMs = 60_000;

/**
 * Deploys synthesised stacks on the simulator's queues and topics, for the length of one test.
 *
 * The simulator runs the core on in-memory ports. This runs the Lambda entry files with their SDK
 * clients, logs and metrics, and answers each SDK call in memory. `Date` is the virtual clock.
 */
export async function deployVirtually(
  stacks: readonly Stack[],
  observe: (call: Call) => void,
  amqpHost?: AmqpHost,
  depthLag?: DepthLag,
) {
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"], now: Date.UTC(2026, 0, 1) });
  vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
  onTestFinished(() => {
    vi.useRealTimers();
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
  });
  const cloud = createMemoryCloud(() => Date.now(), depthLag);
  const { sqs, sns, receive } = createMessagingOperations(cloud);
  const parameters = new Map<string, string>();
  const definitions = new Map<string, FunctionDefinition>();
  const instances = new Map<string, Handler>();
  const sources: (Omit<DeclaredSource, "enabled"> & { enabled: boolean })[] = [];
  const schedules: Schedule[] = [];
  const asyncEvents: { arn: string; event: unknown }[] = [];
  /** The metrics that functions have written to their logs, in CloudWatch's embedded format. */
  const metrics: Input[] = [];
  let interfere: Interference = () => undefined;
  let nextTick = Date.now() + minuteMs;
  /** The time that the running invocation has left. Only a call that hangs uses it up. */
  let remainingMs = 0;
  let isPolling = false;

  const operations: Record<string, Record<string, (input: Input, region: string) => unknown>> = {
    sqs,
    sns,
    dynamodb: createTableOperations(),
    s3: createBucketOperations(),
    ssm: {
      PutParameter: ({ Name, Value }) => void parameters.set(Name, Value),
      GetParameter({ Name }) {
        if (!parameters.has(Name)) throw new ParameterNotFound({ message: Name, $metadata: {} });
        return { Parameter: { Value: parameters.get(Name) } };
      },
    },
    sts: {
      AssumeRole: () => ({
        Credentials: {
          AccessKeyId: "key",
          SecretAccessKey: "secret",
          SessionToken: "assumed role",
          Expiration: new Date(Date.now() + 60 * minuteMs),
        },
      }),
    },
    lambda: {
      Invoke({ FunctionName, Payload, InvocationType }) {
        const arn = [...definitions.keys()].find((each) => each.endsWith(`:${FunctionName}`));
        const invocation = { arn: arn as string, event: JSON.parse(Payload) };
        if (InvocationType === "Event") return void asyncEvents.push(invocation);
        return invoke(invocation.arn, invocation.event).then(toInvokeResponse, ({ message }) => ({
          ...toInvokeResponse({ errorMessage: message }),
          FunctionError: "Unhandled",
        }));
      },
      ListEventSourceMappings: ({ EventSourceArn }) => ({
        EventSourceMappings: sources
          .map(({ queueArn, functionArn, enabled }, index) => ({
            UUID: String(index),
            EventSourceArn: queueArn,
            FunctionArn: functionArn,
            State: enabled ? "Enabled" : "Disabled",
          }))
          .filter((mapping) => !EventSourceArn || mapping.EventSourceArn === EventSourceArn),
      }),
      UpdateEventSourceMapping: ({ UUID, Enabled }) =>
        void Object.assign(sources[UUID] ?? {}, { enabled: Enabled }),
    },
  };

  async function answer(call: Call, limitMs: number): Promise<unknown> {
    if (call.caller && remainingMs <= 0) throw new Error("the invocation has timed out");
    observe(call);
    const result = interfere(call);
    if (result instanceof Error) throw result;
    if (result === "hangs") {
      // Calls that hang at the same time share their wait.
      const after = remainingMs - limitMs;
      await setImmediate();
      remainingMs = Math.min(remainingMs, after);
      throw Object.assign(new Error("the request has timed out"), { name: "TimeoutError" });
    }
    // A bridge that polls would otherwise spin on an empty queue.
    if (isPolling && call.operation === "ReceiveMessage")
      await new Promise((resolve) => setTimeout(resolve, 1_000));
    const operation = operations[call.service]?.[call.operation];
    if (!operation) throw new Error(`add ${call.operation} to test/support/virtual-aws`);
    return result ?? operation(call.input, call.region) ?? {};
  }
  answerSdkCalls(answer);
  vi.spyOn(process.stdout, "write").mockImplementation((line) => {
    if (String(line).startsWith('{"_aws"')) metrics.push(JSON.parse(String(line)));
    return true;
  });

  const interfereWithLambda = (operation: string, input: object) =>
    interfere({ service: "lambda", operation, region: "", input, caller: undefined });

  async function invoke(arn: string, event: unknown): Promise<unknown> {
    const { name, create, timeoutSeconds } = definitions.get(arn) as FunctionDefinition;
    if (interfereWithLambda("RunFunction", { name })) throw new Error(`${name} did not run`);
    const handler = instances.get(arn) ?? startInstance(name, create);
    instances.set(arn, handler);
    remainingMs = 1_000 * timeoutSeconds;
    isPolling = "poll" in (event as object);
    const running = handler(event, { getRemainingTimeInMillis: () => remainingMs } as never);
    const result = await (isPolling ? runTimersUntil(running) : running);
    if (remainingMs <= 0) throw new Error(`${name} has timed out`);
    return result;
  }

  /** Does what the entry files do with `process.env`. */
  function startInstance(name: string, create: () => Promise<Handler>): Handler {
    const getHandler = createLazy(create);
    if (!/-(dispatch|control|standby)$/.test(name))
      return async (...args) => (await getHandler())(...args);
    const delay = async (arn: string, records: readonly Input[]) => {
      for (const { receipt, seconds } of records)
        cloud.queues.changeVisibility(arn, receipt, seconds);
    };
    return createOnFirstUse(create as never, () => ({ delay })) as Handler;
  }

  async function poll({ queueArn, functionArn, batchSize, enabled }: DeclaredSource) {
    if (!enabled || !cloud.queues.depth(queueArn)?.visible) return false;
    if (interfereWithLambda("PollQueue", { queueArn })) return false;
    const messages = receive(queueArn, batchSize);
    if (messages.length === 0) return false;
    const ids = messages.map(({ MessageId }) => MessageId);
    const failed = await invoke(functionArn, toSqsEvent(messages, queueArn)).then(
      (response) => getFailedMessageIds(response, ids),
      () => new Set(ids),
    );
    for (const { MessageId, ReceiptHandle } of messages)
      if (!failed.has(MessageId)) cloud.queues.remove(queueArn, ReceiptHandle);
    return true;
  }

  async function step(): Promise<boolean> {
    const events = asyncEvents.splice(0);
    for (const { arn, event } of events) await invoke(arn, event).catch(() => {});
    const worked = [events.length > 0];
    for (const source of sources) worked.push(await poll(source));
    return worked.includes(true);
  }

  /** Advances the clock by `ms` and does all the work that falls due. */
  async function run(ms: number): Promise<void> {
    const until = Date.now() + ms;
    for (;;) {
      while (await step());
      const next = Math.min(cloud.queues.nextVisibleAt() ?? nextTick, nextTick);
      // A poll moves the clock too.
      vi.setSystemTime(Math.max(Date.now(), Math.min(next, until)));
      if (next > until) return;
      if (next < nextTick) continue;
      nextTick += minuteMs;
      for (const { functionArn: arn, input: event } of schedules)
        if (!interfereWithLambda("RunSchedule", { arn, event })) asyncEvents.push({ arn, event });
    }
  }

  for (const stack of stacks)
    await createResources(stack, {
      stackName: stack.name,
      region: stack.region,
      clients: clientsFor(endpoints, stack.region),
      environment: environmentFor(endpoints, stack.region),
      functions: {
        add: (definition: FunctionDefinition) => definitions.set(definition.arn, definition),
        setMaxRetries: () => {},
        invoke,
      } as never,
      async load(entry) {
        const { create } = await loadHandler(entry);
        return {
          create: (env) =>
            (create as (...args: unknown[]) => Promise<Handler>)(
              {
                ...env,
                AWS_ENDPOINT_URL_STS: unused,
                AWS_ENDPOINT_URL_S3: unused,
                AWS_SESSION_TOKEN: env.AWS_LAMBDA_FUNCTION_NAME,
              },
              amqpHost,
            ),
        };
      },
      providers: new Map(),
      sources,
      schedules,
    });

  return {
    cloud,
    metrics,
    run,
    /** The variables with which the admin API reaches this account. */
    environmentFor: (region: string) => environmentFor(endpoints, region),
    interfere(next: Interference = () => undefined): void {
      interfere = next;
    },
    /** Ends all function instances, so that the next invocations start cold. */
    restartFunctions: () => instances.clear(),
  };
}

/** Fires the next timer whenever the event loop, and so any loopback socket, has had time to settle. */
async function runTimersUntil<T>(work: Promise<T>): Promise<T> {
  let isSettled = false;
  const settle = () => {
    isSettled = true;
  };
  work.then(settle, settle);
  for (let turn = 1; !isSettled; turn += 1) {
    await setImmediate();
    if (turn % 20 === 0 && !isSettled) vi.advanceTimersToNextTimer();
  }
  return work;
}

function toInvokeResponse(result: unknown) {
  return { Payload: { transformToString: () => JSON.stringify(result) } };
}

/** Answers below SpanMQ's own middleware, and above the SDK's retries and serialisation. */
function answerSdkCalls(answer: (call: Call, limitMs: number) => Promise<unknown>): void {
  const base = Object.getPrototypeOf(SQSClient.prototype);
  const { send } = base;
  const stubbed = new WeakSet<SQSClient>();
  base.send = function (this: SQSClient, ...args: unknown[]) {
    if (!stubbed.has(this)) stubClient(this, answer);
    stubbed.add(this);
    return send.apply(this, args);
  };
  onTestFinished(() => {
    base.send = send;
  });
}

function stubClient(
  { config, middlewareStack }: SQSClient,
  answer: (call: Call, limitMs: number) => Promise<unknown>,
): void {
  const service = config.serviceId.toLowerCase();
  const getSession = createLazy(async () => {
    const { requestTimeout } = await (config.requestHandler as Input).configProvider;
    return {
      region: await config.region(),
      limitMs: requestTimeout * (await config.maxAttempts()),
    };
  });
  middlewareStack.add(
    (_, { commandName = "" }) =>
      async ({ input }) => {
        const { limitMs, ...session } = await getSession();
        const { sessionToken: caller } = await config.credentials();
        const call = {
          ...session,
          caller,
          service,
          operation: commandName.replace(/Command$/, ""),
          input,
        };
        return { output: (await answer(call, limitMs)) as never, response: {} };
      },
    { step: "initialize", priority: "low", name: "virtualAws" },
  );
}
