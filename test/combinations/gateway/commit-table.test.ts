// A gateway without options commits through its broker's table.

import { describe, expect, onTestFinished, test } from "vitest";
import { createGateway, type GatewayOptions } from "../../../gateway/index.ts";
import { connectOpenWire } from "../../support/openwire-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "../enforced-account.ts";
import { getAddresses } from "../network.ts";
import { awsError, startOnVirtualClock, toTexts } from "./held-setup.ts";

const table = "spanmq-shop-us-sys-commits";
const remedy = "set `atomicCommits: false` (--no-atomic-commits)";
const us = { region: "us-east-1", queues: ["in", "in.fifo"] };
const homes = { destinationPolicies: [{ destination: "queue://in.fifo", home: "us" }] };
const network = prepareNetwork({ defaults: homes, brokers: { us } });
const defaults = { atomicCommits: undefined };
const everything = { send: [">"], consume: [">"] };
const numbered = (length: number) => Array.from({ length }, (_, index) => `${index}`);

type Account = Awaited<ReturnType<typeof startEnforcedAccount>>;
type Role = ReturnType<Account["grant"]>;

async function open(role: Role, options: Partial<GatewayOptions> = {}) {
  const ports = { port: 0, openwirePort: 0, drainTimeoutMs: 0 };
  const gateway = await createGateway({ ...role.options, ...role.at(), ...ports, ...options });
  onTestFinished(gateway.close);
  return gateway;
}

/** Bypasses dispatch, which needs DynamoDB too. */
function sendPlain(aws: Account["aws"], MessageBody: string): void {
  const { queue, queueUrl } = getAddresses("us");
  const input = { QueueUrl: queueUrl(queue("in")), MessageBody };
  aws.perform({ service: "sqs", operation: "SendMessage", region: us.region, input });
}

test("a commit whose deletes fail sends its outputs once", async () => {
  const { fill, receive, fail, drain } = await startOnVirtualClock(defaults);
  await fill("lenient", ["order"]);
  const { client, received, commit } = await receive("lenient");
  fail(/^DeleteMessage/, 60_000);
  await commit(received, "out", ["invoice"]);
  await client.close();
  await sleep(60_000);
  expect([await drain("lenient"), await drain("out")]).toEqual([[], ["invoice"]]);
});

test("without atomic commits, a large commit succeeds, and the table gets no call", async () => {
  const { aws, fill, receive, drain } = await startOnVirtualClock({ atomicCommits: false });
  const calls: string[] = [];
  aws.interfere(({ input }) => void calls.push(JSON.stringify(input)));
  await fill("in", numbered(100));
  const { received, commit } = await receive("in");
  await commit(received, "out", ["sum"]);
  expect(await drain("out")).toEqual(["sum"]);
  expect(calls.filter((input) => input.includes(table))).toEqual([]);
});

test("a slow read of a marker does not reorder a queue's deliveries", async () => {
  const { aws, receive } = await startOnVirtualClock(defaults);
  const { received } = await receive("in");
  let readCount = 0;
  aws.interfere(({ operation, input }) =>
    operation === "GetItem" && input.TableName === table && readCount++ === 0 ? "hangs" : undefined,
  );
  for (const text of numbered(3)) sendPlain(aws, text);
  await sleep(60_000);
  expect(toTexts(received)).toEqual(numbered(3));
});

describe.for(["error", "hang"] as const)("while DynamoDB fails by %s", (mode) => {
  test("a listener without transactions keeps receiving", async () => {
    const { aws, connect } = await startOnVirtualClock(defaults);
    const delays: number[] = [];
    await (await connect()).consume("in", {
      onMessage(message, consumer) {
        delays.push(Date.now() - Number(message.text));
        consumer.ack(message);
      },
    });
    await sleep(5_000);
    aws.failService(us.region, "dynamodb", mode);
    for (let count = 0; count < 30; count += 1) {
      sendPlain(aws, `${Date.now()}`);
      await sleep(5_000);
    }
    aws.restore(us.region);
    expect(delays).toHaveLength(30);
    // Only the first reads wait for their timeout.
    expect(Math.max(...delays.slice(10))).toBeLessThan(2_000);
  });

  test("a transacted listener waits, and its message uses no delivery", async () => {
    const { aws, fill, receive } = await startOnVirtualClock(defaults);
    await fill("in", ["first"]);
    const { received, commit } = await receive("in");
    await commit(received, "out", ["invoice"]);
    aws.failService(us.region, "dynamodb", mode);
    sendPlain(aws, "second");
    await sleep(120_000);
    expect(toTexts(received)).toEqual(["first"]);
    aws.restore(us.region);
    await sleep(300_000);
    expect(toTexts(received)).toEqual(["first", "second"]);
  });
});

describe("a gateway does not start", () => {
  test.for([
    ["an application's", everything],
    ["an operator's", { ...everything, operate: true }],
  ] as const)("with only %s grants", async ([, grants]) => {
    const { grant } = await startEnforcedAccount(network);
    const role = grant("gateway", grants);
    const { code, message } = await open(role).catch((error) => error);
    expect(code).toBe("STORE_UNAVAILABLE");
    for (const text of [table, "spanmq policy --commits", remedy]) expect(message).toContain(text);
    await open(role, { atomicCommits: false });
    await open(grant("gateway", { ...grants, commits: true }));
  });

  test("if it may only read the table", async () => {
    const { aws, grant } = await startEnforcedAccount(network);
    aws.interfere(({ operation, input }) =>
      operation === "PutItem" && input.TableName === table
        ? awsError("AccessDeniedException")
        : undefined,
    );
    await expect(open(grant("gateway", { ...everything, commits: true }))).rejects.toThrow(remedy);
  });

  test("if a destination has no audit", async () => {
    const destinationPolicies = [{ destination: "topic://logs.>", enableAudit: false }];
    const unaudited = prepareNetwork({
      brokers: { us: { region: us.region, destinationPolicies } },
    });
    const { grant } = await startEnforcedAccount(unaudited);
    const role = grant("gateway", { ...everything, commits: true });
    await expect(open(role)).rejects.toThrow(
      `topic://logs.>: remove "enableAudit": false from its policy, or ${remedy}`,
    );
    await open(role, { atomicCommits: false });
  });

  test("with a table that it would not use", async () => {
    const options = { network: "shop", broker: "us", transactionTable: "once" };
    await expect(createGateway({ ...options, atomicCommits: false })).rejects.toThrow(
      "only atomic commits use `transactionTable`",
    );
  });
});

test("a broker without a gateway never calls the table", async () => {
  const { calls, grant } = await startEnforcedAccount(network);
  await using client = await grant("app", everything).connect();
  await client.consume("in", () => {});
  await client.send("in", "order");
  await sleep(300_000);
  const uses = calls.filter(({ input }) => JSON.stringify(input).includes(table));
  expect(uses.filter(({ operation }) => operation !== "CreateTable")).toEqual([]);
});

test.for(["in", "in.fifo"])("doctor fails while %s has gateways with two tables", async (queue) => {
  const { aws, grant } = await startEnforcedAccount(network);
  // The virtual account has no quotas.
  aws.interfere(({ operation }) => (operation === "GetAccountSettings" ? {} : undefined));
  aws.createTable("once");
  const role = grant("gateway", { ...everything, commits: true, transactionTable: "once" });
  const admin = await grant("viewer", { readOnly: true }).connectAdmin();
  async function consumeThrough(options?: Partial<GatewayOptions>) {
    const gateway = await open(role, options);
    await (await connectOpenWire(Number(gateway.openwirePort))).consume(queue);
    return gateway;
  }
  async function check() {
    await sleep(5_000);
    return (await admin.doctor()).checks.find(({ subject }) => subject === "gateways");
  }

  await Promise.all([consumeThrough(), consumeThrough(), consumeThrough({ atomicCommits: false })]);
  expect(await check()).toMatchObject({ result: "ok" });
  const other = await consumeThrough({ transactionTable: "once" });
  expect(await check()).toMatchObject({
    result: "error",
    message: expect.stringMatching(`once .* and ${table} `),
  });
  await other.close();
  expect(await check()).toMatchObject({ result: "ok" });
});

test("doctor allows another broker's gateway at a queue's home", async () => {
  const brokers = { us, eu: { ...us, region: "eu-west-1" } };
  const pair = prepareNetwork({ defaults: homes, brokers, links: [{ link: "us <-> eu" }] });
  const { aws, grant } = await startEnforcedAccount(pair);
  aws.interfere(({ operation }) => (operation === "GetAccountSettings" ? {} : undefined));
  const role = grant("gateway", { ...everything, commits: true });
  for (const broker of ["us", "eu"] as const) {
    const { openwirePort } = await open(role, role.at(broker));
    await (await connectOpenWire(Number(openwirePort))).consume("in.fifo");
  }
  await sleep(5_000);
  const { checks } = await (await grant("viewer", { readOnly: true }).connectAdmin()).doctor();
  const results = checks.filter(({ subject }) => subject === "gateways");
  expect(results.map(({ result }) => result)).toEqual(["ok", "ok"]);
});
