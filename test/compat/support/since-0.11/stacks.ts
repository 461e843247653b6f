import type { App } from "aws-cdk-lib";
import type { FunctionRelayProps } from "../../../../infra/index.ts";
import { importFrom, needsSourceQueue, requireCdk } from "../checkout.ts";
import { keysSince010 } from "../since-0.10/keys.ts";

/** Adds the relays of a queue and a FIFO queue, with and without alarms. */
export async function addStacksSince011(checkout: string, app: App): Promise<void> {
  const { Duration, aws_lambda: lambda, aws_sqs: sqs } = requireCdk(checkout);
  const infra = await importFrom(checkout, "infra/index.ts");
  const stacks = infra.buildNetwork(
    app,
    infra.readNetwork({ ...keysSince010, network: "eleventh" }),
  );
  for (const broker of ["us", "eu"]) {
    const stack = infra.getBrokerStack(stacks, broker);
    const target = new lambda.Function(stack, "Billing", {
      runtime: lambda.Runtime.PYTHON_3_13,
      handler: "index.handler",
      code: lambda.Code.fromInline("def handler(event, context): pass"),
      timeout: Duration.seconds(20),
    });
    for (const [id, name, batchSize] of [
      ["Relay", "orders", 10],
      ["OrderedRelay", "books.fifo", 1],
    ] as const) {
      const arn = stack.formatArn({ service: "sqs", resource: name });
      const source = needsSourceQueue(checkout) && {
        sourceQueue: sqs.Queue.fromQueueArn(stack, `${id}Source`, arn),
      };
      const relay = new infra.FunctionRelay(stack, id, { target, ...source } as FunctionRelayProps);
      // This was the count of a relay without sourceQueue.
      stack.queue(name).addConsumer(relay, { batchSize, count: 1 });
    }
  }
}
