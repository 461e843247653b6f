import middy from "@middy/core";
import type { SQSEvent } from "aws-lambda";
import { withDefaultBroker } from "../../../client/broker/default-broker.ts";
import {
  createBatchHandler,
  createHandler,
  type Message,
  type OnceStore,
  onceInLambda,
  type SpanMqMiddlewareOptions,
  transactional,
  type WorkerEvent,
  workerMiddleware,
} from "../../../client/index.ts";

export interface FormSetup {
  /** Handles a body, with the resources of one instance. */
  work(body: string): Promise<unknown>;
  readonly options: Partial<SpanMqMiddlewareOptions<undefined>>;
  /** Outlasts the instance, as a table does. */
  readonly store: OnceStore;
  hide(receiptHandle: string, seconds: number): void;
}

export interface Form {
  /** SQS's limit of six receives applies. */
  readonly sqsCounts?: true;
  /** The function has its own event source, so the broker does not know it. */
  readonly isUndeclared?: true;
  readonly batchSize?: number;
  build(setup: FormSetup): (event: never, context: never) => Promise<unknown>;
}

function each({ work }: FormSetup) {
  return ({ text }: Message) => work(text);
}

function together(setup: FormSetup) {
  return (messages: Message[]) => Promise.allSettled(messages.map(each(setup)));
}

export function withMiddy({ options }: FormSetup, run: (event: WorkerEvent) => Promise<void>) {
  return middy()
    .use(workerMiddleware(options))
    .handler((event) => run(event));
}

/** A plain SQS handler, with the default policy's limit and delays. */
export const control: Form = {
  sqsCounts: true,
  build:
    ({ work, hide }) =>
    async ({ Records }: SQSEvent) => {
      const results = await Promise.allSettled(Records.map(({ body }) => work(body)));
      const failed = Records.filter((_, index) => results[index]?.status === "rejected");
      for (const { receiptHandle, attributes } of failed)
        hide(receiptHandle, Math.min(625, 5 ** (Number(attributes.ApproximateReceiveCount) - 1)));
      return { batchItemFailures: failed.map(({ messageId }) => ({ itemIdentifier: messageId })) };
    },
};

export const forms = {
  single: { build: (setup) => createHandler(each(setup), setup.options) },
  limited: { build: (setup) => createHandler(each(setup), { ...setup.options, concurrency: 1 }) },
  once: {
    build(setup) {
      const once = { store: setup.store, handlerTimeout: 30_000 };
      return createHandler(each(setup), { ...setup.options, once });
    },
  },
  transactional: {
    build: (setup) => createHandler(transactional(each(setup), { table: "once" }), setup.options),
  },
  undeclared: { isUndeclared: true, build: (setup) => createHandler(each(setup), setup.options) },
  batch: { build: (setup) => createBatchHandler(together(setup), setup.options) },
  middy: { build: (setup) => withMiddy(setup, (event) => event.consume(each(setup))) },
  middybatch: {
    build: (setup) => withMiddy(setup, (event) => event.consumeBatch(together(setup))),
  },
  lowlimit: { sqsCounts: true, build: (setup) => createHandler(each(setup), setup.options) },
  onceinlambda: {
    sqsCounts: true,
    build: ({ work, store, options }) =>
      onceInLambda(({ body }) => work(body), {
        signedBy: withDefaultBroker(options),
        store,
        handlerTimeout: 30_000,
        onProblem: () => {},
      }),
  },
} satisfies Record<string, Form>;
