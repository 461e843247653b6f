import type { App } from "aws-cdk-lib";
import { importFrom, requireCdk } from "../checkout.ts";
import { keysSince08 } from "./keys.ts";

/** Adds functions that count their own failures, in the broker's stack and in another. */
export async function addStacksSince08(checkout: string, app: App): Promise<void> {
  const { Stack, aws_lambda: lambda, aws_sqs: sqs } = requireCdk(checkout);
  const infra = await importFrom(checkout, "infra/index.ts");
  const us = infra.getBrokerStack(infra.buildNetwork(app, infra.readNetwork(keysSince08)), "us");
  const stack = new Stack(app, "EighthApplication", {
    env: { region: "us-east-1", account: "111111111111" },
  });
  const props = {
    runtime: lambda.Runtime.NODEJS_24_X,
    handler: "index.handler",
    code: lambda.Code.fromInline("exports.handler = async () => {};"),
  };
  const deadLetterQueue = sqs.Queue.fromQueueArn(
    us,
    "Failed",
    "arn:aws:sqs:us-east-1:111111111111:failed",
  );
  const consumer = new infra.SpanMqFunction(us, "Consumer", { ...props, deadLetterQueue });
  us.queue("orders").addConsumer(consumer);
  us.topic("news").addConsumer(consumer);
  const plain = new lambda.Function(stack, "Plain", props);
  us.queue("orders.fifo").addConsumer(plain, { countsFailures: true });
}
