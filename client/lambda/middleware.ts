import type { SQSBatchResponse } from "aws-lambda";
import { isDefinition } from "../../core/destination/definition.ts";
import { connectionId } from "../../core/ids.ts";
import type { BrokerOptions } from "../api/options.ts";
import { checkInteger } from "../api/validation.ts";
import { createSharedController } from "../async/waiting.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { withDefaultBroker } from "../broker/default-broker.ts";
import { openContext } from "../broker/open-context.ts";
import { type Definition, withSchema } from "../definition/define.ts";
import { invalidArgument, requireOptions, SpanMqError } from "../errors/errors.ts";
import { runHandler } from "../handling/closing.ts";
import { ArrayResultCheck } from "../handling/returned-array.ts";
import type { BatchHandler } from "../message/handler.ts";
import type { SpanMqMessage } from "../message/received.ts";
import {
  checkSchema,
  type MessageFor,
  type StandardSchema,
  type WorkerMessageFor,
} from "../message/schema.ts";
import type { WorkerMessage } from "../message/signal.ts";
import { type OnceOptions, once } from "../once/once.ts";
import { isDynamoStore, memoryStore } from "../once/stores.ts";
import { createBypassChecker } from "../warnings/broker-properties.ts";
import { guardProblemListener, printProblem } from "../warnings/listener.ts";
import type { Batch } from "./batch.ts";
import { consumeEach, consumeTogether } from "./consume.ts";
import { type DeadlineOptions, finishInTime, getRemainingMs, timeoutError } from "./deadline.ts";
import type { SpanMqEvent, WorkerEvent } from "./event.ts";
import { sendReceiptsOnReturn } from "./receipts.ts";
import { createSourceQueues, readEventRecords } from "./records.ts";
import { createSourceCheck } from "./source-check.ts";
import { findTestBroker } from "./test-broker.ts";

/** Configures either middleware. A function that `addConsumer` connects needs none of these. */
export interface SpanMqMiddlewareOptions<Schema = StandardSchema | undefined>
  extends BrokerOptions,
    DeadlineOptions {
  /** Validates each JSON body and gives the handler `data`. An invalid message is dead-lettered. */
  readonly schema?: Schema;
  /** Skips messages that were already handled. @default every delivery runs the handler */
  readonly once?: OnceOptions;
  /** Receives the error of each failed message. @default a warning in the function's log */
  readonly onProblem?: (problem: Error) => void;
}

/** The part of middy's request that is used here, so that the package does not depend on middy. */
interface MiddyRequest<Event> {
  event: Event;
  readonly context?: object;
  response: unknown;
  readonly error: Error | null | undefined;
}

/** The hooks that middy calls. Applications do not call them. */
interface MiddyHooks<Event> {
  /** Adds `consume` to the event. The first call reads the broker's configuration. */
  before(request: MiddyRequest<Event>): Promise<void>;
  /** Responds with the messages that were not handled. */
  after(request: MiddyRequest<Event>): Promise<void>;
  /** Aborts the running handlers. The invocation fails, so the whole batch is redelivered. */
  onError(request: MiddyRequest<Event>): Promise<void>;
}

/** What `spanmqMiddleware` returns. Superseded by `WorkerMiddleware`. */
export interface SpanMqMiddleware<Message extends SpanMqMessage = SpanMqMessage>
  extends MiddyHooks<SpanMqEvent<Message>> {}

/** What `workerMiddleware` returns. Pass it to middy's `use`. */
export interface WorkerMiddleware<Message extends SpanMqMessage = WorkerMessage>
  extends MiddyHooks<WorkerEvent<Message>> {}

interface Invocation extends Batch {
  readonly getRemainingMs: () => number;
  /** Set once the function has called `consume` or `consumeBatch`. */
  running?: Promise<void>;
}

const maxReportedIds = 100;

/**
 * Superseded by `workerMiddleware`, which behaves the same. This function's types lack
 * `event.consumeBatch` and `signal`, because middy demands the event's type from callers too.
 */
export function spanmqMiddleware<Schema extends StandardSchema | undefined = undefined>(
  options?: Partial<SpanMqMiddlewareOptions<Schema>>,
): SpanMqMiddleware<MessageFor<Schema>>;
/** Creates the middleware for the broker that the options name. */
export function spanmqMiddleware<Schema extends StandardSchema | undefined = undefined>(
  options: SpanMqMiddlewareOptions<Schema>,
): SpanMqMiddleware<MessageFor<Schema>>;
export function spanmqMiddleware<Schema extends StandardSchema | undefined = undefined>(
  options: Partial<SpanMqMiddlewareOptions<Schema>> = {},
): SpanMqMiddleware<MessageFor<Schema>> {
  return workerMiddleware(options) as SpanMqMiddleware<MessageFor<Schema>>;
}

/**
 * Creates the middleware for a defined queue or topic. Its schema validates every message that the
 * function receives.
 *
 * @example
 * import { z } from "zod";
 *
 * const orders = defineQueue("orders.new", z.object({ total: z.number() }));
 * export const handler = middy()
 *   .use(workerMiddleware(orders))
 *   .handler((event) => event.consume(({ data }) => bill(data.total)));
 */
export function workerMiddleware<Schema extends StandardSchema>(
  destination: Definition<Schema>,
  options?: Partial<SpanMqMiddlewareOptions<undefined>>,
): WorkerMiddleware<WorkerMessageFor<Schema>>;
/**
 * Creates a middy middleware for SQS and SNS events. It adds `consume` and `consumeBatch` to the
 * event, and responds with the messages that were not handled. An SQS event source must set
 * `reportBatchItemFailures`, or Lambda deletes those too. `addConsumer` sets that, the permissions,
 * and the environment variables from which `network` and `broker` default.
 *
 * @throws SpanMqError `INVALID_ARGUMENT` for an invalid option.
 * @example
 * export const handler = middy()
 *   .use(workerMiddleware())
 *   .handler((event) => event.consume((message) => bill(message.json())));
 */
export function workerMiddleware<Schema extends StandardSchema | undefined = undefined>(
  options?: Partial<SpanMqMiddlewareOptions<Schema>>,
): WorkerMiddleware<WorkerMessageFor<Schema>>;
export function workerMiddleware(
  first: Definition | Partial<SpanMqMiddlewareOptions> = {},
  second?: Partial<SpanMqMiddlewareOptions>,
): WorkerMiddleware {
  const options: Partial<SpanMqMiddlewareOptions> = isDefinition(first)
    ? { ...first, ...withSchema(first, second) }
    : first;
  requireOptions("workerMiddleware", options);
  // Reports invalid options when the function starts, rather than on each message.
  if (options.once) once(() => {}, options.once);
  checkSchema(options.schema);
  checkInteger("timeoutMarginMs", options.timeoutMarginMs, 0);
  const loadSetup = createSetupLoader(options);
  const checkSource = createSourceCheck();
  const invocations = new WeakMap<object, Invocation>();
  return {
    async before(request) {
      const pending = new Set(readEventRecords(request.event));
      const setup = await loadSetup(request.event);
      for (const record of pending) checkSource(setup.context, record);
      const invocation: Invocation = {
        ...setup,
        queues: createSourceQueues(setup.context.sqs),
        pending,
        handled: new Map(),
        closed: createSharedController(),
        getRemainingMs: () => getRemainingMs(request.context),
      };
      invocations.set(request, invocation);
      request.event = {
        ...request.event,
        consume: (handler) => start(invocation, consumeEach, handler, options),
        consumeBatch: (handler) =>
          start(invocation, consumeTogether, handler as BatchHandler, options),
      };
    },

    async after(request) {
      const invocation = invocations.get(request);
      if (!invocation?.running)
        throw invalidArgument("no message was handled: call event.consume(handler)");
      await invocation.running;
      if (hasFailedSnsRecord(invocation))
        throw new SpanMqError("the SNS message was not handled", { code: "HANDLER_FAILED" });
      const response = toBatchResponse(invocation);
      request.response = sendReceiptsOnReturn(response, invocation, invocation.getRemainingMs);
    },

    // No error acknowledges the finished messages, not even middy's timeout, because the code after
    // `consume` may not have committed their work.
    async onError(request) {
      const invocation = invocations.get(request);
      if (!invocation) return;
      invocation.closed.abort(request.error);
      reportRecordedIds(invocation, request.error);
    },
  };
}

function start<H>(
  invocation: Invocation,
  consume: (batch: Batch, handler: H, schema: StandardSchema | undefined) => Promise<void>,
  handler: H,
  { schema, timeoutMarginMs }: Partial<SpanMqMiddlewareOptions>,
): Promise<void> {
  if (typeof handler !== "function" || invocation.running !== undefined)
    throw invalidArgument("call event.consume once, or event.consumeBatch once, with a function");
  invocation.running = runUntilDeadline(
    invocation,
    () => consume(invocation, handler, schema),
    timeoutMarginMs,
  );
  return invocation.running;
}

/**
 * Middy's own timer leaves only 5 ms for the response. This resolves at the deadline instead of
 * rejecting, so that the code after `consume` can commit what is about to be acknowledged.
 */
async function runUntilDeadline(
  invocation: Invocation,
  consume: () => Promise<void>,
  marginMs: number | undefined,
): Promise<void> {
  const work = runHandler(consume, new AbortController().signal, invocation.context.awsOptions);
  if (!(await finishInTime(work, invocation.getRemainingMs(), marginMs))) timeOut(invocation);
}

function timeOut({ context, pending, closed }: Batch): void {
  if (closed.signal.aborted) return;
  const error = timeoutError(pending.size);
  closed.abort(error);
  context.onProblem(error);
}

/** Forgetting the ids instead would repeat what the handlers did, such as payments. */
function reportRecordedIds({ context, handled, hasRecordedIds }: Batch, cause: unknown): void {
  if (!hasRecordedIds || handled.size === 0) return;
  const ids = [...handled.values()].slice(0, maxReportedIds).map(({ id }) => id);
  const text =
    `the function failed after once had recorded ${handled.size} messages, so their redelivery ` +
    "skips them, and work for them outside the handler is lost: do that work inside the handler " +
    `of event.consumeBatch. The messages include ${ids.join(", ")}`;
  context.onProblem(new SpanMqError(text, { code: "BATCH_UNSAFE", cause }));
}

/** SNS events have no partial response. Lambda retries one only if the invocation fails. */
function hasFailedSnsRecord({ pending }: Batch): boolean {
  return [...pending].some(({ receipt }) => receipt === undefined);
}

function toBatchResponse({ pending }: Batch): SQSBatchResponse {
  const ids = new Set([...pending].map(({ transport }) => transport.id));
  return { batchItemFailures: [...ids].map((itemIdentifier) => ({ itemIdentifier })) };
}

/**
 * Connects once, and then follows deployments. After a failure, the next call tries again. A test
 * event brings its own broker, and memory replaces the table of `once`.
 */
function createSetupLoader(
  options: Partial<SpanMqMiddlewareOptions>,
): (
  event: object,
) => Promise<Pick<Batch, "context" | "onceOptions" | "checkBypass" | "arrayCheck">> {
  const onProblem = guardProblemListener(options.onProblem ?? printProblem);
  const testOnceOptions =
    options.once && isDynamoStore(options.once.store)
      ? { ...options.once, store: memoryStore() }
      : options.once;
  const checks = {
    checkBypass: createBypassChecker(onProblem),
    arrayCheck: new ArrayResultCheck(onProblem),
  };
  let context: ConnectionContext | undefined;
  return async (event) => {
    const testBroker = findTestBroker(event);
    if (testBroker)
      return {
        context: testBroker.openContext(onProblem),
        onceOptions: testOnceOptions,
        ...checks,
      };
    if (!context) {
      const awsOptions = withDefaultBroker(options);
      context = {
        ...(await openContext(awsOptions, connectionId("lambda"), onProblem)),
        awsOptions,
      };
    }
    await context.watch.refresh();
    return { context, onceOptions: options.once, ...checks };
  };
}
