import { DeleteTopicCommand } from "@aws-sdk/client-sns";
import {
  DeleteQueueCommand,
  GetQueueAttributesCommand,
  SendMessageCommand,
} from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { openNetwork } from "../../admin/shared/network.ts";
import { createDestinationGuard } from "../../aws/destinations/guard.ts";
import { createSqsClients } from "../../aws/shared/clients.ts";
import { readAwsSetup } from "../../aws/shared/setup.ts";
import { type Connection, connect } from "../../client/index.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import {
  grantConsumeByName,
  grantRequestByName,
  grantSendByName,
} from "../../infra/iam/destination-grants.ts";
import { type EmbeddedNetwork, startNetwork } from "../../local/network.ts";
import { accountId } from "../../local/template/resource-type.ts";
import { eventually, longWait } from "../support/eventually.ts";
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

let network: EmbeddedNetwork;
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

// A real removal takes five minutes, so this test makes its calls with the control role.
test("control may remove inactive destinations, but may not block a declared one", async () => {
  const producer = await open("us", grantSendByName, "idle", "topic://idle");
  await Promise.all([producer.send("idle", "x"), producer.publish("idle", "x")]);
  const control = getRole(`arn:aws:iam::${accountId}:role/spanmq-net-us-control`);
  const { addresses, sqs, sns } = await (await openNetwork(getOptions("us", control))).open("us");
  const guard = createDestinationGuard({ addressResolver: async () => addresses, sqs, sns });
  const queue = { kind: "queue", name: "idle" } as const;
  const topic = { kind: "topic", name: "idle" } as const;
  const { own } = addresses;
  const QueueUrl = own.queueUrl(own.queue("idle"));
  await eventually(
    async () =>
      (await sqs.send(new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ["All"] })))
        .Attributes,
  ).toMatchObject({ ApproximateNumberOfMessages: "1" });
  expect([await guard.inspect(queue), await guard.inspect(topic)]).toEqual(["open", "open"]);
  await guard.blockSends(queue);
  await guard.allowSends(queue);
  await sqs.send(new DeleteQueueCommand({ QueueUrl }));
  await sns.send(new DeleteTopicCommand({ TopicArn: own.destinationArn(topic) }));
  expect(takeDenials()).toEqual([]);

  await guard.blockSends({ kind: "queue", name: "outbox" });
  expect(takeDenials()).toEqual([expect.stringContaining("may not sqs:SetQueueAttributes")]);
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
): Promise<Connection> {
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
