import type { Context, SNSEvent, SQSBatchResponse, SQSEvent } from "aws-lambda";
import { connectionId } from "../../core/ids.ts";
import type { Handler, MessageHandler } from "../consumer/handler.ts";
import type { SpanMqMessage } from "../consumer/message.ts";
import {
  applySchema,
  checkSchema,
  type MessageFor,
  type StandardSchema,
} from "../consumer/schema.ts";
import { type OnceOptions, once } from "../once/once.ts";
import { isDynamoStore, memoryStore } from "../once/stores.ts";
import { openContext } from "../open-context.ts";
import { createBypassChecker } from "../shared/broker-properties.ts";
import type { ConnectionContext } from "../shared/context.ts";
import { withDefaultBroker } from "../shared/default-broker.ts";
import {
  guardProblemListener,
  invalidArgument,
  printProblem,
  requireOptions,
  SpanMqError,
} from "../shared/errors.ts";
import type { BrokerOptions } from "../shared/options.ts";
import { traceHandler } from "../tracing/spans.ts";
import { type Batch, processBatch } from "./batch.ts";
import { sendReceiptsOnReturn } from "./receipts.ts";
import { readEventRecords } from "./records.ts";
import { createSourceCheck } from "./source-check.ts";
import { findTestBroker } from "./test-broker.ts";

export interface SpanMqMiddlewareOptions<Schema = StandardSchema | undefined>
  extends BrokerOptions {
  /** Validates each JSON body and gives the handler `data`. An invalid message is dead-lettered. */
  readonly schema?: Schema;
  /** Skips messages that were already handled. @default every delivery runs the handler */
  readonly once?: OnceOptions;
  /** Receives the error of each failed message. @default a warning in the function's log */
  readonly onProblem?: (problem: Error) => void;
}

/** The event that a function receives behind `spanmqMiddleware`. */
export type SpanMqEvent<Message extends SpanMqMessage = SpanMqMessage> = (SQSEvent | SNSEvent) & {
  /** Runs `handler` for each decoded message. A message whose handler throws is redelivered. */
  consume(handler: Handler<Message>): Promise<void>;
};

/** The part of middy's request that is used here, so that the package does not depend on middy. */
interface MiddyRequest<Message extends SpanMqMessage> {
  event: SpanMqEvent<Message>;
  readonly context?: object;
  response: unknown;
  readonly error: Error | null | undefined;
}

export interface SpanMqMiddleware<Message extends SpanMqMessage = SpanMqMessage> {
  before(request: MiddyRequest<Message>): Promise<void>;
  after(request: MiddyRequest<Message>): Promise<void>;
  onError(request: MiddyRequest<Message>): Promise<void>;
}

interface Invocation extends Batch {
  /** Set once the function has called `consume`. */
  running?: Promise<void>;
  isFinished?: true;
}

/**
 * Creates a middy middleware for SQS and SNS events. It adds `consume` to the event, and responds
 * with the messages that were not handled. An SQS event source must set `reportBatchItemFailures`,
 * or Lambda deletes those too. `addConsumer` sets that, the permissions, and the environment
 * variables from which `network` and `broker` default.
 *
 * @example
 * export const handler = middy()
 *   .use(spanmqMiddleware())
 *   .handler((event) => event.consume((message) => bill(message.json())));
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
  requireOptions("spanmqMiddleware", options);
  // Reports invalid options when the function starts, rather than on each message.
  if (options.once) once(() => {}, options.once);
  checkSchema(options.schema);
  const loadSetup = createSetupLoader(options);
  const checkSource = createSourceCheck();
  const invocations = new WeakMap<object, Invocation>();
  return {
    async before(request) {
      const pending = new Set(readEventRecords(request.event));
      const setup = await loadSetup(request.event);
      for (const record of pending) checkSource(setup.context, record);
      const invocation = { ...setup, pending, handled: new Map(), isClosed: false };
      invocations.set(request, invocation);
      request.event = {
        ...request.event,
        consume: (handler) => consume(invocation, applySchema(handler, options.schema)),
      };
    },

    async after(request) {
      const invocation = invocations.get(request);
      if (!invocation?.running)
        throw invalidArgument("no message was handled: call event.consume(handler)");
      await invocation.running;
      if (hasFailedSnsRecord(invocation))
        throw new SpanMqError("the SNS message was not handled", { code: "HANDLER_FAILED" });
      respond(request, invocation);
    },

    // Only a timeout keeps the finished messages. After any other error, such as a failed commit of
    // the whole batch, the invocation fails and all its messages are redelivered.
    async onError(request) {
      const invocation = invocations.get(request);
      if (!invocation) return;
      invocation.isClosed = true;
      const wasInterrupted = request.error?.name === "TimeoutError" && !invocation.isFinished;
      if (!wasInterrupted || hasFailedSnsRecord(invocation)) return;
      const text = `the function timed out: ${invocation.pending.size} messages will be redelivered`;
      invocation.context.onProblem(new SpanMqError(text, { code: "TIMEOUT" }));
      respond(request, invocation);
    },
  };
}

function respond(request: Omit<MiddyRequest<never>, "event">, batch: Batch): void {
  const lambda = request.context as Partial<Context> | undefined;
  const getRemainingMs = () => lambda?.getRemainingTimeInMillis?.() ?? Number.POSITIVE_INFINITY;
  request.response = sendReceiptsOnReturn(toBatchResponse(batch), batch, getRemainingMs);
}

function consume(invocation: Invocation, handler: MessageHandler): Promise<void> {
  if (typeof handler !== "function" || invocation.running !== undefined)
    throw invalidArgument("call event.consume once, with a function that handles one message");
  const traced = traceHandler(invocation.context.config.broker, handler, "invocation");
  invocation.running = processBatch(invocation, traced).then(() => {
    invocation.isFinished = true;
  });
  return invocation.running;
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
 * Reads the broker's configuration and keys once. After a failure, the next call tries again. A test
 * event brings its own broker, and memory replaces the table of `once`.
 */
function createSetupLoader(
  options: Partial<SpanMqMiddlewareOptions>,
): (event: object) => Promise<Pick<Batch, "context" | "onceOptions" | "checkBypass">> {
  const onProblem = guardProblemListener(options.onProblem ?? printProblem);
  const testOnceOptions =
    options.once && isDynamoStore(options.once.store)
      ? { ...options.once, store: memoryStore() }
      : options.once;
  const checkBypass = createBypassChecker(onProblem);
  let context: ConnectionContext | undefined;
  return async (event) => {
    const testBroker = findTestBroker(event);
    if (testBroker)
      return {
        context: testBroker.openContext(onProblem),
        onceOptions: testOnceOptions,
        checkBypass,
      };
    if (!context) {
      const awsOptions = withDefaultBroker(options);
      context = {
        ...(await openContext(awsOptions, connectionId("lambda"), onProblem)),
        awsOptions,
      };
    }
    return { context, onceOptions: options.once, checkBypass };
  };
}
