import { splitComposite } from "../../core/destination/composite.ts";
import { isFifo } from "../../core/destination/fifo.ts";
import { isTemporary } from "../../core/destination/temporary.ts";
import type { BatchHandler, Handler, MessageHandler } from "../consumer/handler.ts";
import type { SpanMqMessage } from "../consumer/message.ts";
import { runBatch, unwrapVerdict, type Verdict } from "../consumer/outcome.ts";
import { applySchema } from "../consumer/schema.ts";
import { withSignal } from "../consumer/signal.ts";
import { parseDestinationOrTemporary } from "../producer/message.ts";
import { invalidArgument, SpanMqError } from "../shared/errors.ts";
import type { ConsumeOptions } from "../shared/options.ts";
import { checkConsumerArguments, checkInteger } from "../shared/validation.ts";
import type { ConsumeBatchOptions } from "./api.ts";
import { BatchCollector } from "./collector.ts";
import { WorkerControl } from "./control.ts";
import { HandlerRunner, returnToQueue } from "./runner.ts";

/** An application's consumer, in the form of a plain consumer of single messages. */
export interface PreparedWorker {
  readonly control: WorkerControl;
  readonly handler: MessageHandler;
  readonly options: ConsumeOptions<undefined>;
}

interface BatchItem {
  readonly received: SpanMqMessage;
  readonly validated: SpanMqMessage;
}

const defaultMaxBytes = 32 * 1_024 * 1_024;

export function prepareWorker(
  handler: Handler<never>,
  { schema, ...options }: ConsumeOptions,
): PreparedWorker {
  checkConsumerArguments(handler, options);
  const handle = applySchema(handler, schema);
  const runner = new HandlerRunner(options.handlerTimeout);
  return {
    control: new WorkerControl(runner, options),
    handler: (message) => runner.run([message], (run) => handle(withSignal(message, run))),
    options,
  };
}

export function prepareBatchWorker(
  queue: string,
  handler: BatchHandler<never>,
  given: ConsumeBatchOptions,
): PreparedWorker {
  const {
    schema,
    maxMessages = 100,
    maxWaitMs = 1_000,
    maxBytes = defaultMaxBytes,
    concurrency = 1,
    ...options
  } = given;
  checkConsumerArguments(handler, given);
  checkBatchQueue(queue);
  checkInteger("maxMessages", maxMessages, 1, 1_000);
  checkInteger("maxWaitMs", maxWaitMs, 0, 300_000);
  checkInteger("maxBytes", maxBytes, 1);
  if (maxWaitMs > (options.maxExtensionMs ?? Infinity))
    throw invalidArgument(`maxWaitMs ${maxWaitMs} must not exceed maxExtensionMs`);
  const validate = applySchema((message) => message, schema);
  const runner = new HandlerRunner(options.handlerTimeout);
  const collector = new BatchCollector({ maxMessages, maxWaitMs, maxBytes, concurrency }, runItems);

  function runItems(items: readonly BatchItem[]): Promise<Verdict[]> {
    const received = items.map((item) => item.received);
    const handle: BatchHandler<SpanMqMessage> = (messages) =>
      runner.run(received, (run) => {
        for (const message of messages) withSignal(message, run);
        return (handler as BatchHandler<SpanMqMessage>)(messages);
      });
    return runBatch(
      handle,
      items.map((item) => item.validated),
    );
  }

  async function collect(received: SpanMqMessage): Promise<unknown> {
    // An asynchronous validator can hang like a handler.
    const validated = schema ? await runner.run([received], () => validate(received)) : received;
    if (validated === returnToQueue) return returnToQueue;
    return unwrapVerdict(await collector.add({ received, validated: validated as SpanMqMessage }));
  }

  return {
    control: new WorkerControl(runner, options, collector),
    handler: collect,
    options: { ...options, concurrency: concurrency * maxMessages },
  };
}

function checkBatchQueue(queue: string): void {
  const parts = splitComposite(parseDestinationOrTemporary(queue, "queue"));
  if (!parts.some((part) => isFifo(part) || isTemporary(part))) return;
  throw new SpanMqError(
    `consumeBatch cannot read ${queue}: use consume for a FIFO or temporary queue`,
    { code: "INVALID_DESTINATION" },
  );
}
