// An existing service in two regions: an entry queue, a relay and a `RegionFailover`. In each region,
// the relay's target sends its events to a plain queue, where the test reads them.
import { App, RemovalPolicy } from "aws-cdk-lib";
import { LogGroup } from "aws-cdk-lib/aws-logs";
import { Queue } from "aws-cdk-lib/aws-sqs";
import {
  buildNetwork,
  FunctionRelay,
  getBrokerStack,
  loadNetwork,
  RegionFailover,
  SpanMqFunction,
} from "../../infra/index.ts";

const app = new App();
const network = await loadNetwork(process.cwd(), app.node.tryGetContext("network"));
const stacks = buildNetwork(app, network);
for (const stack of stacks) {
  const events = new Queue(stack, "Events", { queueName: `${stack.stackName}-events` });
  const target = new SpanMqFunction(stack, "Bill", {
    functionName: `${stack.stackName}-bill`,
    entry: "test/e2e/forward-event.entry.ts",
    environment: { QUEUE_URL: events.queueUrl },
    logGroup: new LogGroup(stack, "BillLog", { removalPolicy: RemovalPolicy.DESTROY }),
  });
  events.grantSendMessages(target);
  const orders = stack.queue("orders");
  const relay = new FunctionRelay(stack, "Relay", { target, sourceQueue: orders.entryIn(stack) });
  orders.addConsumer(relay, { batchSize: 10, maxConcurrency: 2 });
}
new RegionFailover(getBrokerStack(stacks, "eu"), "FromUs", { network, from: "us", to: "eu" });
