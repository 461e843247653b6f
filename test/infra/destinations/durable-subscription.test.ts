import { Role, ServicePrincipal } from "aws-cdk-lib/aws-iam";
import { expect, test } from "vitest";
import { evaluateRequest } from "../../../local/iam/policy.ts";
import { listAnnotations } from "../../support/template/annotations.ts";
import { resolveTemplate } from "../../support/template/deployed.ts";
import { buildTestStack, euAccount, pair } from "../../support/template/networks.ts";

const consumer = { destination: "topic://prices", clientID: "billing", subscriptionName: "audit" };
const stack = buildTestStack(
  {
    ...pair,
    brokers: {
      ...pair.brokers,
      eu: { region: "eu-west-1", account: euAccount, consumers: [consumer] },
    },
  },
  "eu",
);
const [declared] = stack.durableSubscriptions;
const reader = new Role(stack, "Reader", {
  roleName: "reader",
  assumedBy: new ServicePrincipal("lambda.amazonaws.com"),
});
declared?.grantConsume(reader);
const eu = resolveTemplate(stack);

const queue = `arn:aws:sqs:eu-west-1:${euAccount}:spanmq-orders-eu-s-durable-billing-audit-prices`;

function sourceTopic(name: string) {
  return { "aws:SourceArn": `arn:aws:sns:eu-west-1:${euAccount}:${name}` };
}

function deliver(context: Record<string, string>) {
  return evaluateRequest(
    {
      caller: { service: "sns.amazonaws.com" },
      action: "sqs:SendMessage",
      resource: queue,
      owner: euAccount,
      context,
    },
    [{ Effect: "Allow", Action: "*", Resource: "*" }],
    eu.resourcePolicy(queue),
  );
}

test("only local topics may send to a declared durable subscription's queue", () => {
  expect(declared?.key).toEqual({ clientID: "billing", subscriptionName: "audit" });
  expect(deliver(sourceTopic("spanmq-orders-eu-t-prices"))).toBe("allowed");
  expect(deliver(sourceTopic("prices"))).toBe("not allowed");
});

test("grantConsume covers only that subscription's queue", () => {
  const caller = { role: `arn:aws:iam::${euAccount}:role/reader` };
  const take = (resource: string) =>
    evaluateRequest(
      { caller, action: "sqs:ReceiveMessage", resource, owner: euAccount, context: {} },
      eu.identityPolicy("reader"),
      [],
    );
  expect(take(queue)).toBe("allowed");
  expect(take(`${queue}-2`)).toBe("not allowed");
});

test("synthesis warns of a subscription's mistyped topic", () => {
  const consumers = [{ ...consumer, destination: "topic://price" }];
  const broker = { region: "eu-west-1", account: euAccount, topics: ["prices"], consumers };
  const { node } = buildTestStack({ ...pair, brokers: { ...pair.brokers, eu: broker } }, "eu");
  const advice = expect.stringContaining('did you mean "prices"?');
  expect(listAnnotations(node.root, "warning")).toContainEqual(advice);
});
