import { Duration, Stack } from "aws-cdk-lib";
import { Code, Function as LambdaFunction, Runtime } from "aws-cdk-lib/aws-lambda";
import { SqsEventSource } from "aws-cdk-lib/aws-lambda-event-sources";
import { beforeAll, expect, test } from "vitest";
import { Broker, BrokerStack, FunctionRelay } from "../../infra/index.ts";
import { parseNetworkOrThrow } from "../../infra/network/read-network.ts";
import { listAnnotations } from "../support/template/annotations.ts";
import { anApp } from "../support/template/networks.ts";

const env = { account: "111111111111", region: "us-east-1" };
const app = anApp();

function addFunction(stack: Stack, id: string) {
  const code = Code.fromInline("def handler(event, context): pass");
  const timeout = Duration.seconds(30);
  return new LambdaFunction(stack, id, {
    code,
    runtime: Runtime.PYTHON_3_13,
    handler: "a.b",
    timeout,
  });
}

/** Lists the ids of the functions below which a notice stands. */
function listNoticed(text: string): string[] {
  return app
    .synth()
    .stacks.flatMap(({ messages }) => messages)
    .filter(({ level, entry }) => level === "info" && String(entry.data).includes(text))
    .map(({ id }) => String(id.split("/")[2]))
    .sort();
}

beforeAll(() => {
  const input = {
    network: "shop",
    defaults: {
      queues: [{ name: "orders", entry: true }, { name: "metrics", entry: true }, "refunds"],
      topics: [{ name: "prices", entry: true }],
      destinationPolicies: [{ destination: "queue://metrics", standby: false }],
    },
    brokers: { us: { region: env.region }, eu: { region: "eu-west-1" } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  const network = parseNetworkOrThrow(input, env.account);
  const us = new BrokerStack(app, "Us", { network, broker: "us" });
  const shop = new Stack(app, "Shop", { env });
  const [orders, metrics] = [us.queue("orders"), us.queue("metrics")];
  const entries = {
    Reader: orders.entry,
    StackReader: orders.entryIn(shop),
    TopicReader: us.topic("prices").entry,
    ImportReader: Broker.fromNetwork(shop, "Us", { network, broker: "us" }).queue("orders").entry,
    ExemptReader: metrics.entry,
  };
  for (const [id, entry] of Object.entries(entries))
    addFunction(shop, id).addEventSource(new SqsEventSource(entry));
  orders.addConsumer(new FunctionRelay(shop, "Relay", { target: addFunction(shop, "Target") }));

  orders.queue.grantSendMessages(addFunction(us, "Neighbour"));
  orders.resource.grant(addFunction(shop, "Wildcard"), "sqs:*");
  us.queue("refunds").queue.grantSendMessages(addFunction(shop, "Refund"));
  metrics.queue.grantSendMessages(addFunction(shop, "ExemptProducer"));
  orders.queue.grantPurge(addFunction(shop, "Purge"));
  orders.entry.grantSendMessages(addFunction(shop, "EntryProducer"));
  orders.addProducer(addFunction(us, "Client"));
  orders.addProducer(addFunction(shop, "StackClient"));
});

test("names each function that reads a protected destination's entry queue", () => {
  expect(listNoticed("reads the entry queue")).toEqual([
    "ImportReader",
    "Reader",
    "StackReader",
    "TopicReader",
  ]);
});

test("names each plain producer that may send straight to a protected queue", () => {
  expect(listNoticed("lets a producer send")).toEqual(["Neighbour", "Refund", "Wildcard"]);
});

test("asks to declare an entry only for a queue without one", () => {
  expect(listNoticed('declare {"name":')).toEqual(["Refund"]);
});

test("adds no warning, so that the app passes --strict", () => {
  app.synth();
  expect(listAnnotations(app, "warning").join()).not.toContain("existing-service.md");
});
