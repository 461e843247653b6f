import { Annotations, Match } from "aws-cdk-lib/assertions";
import { expect, test } from "vitest";
import { BrokerStack, readNetwork } from "../../../infra/index.ts";
import { anApp, usAccount } from "../../support/template/networks.ts";

test("reports each mistyped name once, at a level that --strict ignores", () => {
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
  expect(annotations.findInfo("*", names).map(({ entry }) => entry.data)).toEqual([
    expect.stringMatching(/"tickets.pfd".*did you mean "tickets.pdf"/),
    expect.stringContaining('"qeue://tickets" is read as'),
    expect.stringMatching(/"orders.payed".*did you mean "orders.paid"/),
  ]);
  expect(annotations.findWarning("*", names)).toEqual([]);
});
