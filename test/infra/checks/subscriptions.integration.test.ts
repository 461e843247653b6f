import { Annotations, Match } from "aws-cdk-lib/assertions";
import { Code, Function as LambdaFunction, Runtime } from "aws-cdk-lib/aws-lambda";
import { expect, test } from "vitest";
import { buildTestStack, usAccount } from "../../support/template/networks.ts";

const network = {
  network: "net",
  defaults: { topics: ["payments"] },
  subscriptions: { ledger: { topic: "payments" } },
  brokers: {
    us: { region: "us-east-1", account: usAccount },
    eu: { region: "eu-west-1", account: usAccount },
  },
  links: ["us <-> eu"],
};

test.for([
  { kind: "queue", name: "ledger", warnings: 0 },
  { kind: "topic", name: "payments", warnings: 1 },
] as const)("a function on the $kind gets $warnings warnings", ({ kind, name, warnings }) => {
  const stack = buildTestStack(network, "us");
  const code = Code.fromInline("exports.handler = () => {};");
  const props = {
    runtime: Runtime.NODEJS_22_X,
    handler: "index.handler",
    code,
    deadLetterQueueEnabled: true,
  };
  stack[kind](name).addConsumer(new LambdaFunction(stack, "Ledger", props));
  const pattern = Match.stringLikeRegexp("subscriber of its own at us");
  expect(Annotations.fromStack(stack).findWarning("*", pattern)).toHaveLength(warnings);
});
