import type { App } from "aws-cdk-lib";
import type { NetworkInput } from "../../../../infra/index.ts";
import { importFrom, requireCdk } from "../checkout.ts";

const account = "111111111111";
const consumers = [{ destination: "queue://jobs", sqsEndpoint: true }];

/** A network with a queue of the SQS endpoint, and a small standby. */
const network: NetworkInput = {
  network: "twelfth",
  edition: 2027,
  deployment: { standbyMemorySize: 512 },
  defaults: {
    queues: ["jobs", { name: "orders", entry: true }],
    destinationPolicies: [
      {
        destination: "queue://jobs",
        visibilityTimeoutSeconds: 60,
        redeliveryPolicy: { maximumRedeliveries: 3 },
      },
    ],
  },
  brokers: {
    us: { region: "us-east-1", account, consumers },
    eu: { region: "eu-west-1", account, consumers },
  },
  links: [{ link: "us <-> eu", standby: "sync" }],
};

/** Adds that network, and in each region a relay that stands in for an entry queue's event source. */
export async function addStacksSince012(checkout: string, app: App): Promise<void> {
  const { aws_lambda: lambda } = requireCdk(checkout);
  const infra = await importFrom(checkout, "infra/index.ts");
  const stacks = infra.buildNetwork(app, infra.readNetwork(network));
  for (const broker of ["us", "eu"]) {
    const stack = infra.getBrokerStack(stacks, broker);
    const target = new lambda.Function(stack, "Billing", {
      runtime: lambda.Runtime.PYTHON_3_13,
      handler: "index.handler",
      code: lambda.Code.fromInline("def handler(event, context): pass"),
    });
    const orders = stack.queue("orders");
    const sourceQueue = orders.entryIn(stack);
    const relay = new infra.FunctionRelay(stack, "Relay", { target, sourceQueue });
    orders.addConsumer(relay, { batchSize: 10 });
  }
}
