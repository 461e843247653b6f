import { Stack } from "aws-cdk-lib";
import { Annotations, Match } from "aws-cdk-lib/assertions";
import { describe, expect, test } from "vitest";
import type { NetworkInput } from "../../../core/config/define-network.ts";
import { getTopology } from "../../../infra/config/topology.ts";
import { createBrokerQueue } from "../../../infra/constructs/queue.ts";
import { addControlQueuePolicy } from "../../../infra/iam/control-queue.ts";
import { grantConsumeByName, grantSendByName } from "../../../infra/iam/destination-grants.ts";
import { grantOperate, grantReadOnly } from "../../../infra/iam/operators.ts";
import { evaluateRequest, type Statement } from "../../../local/iam/policy.ts";
import { aBrokerConfig } from "../../support/broker-config.ts";
import { createApplicationRole } from "../../support/iam/roles.ts";
import { resolveTemplate } from "../../support/template/deployed.ts";
import { anApp } from "../../support/template/networks.ts";

const allowAll: readonly Statement[] = [{ Effect: "Allow", Action: "*", Resource: "*" }];
const accountOf = (index: number) => String(100_000_000_000 + index);

/** Builds the control queue of broker b0, whose peers b1, b2… each have their own account. */
function buildQueue(peers: number, network = "net") {
  const ids = Array.from({ length: peers + 1 }, (_, index) => `b${index}`);
  const region = "ap-southeast-2";
  const input: NetworkInput = {
    network,
    brokers: Object.fromEntries(
      ids.map((id, index) => [id, { region, account: accountOf(index) }]),
    ),
    links: ids.slice(1).map((id) => `b0 -> ${id}`),
  };
  const topology = getTopology(aBrokerConfig(input, "b0"));
  const { controlQueue, queueArn } = topology.local;
  const stack = new Stack(anApp(), "Test", { env: { region, account: accountOf(0) } });
  addControlQueuePolicy(createBrokerQueue(stack, "Control", { queueName: controlQueue }), topology);
  const resource = queueArn(controlQueue);
  const policy = resolveTemplate(stack).resourcePolicy(resource);
  function maySend(account: number, role: string, session: string): boolean {
    const caller = { role: `arn:aws:iam::${accountOf(account)}:role/${role}` };
    const context = { "aws:userid": `AROA:${session}` };
    const request = { caller, action: "sqs:SendMessage", resource, owner: accountOf(0), context };
    return evaluateRequest(request, allowAll, policy) === "allowed";
  }
  return { stack, policy, maySend };
}

describe("the control queue's policy", () => {
  const { maySend } = buildQueue(2);

  test.for([
    [0, "spanmq-net-b0-dispatch"],
    [0, "spanmq-net-b0-control"],
    [0, "spanmq-net-b0-deployment"],
    [0, "spanmq-net-b0-standby"],
    [1, "spanmq-net-b1-control"],
    [1, "spanmq-net-b1-deployment"],
    [2, "spanmq-net-b2-control"],
  ] as const)(
    "lets only its function, in account %i, use the session name %s",
    ([account, name]) => {
      expect(maySend(account, name, name)).toBe(true);
      expect(maySend(0, "shop", name)).toBe(false);
      // The administrators of a peer's account can create any role, and name its session.
      const other = account === 1 ? 2 : 1;
      expect(maySend(other, name, name)).toBe(false);
      expect(maySend(other, `spanmq-net-b${other}-control`, name)).toBe(false);
    },
  );

  test("admits a client's session name only from the broker's account", () => {
    expect(maySend(0, "shop", "i-0123")).toBe(true);
    expect(maySend(1, "spanmq-net-b1-control", "i-0123")).toBe(false);
  });

  test.for([8, 12, 25])(
    "stays within the quotas of SQS with %i accounts and long names",
    (peers) => {
      const { policy } = buildQueue(peers, "n".repeat(30));
      expect(JSON.stringify({ Statement: policy, Version: "2012-10-17" }).length).toBeLessThan(
        8_192,
      );
      expect(policy.length).toBeLessThanOrEqual(10);
    },
  );

  test("warns about the accounts that share a statement, and still keeps them from being clients", () => {
    const { stack, maySend } = buildQueue(9);
    Annotations.fromStack(stack).hasWarning("*", Match.stringLikeRegexp("brokers b8, b9 can"));
    expect(maySend(9, "spanmq-net-b9-control", "spanmq-net-b9-control")).toBe(true);
    expect(maySend(9, "spanmq-net-b9-control", "spanmq-net-b7-control")).toBe(false);
    expect(maySend(9, "spanmq-net-b9-control", "shop")).toBe(false);
  });
});

const ordersScope = "consumer:queue:orders";
const approvalScopes = [ordersScope, "consumer:queue:other", "operator"];

test.for<[string, Parameters<typeof createApplicationRole>[2], string[]]>([
  ["a producer", (role, { local }) => grantSendByName(role, local, ["orders"]), []],
  ["a read-only role", grantReadOnly, []],
  ["a consumer", (role, { local }) => grantConsumeByName(role, local, ["orders"]), [ordersScope]],
  ["an operator", grantOperate, approvalScopes],
])("%s may write only its own approvals", ([, grant, scopes]) => {
  const input = { network: "net", brokers: { us: { region: "us-east-1" } } };
  const { caller, statements } = createApplicationRole(input, "us", grant);
  const resource = "arn:aws:dynamodb:us-east-1:000000000000:table/spanmq-net-us-sys-brain";
  const allowed = approvalScopes.filter((scope) => {
    const context = { "dynamodb:LeadingKeys": [`approval#${scope}`] };
    const request = {
      caller,
      action: "dynamodb:PutItem",
      resource,
      owner: "000000000000",
      context,
    };
    return evaluateRequest(request, statements, []) === "allowed";
  });
  expect(allowed).toEqual(scopes);
});
