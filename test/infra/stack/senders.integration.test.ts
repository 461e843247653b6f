import { type CfnResource, Stack } from "aws-cdk-lib";
import { Template } from "aws-cdk-lib/assertions";
import { Code, type IFunction } from "aws-cdk-lib/aws-lambda";
import { SqsDestination } from "aws-cdk-lib/aws-lambda-destinations";
import { Queue } from "aws-cdk-lib/aws-sqs";
import { expect, test } from "vitest";
import { Broker, BrokerStack, readNetwork, SpanMqFunction } from "../../../infra/index.ts";
import { anApp, usAccount } from "../../support/template/networks.ts";

const env = { region: "us-east-1", account: usAccount };
const network = readNetwork({
  network: "n",
  brokers: {
    us: { ...env, queues: ["orders", { name: "uploads", entry: true }] },
    eu: { region: "eu-west-1", account: usAccount, queues: ["orders"] },
  },
});
const app = anApp();
const us = new BrokerStack(app, "Us", { network, broker: "us" });
const other = new Stack(app, "Other", { env });
const orders = us.queue("orders");
const importBroker = (broker: string) => Broker.fromNetwork(us, broker, { network, broker });

type Connect = (fn: SpanMqFunction) => unknown;
const senders: Record<string, Connect> = {
  Producer: (fn) => orders.addProducer(fn),
  Publisher: (fn) => us.topic("prices").grantSend(fn),
  Requester: (fn) => orders.grantRequest(fn),
  ByPattern: (fn) => us.grantSend(fn, "orders.>"),
  RequesterByPattern: (fn) => us.grantRequest(fn, "orders.>"),
  ByRole: (fn) => orders.grantSend(fn.grantPrincipal),
  ByAlias: (fn) => orders.addProducer(fn.addAlias("live") as IFunction),
  ByImport: (fn) => importBroker("us").queue("orders").addProducer(fn),
  ByEntry: (fn) => us.queue("uploads").entry.grantSendMessages(fn),
  AlsoConsumer: (fn) => [
    fn.configureAsyncInvoke({ onFailure: new SqsDestination(new Queue(us, "Failed")) }),
    orders.addProducer(fn),
    us.topic("prices").addConsumer(fn),
  ],
};
const others: Record<string, Connect> = {
  Consumer: (fn) => [orders.addConsumer(fn), orders.grantConsume(fn)],
  ToPeer: (fn) => importBroker("eu").grantSend(fn, "orders"),
  Cyclic: (fn) => [orders.addProducer(fn), fn.grantInvoke(us.functions.dispatch.function)],
};

function addFunction(stack: Stack, id: string) {
  const code = Code.fromInline("exports.handler = () => {};");
  return new SpanMqFunction(stack, id, { handler: "index.handler", code, functionName: id });
}

for (const [id, connect] of Object.entries({ ...senders, ...others })) connect(addFunction(us, id));
orders.addProducer(addFunction(other, "Remote"));

test("only the sending functions of a broker's stack wait for its configuration", () => {
  const deployment = us.getLogicalId(us.deployment.resource.node.defaultChild as CfnResource);
  // `Template` throws on a circular dependency.
  const waiting = Object.values(Template.fromStack(us).findResources("AWS::Lambda::Function"))
    .filter(({ DependsOn = [] }) => DependsOn.includes(deployment))
    .map(({ Properties }) => Properties.FunctionName);
  expect(waiting).toEqual(Object.keys(senders));
  expect([other.dependencies, us.dependencies]).toEqual([[], []]);
});
