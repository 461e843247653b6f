import { Annotations, Match } from "aws-cdk-lib/assertions";
import { AccountRootPrincipal, Role } from "aws-cdk-lib/aws-iam";
import { expect, test } from "vitest";
import { Broker, BrokerStack, readNetwork } from "../../../infra/index.ts";
import { listAnnotations } from "../../support/template/annotations.ts";
import { anApp, usAccount } from "../../support/template/networks.ts";

test("warns once of each mistyped name", () => {
  const us = {
    region: "us-east-1",
    account: usAccount,
    queues: ["tickets.pdf"],
    topics: ["orders.paid"],
  };
  const network = readNetwork({ network: "n", brokers: { us } });
  const stack = new BrokerStack(anApp(), "Us", { network, broker: "us" });
  for (const name of ["tickets.pfd", "tickets.pfd", "tickets.pdf", "tickets.png", "qeue://tickets"])
    stack.queue(name);
  stack.topic("orders.payed");
  const annotations = Annotations.fromStack(stack);
  const names = Match.stringLikeRegexp("tickets|orders");
  expect(annotations.findWarning("*", names).map(({ entry }) => entry.data)).toEqual([
    expect.stringMatching(/"tickets.pfd".*did you mean "tickets.pdf"/),
    expect.stringContaining('"qeue://tickets" is read as'),
    expect.stringMatching(/"orders.payed".*did you mean "orders.paid"/),
  ]);
});

test("reports a queue that is used as a topic, and a topic that is used as a queue", () => {
  const us = {
    region: "us-east-1",
    account: usAccount,
    queues: ["billing", "pay", "both"],
    topics: ["events", "assets", "both", "later"],
  };
  const network = readNetwork({ network: "n", brokers: { us } });
  const app = anApp();
  const stack = new BrokerStack(app, "Us", { network, broker: "us" });
  const role = new Role(stack, "Role", { assumedBy: new AccountRootPrincipal() });
  stack.topic("billing");
  stack.queue("events");
  stack.queue("code");
  stack.topic("code");
  stack.grantSend(role, "assets", "both", "topic://both", "topic://assets", "later");
  stack.queue("later");
  Broker.fromNetwork(stack, "Imported", { network, broker: "us" }).grantConsume(
    role,
    "topic://pay",
  );
  app.synth();
  expect(listAnnotations(stack, "warning")).toEqual([
    expect.stringContaining('call queue("billing")'),
    expect.stringContaining('call topic("events")'),
    expect.stringContaining('call queue("code")'),
    expect.stringContaining('call topic("later")'),
    expect.stringContaining('pass "topic://assets"'),
    expect.stringContaining('pass "queue://pay"'),
  ]);
});
