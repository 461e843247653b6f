import { SendMessageCommand } from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { openNetwork } from "../../admin/brokers/network.ts";
import { connectAdmin } from "../../admin/index.ts";
import { createSqsClients } from "../../aws/clients/clients.ts";
import { readAwsSetup } from "../../aws/clients/setup.ts";
import { createDestinationGuard } from "../../aws/destinations/guard.ts";
import { createDynamoStateStore } from "../../aws/dynamodb/state-store.ts";
import { type Client, connect } from "../../client/index.ts";
import { destinationRows } from "../../core/broker/state/rows.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import {
  grantConsumeByName,
  grantRequestByName,
  grantSendByName,
} from "../../infra/iam/destination-grants.ts";
import { receiveBodies } from "../../local/demo/plain-sdk.ts";
import { type LocalNetwork, startNetwork } from "../../local/network.ts";
import { accountId } from "../../local/resources/resource-type.ts";
import { runCli } from "../cli/run-cli.ts";
import { eventually, longWait } from "../support/eventually.ts";
import { checkChildCalls } from "../support/iam/children.ts";
import { takeDenials } from "../support/iam/denials.ts";
import {
  createSession,
  getRole,
  listRecordedAccesses,
  type RecordedAccess,
} from "../support/iam/recorder.ts";
import { type Principal, ResourceRegistry } from "../support/iam/resources.ts";
import { createApplicationRole, operatorsRoleArn, readOnlyRoleArn } from "../support/iam/roles.ts";
import { resolveTemplate } from "../support/template/deployed.ts";
import { buildTestStacks, euAccount, usAccount } from "../support/template/networks.ts";
import { euKey, usKey } from "../support/template/production.ts";

// test/support/iam/setup.ts fails each of these tests if one of its calls would be denied.

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

type Broker = keyof typeof regions;

const regions = { us: "us-east-1", eu: "eu-west-1" };
const configuration: NetworkInput = {
  network: "net",
  bestEffortFifoQueues: ["orders.fifo"],
  deployment: { restrictUnsubscribe: true, tags: { team: "orders" } },
  brokers: {
    us: {
      region: regions.us,
      account: usAccount,
      deployment: {
        encryptionKey: usKey,
        operatorsRoleArn: operatorsRoleArn.replace(accountId, usAccount),
        readOnlyRoleArn: readOnlyRoleArn.replace(accountId, usAccount),
      },
      queues: ["orders.fifo"],
      destinationPolicies: ["queue://idle", "topic://idle"].map((destination) => ({
        destination,
        gcInactiveDestinations: true,
      })),
    },
    eu: {
      region: regions.eu,
      account: euAccount,
      deployment: { encryptionKey: euKey },
      queues: ["orders.fifo"],
    },
  },
  links: ["us <-> eu"],
  jmsBridges: [
    {
      name: "move",
      source: { broker: "us", destination: "queue://outbox" },
      target: { broker: "eu", destination: "queue://orders.bridged" },
      qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
      maxBatchTime: 1,
    },
  ],
};

let network: LocalNetwork;
beforeAll(async () => {
  network = await startNetwork(configuration, { subscriptionGraceSeconds: 0 });
  expect(await network.waitForRouting(120_000)).toEqual([]);
});
afterAll(() => network?.stop());

test("clients exchange encrypted messages under pattern grants, in one account or two", async () => {
  const consumer = await open("eu", grantConsumeByName, "orders.>", "topic://prices.>");
  const producer = await open("us", grantSendByName, "orders.>", "outbox", "topic://prices.*");
  const requester = await open("us", grantRequestByName, "orders.status");
  const received = new Set<string>();
  for (const queue of ["orders.new", "orders.fifo", "orders.bridged"])
    await consumer.consume(queue, ({ text }) => received.add(text));
  await consumer.subscribe("prices.gold", ({ text }) => received.add(text));
  await consumer.consume("orders.status", (request) => consumer.reply(request, "shipped"));
  await consumer.ready({ timeout: longWait.timeout });

  await producer.send("orders.new", "grouped", { groupId: "g" });
  await producer.send("orders.fifo", "ordered", { groupId: "g" });
  await producer.send("outbox", "bridged");
  await producer.publish("prices.gold", "published");
  await producer.publish("prices.gold,prices.tin", "composite");
  expect((await requester.request("orders.status", "17", { timeout: 120_000 })).text).toBe(
    "shipped",
  );
  await eventually(() => [...received].sort()).toEqual([
    "bridged",
    "composite",
    "grouped",
    "ordered",
    "published",
  ]);
  await Promise.all([network.tickNow("us"), network.tickNow("eu")]);

  const crossing = listCrossAccountAccesses();
  expect(crossing.map(describeAccess)).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/us-dispatch sqs:SendMessage .*eu-in-.*\.fifo$/),
      expect.stringMatching(/us-control sqs:SendMessage .*eu-sys-control$/),
      expect.stringMatching(/us-control dynamodb:.*eu-sys-brain$/),
      expect.stringMatching(/bridge-move sqs:SendMessage .*eu-sys-ingress$/),
      expect.stringMatching(/^sns.* sqs:SendMessage .*eu-in-/),
    ]),
  );
  expect(evaluateInTwoAccounts(crossing)).toEqual([]);
});

test("a sender cancels only its own destinations, and an operator any id", async () => {
  const producer = await open("us", grantSendByName, "orders.>");
  const delay = { delayMs: 86_400_000 };
  await producer.cancelScheduled(
    "queue://orders.new",
    await producer.send("orders.new", "a", delay),
  );
  const id = await producer.send("orders.new", "b", delay);
  const { env } = getOptions("us", getRole(operatorsRoleArn));
  const brokers = [{ broker: "us", region: regions.us }];
  const admin = await connectAdmin({ network: "net", brokers, env });
  await eventually(
    async () => (await admin.listScheduled({ withMessages: true })).items,
  ).toMatchObject([{ message: { text: "b" } }]);
  expect(await admin.cancelScheduled({ ids: [id] })).toMatchObject({ items: [{ id }] });
  expect(takeDenials()).toEqual([]);

  await producer.cancelScheduled("queue://salaries", id);
  expect(takeDenials()).toEqual([expect.stringContaining("may not dynamodb:UpdateItem")]);
});

test("a call outside a client's grant is reported", async () => {
  const producer = await open("us", grantSendByName, "topic://prices.*");
  await producer.publish("salaries", "1");
  expect(takeDenials()).toEqual([
    expect.stringMatching(/application may not sns:Publish .*t-salaries$/),
  ]);
});

test("the read-only role sees a bridge's status, but cannot change it or read messages", async () => {
  const { env } = getOptions("us", getRole(readOnlyRoleArn));
  const admin = await connectAdmin({
    network: "net",
    brokers: [{ broker: "us", region: regions.us }],
    env,
  });
  expect((await admin.status()).bridges).toMatchObject([{ status: { state: "running" } }]);
  await Promise.all([
    admin.listDestinations(),
    admin.listConsumers(),
    admin.listDurables(),
    admin.listLinks(),
    admin.why({ destination: "orders.new", from: "us", to: "us" }),
    admin.listDemand({ destination: "orders.new" }),
  ]);
  expect(await admin.listTraffic()).toMatchObject({ items: [{ source: "local" }] });
  const bridge = await admin.getBridge("move");
  expect(await bridge.status()).toMatchObject({ parked: 0 });
  expect(takeDenials()).toEqual([]);

  await bridge.start();
  await admin.listDeadLetters({ broker: "us", queue: "system" });
  expect(takeDenials()).toEqual([
    expect.stringContaining("viewers may not lambda:InvokeFunction"),
    expect.stringContaining("viewers may not sqs:ReceiveMessage"),
  ]);
});

test("only the operator role may redrive to a feed", async () => {
  const operator = getRole(operatorsRoleArn);
  const { env } = getOptions("us", operator);
  const sqs = createSqsClients(readAwsSetup(env))(regions.us);
  onTestFinished(() => sqs.destroy());
  const QueueUrl = `${network.endpoints.sqs}/${accountId}/spanmq-net-us-sys-dead-letters`;
  const to = `arn:aws:sqs:${regions.us}:${accountId}:spanmq-net-us-sys-feed`;
  const colleague = { ...operator, caller: { role: `arn:aws:iam::${accountId}:role/colleague` } };
  for (const role of [operator, colleague]) {
    await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: "lost" }));
    const admin = await connectAdmin(getOptions("us", role));
    await admin.redrive({ broker: "us", queue: "system", to });
  }
  expect(takeDenials()).toEqual([`${colleague.caller.role} may not sqs:SendMessage on ${to}`]);
});

test("a virtual topic needs grants only on the topic and the consumer's queue", async () => {
  const consumer = await open("us", grantConsumeByName, "Consumer.A.>");
  const producer = await open("us", grantSendByName, "topic://VirtualTopic.news");
  const received: string[] = [];
  await consumer.consume("Consumer.A.VirtualTopic.news", ({ text }) => received.push(text));
  await consumer.ready({ timeout: longWait.timeout });
  await producer.publish("VirtualTopic.news", "copied");
  await eventually(() => received).toContain("copied");
});

test("the operator role may purge a queue and run the doctor", async () => {
  const { env } = getOptions("us", getRole(operatorsRoleArn));
  const brokers = [{ broker: "us", region: regions.us }];
  const admin = await connectAdmin({ network: "net", brokers, env });
  await admin.purge({ broker: "us", destination: "orders.fifo" });
  await admin.doctor({ broker: "us" });
  expect(listRecordedAccesses().map(describeAccess)).toContain(
    `${operatorsRoleArn} lambda:GetAccountSettings *`,
  );
});

test("dispatch may confirm a subscription to its peer's topic", async () => {
  const { sqs } = network.clientsFor(regions.eu);
  const TopicArn = `arn:aws:sns:${regions.us}:${accountId}:spanmq-net-us-t-prices-gold`;
  const QueueUrl = `${network.endpoints.sqs}/${accountId}/spanmq-net-eu-in-us-us_-eu`;
  const MessageBody = JSON.stringify({ Type: "SubscriptionConfirmation", TopicArn, Token: "t" });
  await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody }));
  await eventually(() => listRecordedAccesses().map(describeAccess).join()).toContain(
    `eu-dispatch sns:ConfirmSubscription ${TopicArn}`,
  );
});

test.each(["queue", "topic"] as const)("control removes an inactive %s", async (kind) => {
  const producer = await open("us", grantSendByName, `${kind}://idle`);
  await (kind === "queue" ? producer.send("idle", "x") : producer.publish("idle", "x"));
  const { sqs, dynamodb: dynamo } = network.clientsFor(regions.us);
  const urlPrefix = `${network.endpoints.sqs}/${accountId}/spanmq-net-us-`;
  const rows = destinationRows(
    createDynamoStateStore({ dynamo, table: "spanmq-net-us-sys-brain", now: Date.now }),
  );
  const destination = toDestinationKey({ kind, name: "idle" });
  await eventually(() => rows.read(destination)).toBeDefined();
  if (kind === "queue") await receiveBodies(sqs, `${urlPrefix}q-idle`, 1, longWait.timeout);
  // A removal takes five minutes, so each phase is backdated.
  await eventually(async () => {
    const row = await rows.read(destination);
    if (!row) return "removed";
    const { inactivity } = row.value;
    if (inactivity?.since && inactivity.phase !== "deleting")
      await rows.tryWrite(
        destination,
        { ...row.value, inactivity: { ...inactivity, since: 0 } },
        row,
      );
    const MessageBody = JSON.stringify({ event: "judge", destination });
    await sqs.send(new SendMessageCommand({ QueueUrl: `${urlPrefix}sys-control`, MessageBody }));
    return inactivity?.phase;
  }).toBe("removed");
  expect(listRecordedAccesses().map(describeAccess)).toContainEqual(
    expect.stringMatching(new RegExp(`us-control \\w+:Delete${kind} .*-idle$`, "i")),
  );
});

test("control may not block a declared queue", async () => {
  const control = getRole(`arn:aws:iam::${accountId}:role/spanmq-net-us-control`);
  const { addresses, sqs, sns } = await (await openNetwork(getOptions("us", control))).open("us");
  const guard = createDestinationGuard({ addressResolver: async () => addresses, sqs, sns });
  await guard.blockSends({ kind: "queue", name: "outbox" });
  expect(takeDenials()).toEqual([expect.stringContaining("may not sqs:SetQueueAttributes")]);
});

test("a CLI process is reported once its role loses a statement", async () => {
  const { caller, statements } = getRole(operatorsRoleArn);
  const kept = statements.filter(({ Action }) => !Action.includes("sns:Publish"));
  const { env } = getOptions("us", { caller, statements: kept });
  await runCli(["send", "--network", "net", "--broker", "us", "topic://prices.gold", "1"], { env });
  await checkChildCalls();
  expect(takeDenials()).toEqual([expect.stringContaining("operators may not sns:Publish")]);
});

function getOptions(broker: Broker, role: Principal) {
  return {
    network: "net",
    broker,
    env: { ...network.environmentFor(regions[broker]), ...createSession(role) },
  };
}

async function open(
  broker: Broker,
  grant: typeof grantSendByName,
  ...names: string[]
): Promise<Client> {
  const role = createApplicationRole(configuration, broker, (grantee, { local }) =>
    grant(grantee, local, names),
  );
  const connection = await connect(getOptions(broker, role));
  onTestFinished(() => connection.close());
  return connection;
}

/** The emulators have one account. This moves each recorded ARN to its broker's own account. */
function listCrossAccountAccesses(): RecordedAccess[] {
  return listRecordedAccesses()
    .map((access) =>
      JSON.stringify(access).replace(/:0{12}:(?=[a-z/:]*spanmq-net-(us|eu)-)/g, (_, broker) =>
        broker === "us" ? `:${usAccount}:` : `:${euAccount}:`,
      ),
    )
    .filter((text) => text.includes(usAccount) && text.includes(euAccount))
    .map((text) => JSON.parse(text));
}

function evaluateInTwoAccounts(accesses: readonly RecordedAccess[]): string[] {
  const templates = Object.values(buildTestStacks(configuration)).map((stack) =>
    resolveTemplate(stack),
  );
  const registry = new ResourceRegistry();
  for (const template of templates) registry.addTemplate(template);
  return accesses.flatMap(({ caller, ...access }) =>
    registry.listDenials(
      "role" in caller ? getRole(caller.role, templates) : { caller, statements: [] },
      access,
    ),
  );
}

function describeAccess({ caller, action, resource }: RecordedAccess): string {
  return `${"role" in caller ? caller.role : caller.service} ${action} ${resource}`;
}
