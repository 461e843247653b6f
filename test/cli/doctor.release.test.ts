import { ListSubscriptionsByTopicCommand, UnsubscribeCommand } from "@aws-sdk/client-sns";
import { GetQueueUrlCommand, ReceiveMessageCommand, SendMessageCommand } from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { connect } from "../../client/index.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { type LocalNetwork, startNetwork } from "../../local/network.ts";
import { createDirectory, runCli } from "./run-cli.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

const configuration: NetworkInput = {
  network: "net",
  bestEffortFifoQueues: ["jobs.fifo"],
  brokers: {
    us: {
      region: "us-east-1",
      queues: [{ name: "orders", arn: "arn:aws:sqs:us-east-1:111122223333:legacy" }, "jobs.fifo"],
      topics: [{ name: "news", arn: "arn:aws:sns:us-east-1:111122223333:news" }],
      subscriptionGrace: 0,
    },
    eu: {
      region: "eu-west-1",
      queues: ["jobs.fifo"],
      consumers: [{ destination: "topic://news" }],
    },
  },
  links: ["us <-> eu"],
};
const cwd = createDirectory({
  "network.jsonc": configuration,
  "declared.jsonc": {
    ...configuration,
    brokers: {
      us: {
        region: "us-east-1",
        queues: ["late", "unused"],
        consumers: [{ destination: "topic://late" }],
        adoptedDestinations: ["earlier"],
      },
      eu: { region: "eu-west-1", queues: ["jobs.fifo"], adoptedDestinations: ["jobs.fifo"] },
      ap: { region: "ap-south-1", queues: ["late"] },
    },
  },
  "next.jsonc": {
    ...configuration,
    brokers: { ...configuration.brokers, ap: { region: "ap-south-1" } },
  },
});
let network: LocalNetwork;

beforeAll(async () => {
  // A tick could restore the subscription that one test deletes.
  network = await startNetwork(configuration, { tick: false });
  expect(await network.waitForRouting(120_000)).toEqual([]);
});
afterAll(() => network?.stop());

test("times each link, and neither adds nor receives a message in a user's queue", async () => {
  const { sqs } = network.clientsFor("us-east-1");
  const QueueUrl = `${network.endpoints.sqs}/000000000000/legacy`;
  await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: "mine" }));
  const { stdout, code } = await run("doctor");
  expect(stdout.match(/Round trip to (us|eu) in \d+ ms/g)).toHaveLength(2);
  expect(stdout.match(/^ok +(us|eu) +(configuration|concurrency)/gm)).toHaveLength(6);
  expect(stdout.match(/its policy admits the broker/g)).toHaveLength(2);
  expect(stdout.match(/^ok +(us|eu) +(fifo|topics)/gm)).toHaveLength(4);
  expect(code).toBe(0);
  const receive = new ReceiveMessageCommand({
    QueueUrl,
    MaxNumberOfMessages: 10,
    MessageSystemAttributeNames: ["ApproximateReceiveCount"],
  });
  expect((await sqs.send(receive)).Messages).toMatchObject([
    { Body: "mine", Attributes: { ApproximateReceiveCount: "1" } },
  ]);
});

test("lists the open steps of the checklist, and fails on them only with --production", async () => {
  expect(await run("doctor")).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^us +alarms +Set deployment.alarmTopic/m),
  });
  expect(await run("doctor", "--production")).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^warning +us +production alarms/m),
  });
});

test("fails for a broker that is in the file but not deployed, and checks the others", async () => {
  const { stdout, code } = await run("doctor", "--config", "next.jsonc", "--json");
  expect(JSON.parse(stdout).checks).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ broker: "ap", kind: "broker", result: "error" }),
      expect.objectContaining({ broker: "us", subject: "file", result: "warning" }),
      expect.objectContaining({ broker: "eu", kind: "link", latencyMs: expect.any(Number) }),
    ]),
  );
  expect(code).toBe(1);
});

test("check --deployed names the destinations to adopt, and skips a new broker", async () => {
  const env = network.environmentFor("us-east-1");
  await using connection = await connect({ network: "net", broker: "us", env });
  await connection.send("late", "creates the queue");
  await connection.publish("late", "creates the topic");
  const { sqs } = network.clientsFor("us-east-1");
  const findQueue = new GetQueueUrlCommand({ QueueName: "spanmq-net-us-q-late" });
  await vi.waitFor(() => sqs.send(findQueue), 60_000);
  const { stdout, code } = await run("check", "declared.jsonc", "--deployed", "--json");
  expect(JSON.parse(stdout).errors).toEqual([
    expect.stringContaining(
      '"adoptedDestinations": ["queue://earlier","queue://late","topic://late"]',
    ),
    expect.stringMatching(/^brokers.eu: queue:..jobs.fifo .* remove it/),
  ]);
  expect(code).toBe(1);
});

test("fails if a link's SNS subscription was deleted", async () => {
  const { sns } = network.clientsFor("us-east-1");
  const TopicArn = "arn:aws:sns:us-east-1:000000000000:news";
  const { Subscriptions = [] } = await sns.send(new ListSubscriptionsByTopicCommand({ TopicArn }));
  for (const { SubscriptionArn } of Subscriptions)
    await sns.send(new UnsubscribeCommand({ SubscriptionArn }));
  const stdout = expect.stringContaining("SNS lacks a subscription of topic://news");
  expect(await run("doctor")).toMatchObject({ code: 1, stdout });
});

test("repeats the connection flags in the command that starts a stopped link", async () => {
  await run("link", "stop", "us:us-eu", "--yes");
  const { stdout } = await run("doctor", "--config", "network.jsonc");
  expect(stdout).toContain('spanmq link start "us -> eu" --config network.jsonc');
});

function run(...args: string[]) {
  return runCli(args, { cwd, env: network.environmentFor("us-east-1") as Record<string, string> });
}
