import { InvokeCommand } from "@aws-sdk/client-lambda";
import { ListSubscriptionsCommand, ListTopicsCommand } from "@aws-sdk/client-sns";
import {
  CreateQueueCommand,
  ListQueuesCommand,
  PurgeQueueCommand,
  SendMessageCommand,
} from "@aws-sdk/client-sqs";
import { GetParameterCommand } from "@aws-sdk/client-ssm";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { createDynamoStateStore } from "../../aws/dynamodb/state-store.ts";
import { connect } from "../../client/connect.ts";
import { type LocalNetwork, startNetwork } from "../../local/network.ts";
import { eventually } from "../support/eventually.ts";
import { queueUrl } from "../support/queue-url.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

const regions = { us: "us-east-1", eu: "eu-west-1" };
type Broker = keyof typeof regions;
const brokerSettings = {
  us: { region: regions.us, subscriptionGrace: 0 },
  eu: { region: regions.eu, subscriptionGrace: 0 },
};

let network: LocalNetwork;
beforeAll(async () => {
  network = await startNetwork({
    network: "test",
    brokers: {
      us: { ...brokerSettings.us, queues: ["declared"], topics: ["prices"] },
      eu: brokerSettings.eu,
    },
    links: ["us <-> eu"],
  });
});
afterAll(() => network.stop());

function clients(broker: Broker) {
  return network.clientsFor(regions[broker]);
}

function openStateStore(broker: Broker) {
  return createDynamoStateStore({
    dynamo: clients(broker).dynamodb,
    table: `spanmq-test-${broker}-sys-brain`,
    now: Date.now,
  });
}

/** Sends Delete to the deployment function, as CloudFormation does, and returns any error text. */
async function destroy(broker: Broker): Promise<string | undefined> {
  const config = JSON.stringify(
    (await openStateStore(broker).read("broker", "", "broker"))?.value.config,
  );
  const event = {
    RequestType: "Delete",
    PhysicalResourceId: `spanmq-test-${broker}`,
    ResourceProperties: { slice: config },
  };
  const FunctionName = `spanmq-test-${broker}-deployment`;
  const { Payload } = await clients(broker).lambda.send(
    new InvokeCommand({ FunctionName, Payload: JSON.stringify(event) }),
  );
  return JSON.parse(Buffer.from(Payload ?? []).toString())?.errorMessage;
}

/** Lists the queues and topics with a broker's prefix that its stack did not create. */
async function listDynamicResources(broker: Broker): Promise<readonly string[]> {
  const { QueueUrls = [] } = await clients(broker).sqs.send(
    new ListQueuesCommand({ QueueNamePrefix: `spanmq-test-${broker}-` }),
  );
  const { Topics = [] } = await clients(broker).sns.send(new ListTopicsCommand({}));
  const names = [...QueueUrls, ...Topics.map(({ TopicArn = "" }) => TopicArn)].map(
    (text) => text.split(/[/:]/).at(-1) ?? "",
  );
  return names.filter(
    (name) =>
      name.startsWith(`spanmq-test-${broker}-`) &&
      !/-(sys|in)-|-q-declared$|-us-t-prices$/.test(name),
  );
}

async function subscriptionsTo(broker: Broker): Promise<readonly string[]> {
  const { Subscriptions = [] } = await clients(broker).sns.send(new ListSubscriptionsCommand({}));
  return Subscriptions.flatMap(({ Endpoint = "" }) =>
    Endpoint.includes(`:spanmq-test-${broker}-`) ? Endpoint : [],
  );
}

describe("destroying two brokers in turn", () => {
  const unrelatedQueues = [
    "spanmq-test-us2-q-orders",
    "spanmq-test-us-mine",
    "spanmq-test-us-q-handmade",
  ];

  test("is refused while a queue holds a message, and the broker keeps working", async () => {
    const us = await connect({
      network: "test",
      broker: "us",
      env: network.environmentFor(regions.us),
    });
    const eu = await connect({
      network: "test",
      broker: "eu",
      env: network.environmentFor(regions.eu),
    });
    await us.subscribe("topic://prices", () => {});
    await us.consume("queue://orders", () => {}, { prefetchSize: 1 });
    await eu.subscribe("topic://prices", () => {});
    await eu.subscribe("topic://news", () => {});
    await Promise.all([us.ready(), eu.ready()]);
    for (const name of unrelatedQueues)
      await clients("us").sqs.send(new CreateQueueCommand({ QueueName: name }));
    await clients("us").sqs.send(
      new SendMessageCommand({
        QueueUrl: queueUrl("spanmq-test-us-q-declared"),
        MessageBody: "left",
      }),
    );
    expect((await listDynamicResources("us")).length).toBeGreaterThan(2);
    expect(await subscriptionsTo("us")).not.toEqual([]);

    const refusal = await destroy("us");
    expect(refusal).toMatch(
      /^broker us still holds messages[^:]*: spanmq-test-us-q-declared \(1\)\. .*destroy again/,
    );
    const links = async () => [
      (await openStateStore("us").list("link", ""))[0]?.value.state,
      (await openStateStore("eu").list("link", ""))[0]?.value.state,
    ];
    await eventually(links).toEqual(["started", "started"]);
    await eventually(async () =>
      (await subscriptionsTo("us")).some((queue) => queue.endsWith("-in-eu-us_-eu")),
    ).toBe(true);
    await us.close();
    await eu.close();
    // Wait for the unsubscribe, which a closing broker would postpone. On AWS the subscription
    // would be deleted with its topic, but no stack is deleted here.
    await eventually(async () =>
      (await subscriptionsTo("us")).filter((queue) => queue.includes("-us-s-")),
    ).toEqual([]);
  });

  test("deletes an empty broker's dynamic resources and key, but no unrelated queues", async () => {
    await clients("us").sqs.send(
      new PurgeQueueCommand({ QueueUrl: queueUrl("spanmq-test-us-q-declared") }),
    );
    expect(await destroy("us")).toBeUndefined();
    expect((await listDynamicResources("us")).toSorted()).toEqual([
      "spanmq-test-us-mine",
      "spanmq-test-us-q-handmade",
    ]);
    await expect(
      clients("us").ssm.send(new GetParameterCommand({ Name: "/spanmq/test/us/signing-key" })),
    ).rejects.toThrow("not found");
  });

  test("is idempotent", async () => {
    expect(await destroy("us")).toBeUndefined();
  });

  test("removes the peer's subscriptions and stops control from creating resources", async () => {
    await eventually(() => subscriptionsTo("us")).toEqual([]);
    await network.tickNow("us");
    await network.tickNow("eu");
    expect((await listDynamicResources("us")).toSorted()).toEqual([
      "spanmq-test-us-mine",
      "spanmq-test-us-q-handmade",
    ]);
  });

  test("succeeds for the second broker", async () => {
    expect(await destroy("eu")).toBeUndefined();
    expect(await listDynamicResources("eu")).toEqual([]);
  });
});
