import { Stack } from "aws-cdk-lib";
import { Code } from "aws-cdk-lib/aws-lambda";
import { Queue } from "aws-cdk-lib/aws-sqs";
import { expect, test } from "vitest";
import {
  AuditTable,
  Broker,
  BrokerStack,
  buildNetwork,
  OutboxSweep,
  RegionFailover,
  readNetwork,
  SpanMqFunction,
  withExisting,
} from "../../infra/index.ts";
import { anApp, usAccount } from "../support/template/networks.ts";

const env = { region: "us-east-1", account: usAccount };
const network = readNetwork({
  network: "n",
  brokers: { us: { ...env, queues: ["jobs"], topics: ["news"] } },
});
const attributes = { network, broker: "us" };
const app = anApp();
const us = new BrokerStack(app, "Us", attributes);
const stack = new Stack(app, "App", { env });
const imported = Broker.fromNetwork(stack, "Us", attributes);
const table = new AuditTable(stack, "Once");
const fn = new SpanMqFunction(stack, "Fn", { code: Code.fromInline("//"), handler: "a.b" });
const existing = { broker: "us", name: "old", resource: new Queue(stack, "Old") };
const stray = { retention: 4 };

test.for<[string, () => unknown]>([
  ["AuditTable", () => new AuditTable(stack, "Table", stray as never)],
  [
    "OutboxSweep",
    () =>
      new OutboxSweep(stack, "Sweep", { ...attributes, table, destinations: ["jobs"], ...stray }),
  ],
  [
    "RegionFailover",
    () => new RegionFailover(stack, "Failover", { network, from: "eu", to: "us", ...stray }),
  ],
  ["Broker.fromNetwork", () => Broker.fromNetwork(stack, "Other", { ...attributes, ...stray })],
  ["withExisting", () => withExisting(network, [{ ...existing, ...stray }])],
  ["queue", () => us.queue("new", stray as never)],
  ["topic", () => us.topic("new", stray as never)],
  ["addProducer", () => us.queue("jobs").addProducer(fn, stray as never)],
  ["an imported queue", () => imported.queue("jobs", stray as never)],
  ["an imported topic", () => imported.topic("news", stray as never)],
  ["an imported addWorker", () => imported.queue("jobs").addWorker({} as never, stray as never)],
])("%s refuses an unknown option", ([, call]) => {
  expect(call).toThrow("retention cannot be used");
});

test.for(["env", "stackName"])(
  "a broker's stack refuses %s, which the network file sets",
  (prop) => {
    expect(() => buildNetwork(anApp(), network, { [prop]: "other" })).toThrow(
      `${prop} cannot be used`,
    );
  },
);

test("ignores an unknown option without a value", () => {
  expect(() => new AuditTable(stack, "Unset", { retention: undefined } as never)).not.toThrow();
});
