import type { Context, SQSEvent } from "aws-lambda";
import { createSqsClients } from "../../aws/shared/clients.ts";
import { createRedeliveryScheduler } from "../../aws/sqs/visibility.ts";
import { getBackOffSeconds } from "../../core/delivery/back-off.ts";
import type { RedeliveryScheduler } from "../../core/ports/queues.ts";
import { readEnvironment } from "../environment/broker.ts";
import { createLazy } from "./lazy.ts";

type Handler<Result> = (event: never, context: Context) => Promise<Result>;

/**
 * Creates a broker's handler on its first invocation. That fails during the first deployment,
 * until the signing key exists. A peer can already send by then, so its batch is retried soon.
 */
export function createOnFirstUse<Result>(
  create: () => Promise<Handler<Result>>,
  createRedelivery: () => RedeliveryScheduler = createSqsRedelivery,
): Handler<Result> {
  const getHandler = createLazy(create);
  return async (event, context) => {
    const handler = await getHandler().catch(async (error: unknown) => {
      await backOffBatch(createRedelivery(), event);
      throw error;
    });
    return handler(event, context);
  };
}

/** Schedules the retry of a failed batch, which SQS would hide for six function timeouts. */
export async function backOffBatch(
  redelivery: RedeliveryScheduler,
  { Records = [] }: Partial<SQSEvent>,
): Promise<void> {
  const [first] = Records;
  if (!first) return;
  const retries = Records.map(({ receiptHandle, attributes }) => ({
    receipt: receiptHandle,
    seconds: getBackOffSeconds(Number(attributes.ApproximateReceiveCount)),
  }));
  await redelivery.delay(first.eventSourceARN, retries);
}

function createSqsRedelivery(): RedeliveryScheduler {
  const { setup, own } = readEnvironment(process.env);
  return createRedeliveryScheduler(createSqsClients(setup)(own.location.region));
}
