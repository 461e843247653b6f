import middy from "@middy/core";
import type { SQSEvent } from "aws-lambda";
import {
  type Client,
  connect,
  type SpanMqMessage,
  workerMiddleware,
} from "../../../client/index.ts";
import type { Environment, Handler } from "../../../local/lambda/functions.ts";
import type { HandlerModule } from "../../../local/resources/resource-type.ts";
import type { Ledger } from "../ledger.ts";
import { handlePlainMessage } from "../plain-sdk.ts";
import type { Broker, Plan } from "../plan.ts";

/** Returns the modules of the application's functions, by name. */
export function createLambdaConsumers(plan: Plan, ledger: Ledger): Record<string, HandlerModule> {
  function createWithMiddleware(env: Environment): Handler {
    const options = { env, onProblem: () => {} };
    let connection: Promise<Client> | undefined;

    async function handle(message: SpanMqMessage): Promise<void> {
      const label = ledger.handle(message.text);
      if (!message.replyTo) return;
      connection ??= connect(options);
      await (await connection).reply(message, label);
    }

    return middy()
      .use(workerMiddleware(options))
      .handler((event) =>
        plan.throwsInBatch
          ? event.consumeBatch((messages) => ledger.handleAll(messages, handle))
          : event.consume(handle),
      ) as unknown as Handler;
  }

  function createPlain(env: Environment): Handler {
    const broker = env.SPANMQ_BROKER as Broker;
    return async (event) => {
      const batchItemFailures: { itemIdentifier: string }[] = [];
      for (const { messageId, body, messageAttributes } of (event as SQSEvent).Records) {
        const header = messageAttributes.SpanMQ?.stringValue;
        await handlePlainMessage(ledger, broker, body, header).catch(() =>
          batchItemFailures.push({ itemIdentifier: messageId }),
        );
      }
      return { batchItemFailures };
    };
  }

  const module = { create: plan.isPlain ? createPlain : createWithMiddleware };
  return { "consumer-us": module, "consumer-eu": module };
}
