import { expect, test } from "vitest";
import { toDestination } from "../../../core/destination/destination.ts";
import { toApprovalScope, toGrantName } from "../../../core/destination/grant-name.ts";
import { grantConsumeByName } from "../../../infra/iam/destination-grants.ts";
import { parseNetworkOrThrow } from "../../../infra/network/read-network.ts";
import { evaluateRequest } from "../../../local/iam/policy.ts";
import { accountId } from "../../../local/resources/resource-type.ts";
import { synthesise } from "../../../local/synthesise.ts";
import { sha256 } from "../../support/hash.ts";
import type { Principal } from "../../support/iam/resources.ts";
import { createApplicationRole } from "../../support/iam/roles.ts";

const us = { region: "us-east-1" };
const network = { network: "shop", brokers: { us } };
const long = "é".repeat(200);

function createRole(...grants: string[]): Principal {
  return createApplicationRole(network, "us", (role, { local }) => {
    for (const grant of grants) grantConsumeByName(role, local, [grant]);
  });
}

function allows({ caller, statements }: Principal, action: string, name: string, context = {}) {
  const resource = `arn:aws:${action.split(":")[0]}:us-east-1:${accountId}:${name}`;
  return (
    evaluateRequest({ caller, action, resource, owner: accountId, context }, statements, []) ===
    "allowed"
  );
}

function mayRead(role: Principal, queue: string, tag?: string): boolean {
  const context = tag ? { "aws:ResourceTag/spanmq:consume": tag } : {};
  return allows(role, "sqs:ReceiveMessage", `spanmq-shop-us-s-${queue}`, context);
}

test.for<[grant: string, covered: string[], others: string[]]>([
  ["a", ["a"], ["ab", "a.b", "a.>", "a.fifo", "topic://a", "*", ">"]],
  ["a.b", ["a.b"], ["a-b", "a.*", "A.b"]],
  ["a.*", ["a.b", "a.*", "a.b.c", "a.b.>", "a.fifo"], ["a", "a.>", "a.>.>", "*.b", "a-b"]],
  ["a.>", ["a", "a.>", "a.*", "a.b.fifo", `a.${long}`], [">", "*.>", "ab.>", long]],
  ["*.b.>", ["a.b", "*.b.>", "a.b.>"], ["a.>", "a.*", `${">.".repeat(99)}>`]],
  ["topic://>", ["topic://>", "topic://a b/$", `topic://${long}`], ["a", ">"]],
  [long, [long], [`${long}x`]],
])("the grant %s allows the approvals and queues that it covers", ([grant, covered, others]) => {
  const role = createRole(grant);
  for (const consumer of [...covered, ...others]) {
    const name = toGrantName(toDestination(consumer), sha256);
    expect(name).toMatch(/^[\w.:-]{1,256}$/);
    const row = { "dynamodb:LeadingKeys": [`approval#${toApprovalScope(name)}`] };
    const isCovered = covered.includes(consumer);
    expect(allows(role, "dynamodb:PutItem", "table/spanmq-shop-us-sys-brain", row), consumer).toBe(
      isCovered,
    );
    expect(mayRead(role, "0123456789abcdef-c1", name), consumer).toBe(isCovered);
  }
});

test("the only untagged queues that a consumer may read are inboxes", () => {
  const role = createRole("topic://a");
  const inboxes = ["0123456789abcdef-inbox", "0123456789abcdef-inbox-12"];
  const others = ["0123456789abcdef-c1", "durable-app-audit-inbox", "bridge-archive"];
  expect([...inboxes, ...others].filter((queue) => mayRead(role, queue))).toEqual(inboxes);
  expect(mayRead(role, "durable-abcdefgh-inbox-b", "topic:b")).toBe(false);
});

test("a subscription whose queue has no grant tag yet is no inbox, whatever its name", () => {
  const role = createRole("topic://a");
  const mayReadNamed = (queue: string, name: string) =>
    allows(role, "sqs:ReceiveMessage", queue, { "aws:ResourceTag/spanmq:destination": name });
  const queue = "spanmq-shop-us-s-durable-payments-inbox-b";
  for (const name of ["durable.payments.inbox.b", queue])
    expect(mayReadNamed(queue, name), name).toBe(false);
  const id = "0123456789abcdef";
  expect(mayReadNamed(`spanmq-shop-us-s-${id}-inbox`, `${id}.inbox`)).toBe(true);
});

test.for(["topic://b", "queue://b"])("the queue of a bridge from %s is no inbox", (destination) => {
  const bridge = {
    name: "payments-inbox",
    source: { broker: "us", destination },
    target: { broker: "us", destination: "queue://c" },
    selector: "a = 1",
    qualityOfServiceMode: "DUPLICATES_OK",
  };
  const input = { ...network, jmsBridges: [bridge] };
  const [stack] = synthesise(parseNetworkOrThrow(input, accountId), {}, 0);
  const readable = Object.values(stack?.template.Resources ?? {}).flatMap(({ Properties = {} }) => {
    const queue = String(Properties.QueueName).split("-us-s-")[1];
    const tags = Properties.Tags as { Key: string; Value: string }[] | undefined;
    if (!queue) return [];
    const tag = tags?.find(({ Key }) => Key === "spanmq:consume");
    return mayRead(createRole("topic://a"), queue, tag?.Value);
  });
  expect(readable).toEqual([false]);
});

test("sixty grants fit a role's inline policy", () => {
  const role = createRole(...Array.from({ length: 60 }, (_, index) => `topic://prices.${index}`));
  const distinct = new Set(role.statements.map((statement) => JSON.stringify(statement)));
  expect([...distinct].join().length).toBeLessThan(10_240);
  for (const index of [0, 39, 59]) expect(mayRead(role, "x", `topic:prices-${index}`)).toBe(true);
});

test("a declared subscription's queue has the tag of its topic", () => {
  const consumers = [{ destination: "topic://a.b", clientID: "app", subscriptionName: "audit" }];
  const input = { ...network, brokers: { us: { ...us, consumers } } };
  const [stack] = synthesise(parseNetworkOrThrow(input, accountId), {}, 0);
  expect(JSON.stringify(stack?.template)).toContain('{"Key":"spanmq:consume","Value":"topic:a-b"}');
});
