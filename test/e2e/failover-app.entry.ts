// The CDK app of the rolling upgrade. It adds a `RegionFailover` and a `FunctionRelay` to the brokers.
// The context's `checkout` is the folder of the SpanMQ version that builds them.

import { resolve } from "node:path";
import { App, aws_lambda as lambda } from "aws-cdk-lib";
import { importFrom } from "../compat/support/checkout.ts";

const app = new App();
const infra = await importFrom(resolve(app.node.getContext("checkout")), "infra/index.ts");
const network = await infra.loadNetwork(process.cwd(), app.node.getContext("network"));
const stacks = infra.buildNetwork(app, network);
const standby = infra.getBrokerStack(stacks, "eu");
new infra.RegionFailover(standby, "FromUs", { network, from: "us", to: "eu" });
const primary = infra.getBrokerStack(stacks, "us");
const target = new lambda.Function(primary, "Target", {
  runtime: lambda.Runtime.NODEJS_24_X,
  handler: "index.handler",
  code: lambda.Code.fromInline("exports.handler = async () => {};"),
});
primary.queue("relayed").addConsumer(new infra.FunctionRelay(primary, "Relay", { target }));
