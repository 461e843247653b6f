import { InvokeCommand } from "@aws-sdk/client-lambda";
import {
  DeleteMessageCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  TagQueueCommand,
} from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { connectAdmin } from "../../admin/connect.ts";
import { connect } from "../../client/connect.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { type LocalNetwork, startNetwork } from "../../local/network.ts";
import { aBrokerConfig } from "../support/broker-config.ts";
import { eventually } from "../support/eventually.ts";
import { waitForIdleNetwork } from "../support/idle-network.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

function aNetwork(us: object): NetworkInput {
  return {
    network: "test",
    brokers: {
      us: { region: "us-east-1", queues: ["orders"], ...us },
      eu: { region: "eu-west-1", queues: ["orders"] },
    },
  };
}

function withLink(connector: object = {}) {
  return aNetwork({ networkConnectors: [{ name: "us-eu", to: "eu", ...connector }] });
}

const local = aNetwork({});

let network: LocalNetwork;
beforeAll(async () => {
  // The local runtime cannot update a stack. Create the link's queues at the start, and simulate
  // updates by invoking the deployment function.
  network = await startNetwork(withLink(), { timeoutSeconds: 3 });
});
afterAll(() => network.stop());

const regions = { us: "us-east-1", eu: "eu-west-1" };
type Broker = keyof typeof regions;

async function update(
  broker: Broker,
  input: NetworkInput,
  settings: object = {},
): Promise<string | undefined> {
  const config = JSON.stringify({ ...aBrokerConfig(input, broker), ...settings });
  const event = {
    RequestType: "Update",
    PhysicalResourceId: `spanmq-test-${broker}`,
    ResourceProperties: { slice: config },
  };
  const { lambda } = network.clientsFor(regions[broker]);
  const FunctionName = `spanmq-test-${broker}-deployment`;
  const { Payload } = await lambda.send(
    new InvokeCommand({ FunctionName, Payload: JSON.stringify(event) }),
  );
  return JSON.parse(Buffer.from(Payload ?? []).toString())?.errorMessage;
}

const address = "http://sqs/000000000000/spanmq-test-us-q-orders";
const sent: string[] = [];

async function sendDirect(...bodies: readonly string[]) {
  const { sqs } = network.clientsFor("us-east-1");
  for (const MessageBody of bodies)
    await sqs.send(new SendMessageCommand({ QueueUrl: address, MessageBody }));
  sent.push(...bodies);
}

/** The bodies that a plain SDK consumer in us has received. */
const polled: string[] = [];

async function poll(total: number) {
  const { sqs } = network.clientsFor("us-east-1");
  await eventually(async () => {
    const { Messages = [] } = await sqs.send(
      new ReceiveMessageCommand({ QueueUrl: address, MaxNumberOfMessages: 10 }),
    );
    for (const { Body = "", ReceiptHandle } of Messages) {
      polled.push(Body);
      await sqs.send(new DeleteMessageCommand({ QueueUrl: address, ReceiptHandle }));
    }
    return polled.length;
  }).toBe(total);
}

test("adding and removing a link keeps a queue's URL and delivers each message once", async () => {
  for (const broker of ["us", "eu"] as const)
    expect(await update(broker, local, { removalPolicy: "destroy" })).toBeUndefined();
  const eu = await connect({
    network: "test",
    broker: "eu",
    env: network.environmentFor("eu-west-1"),
  });
  const remoteBodies: string[] = [];
  await eu.consume("queue://orders", ({ text }) => void remoteBodies.push(text));
  await eu.ready();
  await sendDirect("local 1", "local 2");
  await poll(2);

  for (const broker of ["us", "eu"] as const)
    expect(await update(broker, withLink())).toBeUndefined();
  await sendDirect("networked 1", "networked 2");
  await eventually(async () => {
    await network.tickNow("us");
    return remoteBodies.toSorted();
  }).toEqual(["networked 1", "networked 2"]);
  expect(await update("eu", local)).toMatch(/link us:us-eu hasn't stopped at us/);

  for (const broker of ["us", "eu"] as const)
    expect(await update(broker, withLink({ removed: true }))).toBeUndefined();
  expect(await update("us", local)).toMatch(/link us:us-eu is draining/);
  const removeLinkAt = (broker: Broker) =>
    eventually(async () => {
      await network.tickNow("us");
      return update(broker, local);
    }).toBeUndefined();
  await removeLinkAt("us");
  await removeLinkAt("eu");
  await sendDirect("local 3");
  await poll(3);
  await waitForIdleNetwork(network, /-q-orders$/);
  await eu.close();
  expect([...polled, ...remoteBodies].toSorted()).toEqual(sent.toSorted());
});

test("the tag that a refusal prints forces the update", async () => {
  for (const broker of ["eu", "us"] as const)
    expect(await update(broker, withLink())).toBeUndefined();
  const env = network.environmentFor("us-east-1");
  const admin = await connectAdmin({ network: "test", broker: "us", env });
  await eventually(async () => {
    await network.tickNow("us");
    return (await admin.listLinks({ broker: "us" })).items[0]?.state;
  }).toBe("started");
  const refusal = (await update("us", local)) ?? "";
  const [, QueueUrl, key = "", value = ""] =
    /--queue-url (\S+) --tags (\S+)=(\w+)$/.exec(refusal) ?? [];
  const { sqs } = network.clientsFor("us-east-1");
  await sqs.send(new TagQueueCommand({ QueueUrl, Tags: { [key]: value } }));
  expect(await update("us", local)).toBeUndefined();
});
