import {
  GetQueueAttributesCommand,
  GetQueueUrlCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
} from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import {
  type Client,
  connect,
  type SpanMqMessage,
  UnrecoverableError,
} from "../../client/index.ts";
import { startNetwork } from "../../local/index.ts";
import { pace } from "../support/eventually.ts";

const region = "us-east-1";
const redeliveryPolicy = { maximumRedeliveries: 1, initialRedeliveryDelay: 0 };
const deadLetters: SpanMqMessage[] = [];
let network: Awaited<ReturnType<typeof startNetwork>>;
let client: Client;

beforeAll(async () => {
  vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
  vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");
  const us = {
    region,
    queues: ["browsed", "held", "strict.fifo", "ActiveMQ.DLQ"],
    topics: ["redriven", "news", "strict.news"],
    autoCreateDestinations: ["queue://>"],
    consumers: [{ destination: "queue://plain" }, { destination: "queue://plain.fifo" }],
    destinationPolicies: [
      { destination: "queue://>", redeliveryPolicy, visibilityTimeoutSeconds: 45 },
      { destination: "topic://>", redeliveryPolicy },
      {
        destination: "topic://redriven",
        redeliveryPolicy: { maximumRedeliveries: 0 },
        deadLetterStrategy: { sharedDeadLetterStrategy: { deadLetterQueue: "unread" } },
      },
      ...["queue://strict.>", "topic://strict.>"].map((destination) => ({
        destination,
        deadLetterStrategy: { sharedDeadLetterStrategy: { deadLetterQueue: "rejected" } },
      })),
      { destination: "queue://grouped", messageGroups: true },
      {
        destination: "queue://auto",
        redeliveryPolicy,
        visibilityTimeoutSeconds: 50,
        deadLetterStrategy: { sharedDeadLetterStrategy: { deadLetterQueue: "held" } },
      },
    ],
  };
  network = await startNetwork(
    { network: "n", bestEffortFifoQueues: ["strict.fifo", "plain.fifo"], brokers: { us } },
    { subscriptionGraceSeconds: 0 },
  );
  const env = network.environmentFor(region);
  client = await connect({ network: "n", broker: "us", env, clientID: "app", onProblem: () => {} });
  await client.consume("ActiveMQ.DLQ", (message) => deadLetters.push(message));
});

afterAll(async () => {
  await client?.close();
  await network?.stop();
});

function waitFor<T>(check: () => T | Promise<T>) {
  return vi.waitUntil(pace(check), { timeout: 60_000, interval: 100 });
}

function findDeadLetter(destination: string): SpanMqMessage | undefined {
  return deadLetters.find(({ originalDestination }) => originalDestination === destination);
}

async function openQueue(name: string) {
  const { sqs } = network.clientsFor(region);
  const { QueueUrl } = await sqs.send(new GetQueueUrlCommand({ QueueName: `spanmq-n-us-${name}` }));
  async function peek() {
    const input = { QueueUrl, VisibilityTimeout: 0, MessageAttributeNames: ["All"] };
    return (await sqs.send(new ReceiveMessageCommand(input))).Messages?.[0];
  }
  return { sqs, QueueUrl, peek };
}

function createFailingHandler() {
  const counts: number[] = [];
  function handler({ deliveryCount }: SpanMqMessage): never {
    counts.push(deliveryCount);
    throw new Error("bad order");
  }
  return { counts, handler };
}

describe.concurrent("on the emulators", () => {
  test("browsing uses up no deliveries, and the dead letter names its cause", async () => {
    const id = await client.send("browsed", "poison");
    for (let n = 0; n < 3; n++) await waitFor(async () => (await client.browse("browsed")).length);
    const { counts, handler } = createFailingHandler();
    await client.consume("browsed", handler);
    const deadLetter = await waitFor(() => findDeadLetter("queue://browsed"));
    expect([counts, deadLetter.id]).toEqual([[1, 2], id]);
    expect(deadLetter.properties.dlqDeliveryFailureCause).toContain("Error: bad order");
  });

  test("an auto-created queue follows its policy, and a redrive starts a new count", async () => {
    const { counts, handler } = createFailingHandler();
    await client.consume("auto", handler);
    await client.send("auto", "poison");
    const { Body, MessageAttributes } = await waitFor((await openQueue("q-held")).peek);
    expect(JSON.parse(MessageAttributes?.["SpanMQ.deadLetter"]?.StringValue ?? "")).toMatchObject({
      reason: "redelivery-limit",
      destination: "queue://auto",
    });
    const { sqs, QueueUrl } = await openQueue("sys-ingress");
    await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: Body, MessageAttributes }));
    await waitFor(() => counts.length === 4);
    expect(counts).toEqual([1, 2, 1, 2]);
    const { Attributes } = await sqs.send(
      new GetQueueAttributesCommand({
        QueueUrl: (await openQueue("q-auto")).QueueUrl,
        AttributeNames: ["All"],
      }),
    );
    expect(Attributes?.VisibilityTimeout).toBe("50");
  });

  test("each subscription has its own count and dead letter", async () => {
    const [durable, plain] = [createFailingHandler(), createFailingHandler()];
    await client.subscribeDurable("news", "audit", durable.handler);
    await client.subscribe("news", plain.handler);
    await client.ready();
    await client.publish("news", "headline");
    await waitFor(() => deadLetters.filter(({ text }) => text === "headline").length === 2);
    expect([...durable.counts, ...plain.counts]).toEqual([1, 2, 1, 2]);
  });

  test("a redrive reaches only the subscribers that failed", async () => {
    const received: string[] = [];
    function createHandler(name: string, failsOnce: boolean) {
      return ({ destination, text, properties, deliveryCount }: SpanMqMessage) => {
        const entry = `${name} ${destination} ${text} ${JSON.stringify(properties)} ${deliveryCount}`;
        const fails = failsOnce && !received.includes(entry);
        received.push(entry);
        if (fails) throw new Error("bad order");
      };
    }
    await client.subscribeDurable("redriven", "failing", createHandler("durable", true));
    await client.subscribeDurable("redriven", "healthy", createHandler("neighbour", false));
    await client.subscribe("redriven", createHandler("plain", true));
    await client.ready();
    await client.publish("redriven", "headline", { properties: { n: 1 } });
    const admin = await connectAdmin({
      network: "n",
      broker: "us",
      env: network.environmentFor(region),
    });
    const request = { broker: "us", queue: "unread" };
    await waitFor(async () => {
      const { items } = await admin.listDeadLetterQueues();
      return items.find(({ queue }) => queue === "queue://unread")?.messages === 2;
    });
    expect(await admin.redrive(request)).toMatchObject({ redriven: 2, failed: [] });
    await waitFor(() => received.length >= 5);
    expect(received.toSorted()).toEqual(
      ["durable", "durable", "neighbour", "plain", "plain"].map(
        (name) => `${name} topic://redriven headline {"n":1} 1`,
      ),
    );
  });

  test("an unrecoverable message is dead-lettered at once, and can be redriven", async () => {
    const handled: string[] = [];
    let isFixed = false;
    function handler(message: SpanMqMessage) {
      if (!isFixed) throw new UnrecoverableError("no such customer");
      handled.push(`${message.destination} ${message.json<{ id: number }>().id}`);
    }
    await client.consume("strict.jobs", handler);
    await client.consume("strict.fifo", handler);
    await client.subscribeDurable("strict.news", "strict", handler);
    await client.ready();
    await client.send("strict.jobs", { id: 1 });
    await client.send("strict.fifo", { id: 2 });
    await client.publish("strict.news", { id: 3 });
    const env = network.environmentFor(region);
    const admin = await connectAdmin({ network: "n", broker: "us", env });
    await waitFor(async () => {
      const { items } = await admin.listDeadLetterQueues();
      return items.find(({ queue }) => queue === "queue://rejected")?.messages === 3;
    });
    const request = { broker: "us", queue: "rejected", reason: "unrecoverable" };
    const explanation = "Rejected by its consumer: UnrecoverableError: no such customer";
    expect(await admin.listDeadLetters(request)).toMatchObject(Array(3).fill({ explanation }));
    isFixed = true;
    expect(await admin.redrive(request)).toMatchObject({ redriven: 3, failed: [] });
    await waitFor(() => handled.length === 3);
    expect(handled.toSorted()).toEqual([
      "queue://strict.fifo 2",
      "queue://strict.jobs 1",
      "topic://strict.news 3",
    ]);
  });

  test.for(["plain", "plain.fifo"])("SQS limits a plain consumer of %s", async (name) => {
    const { sqs, QueueUrl, peek } = await openQueue(`q-${name}`);
    const order = name.endsWith(".fifo") && { MessageGroupId: "g", MessageDeduplicationId: "1" };
    await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: "raw", ...order }));
    await expect(client.browse(name)).rejects.toMatchObject({ code: "BROWSE_UNSAFE" });
    let receives = 0;
    const { text } = await waitFor(async () => {
      if (await peek()) receives += 1;
      return findDeadLetter(`queue://${name}`);
    });
    expect([receives, text]).toEqual([2, "raw"]);
  });

  test("a standby takes over from an exclusive consumer", async () => {
    const seen: string[] = [];
    const owner = await client.consume("solo?consumer.exclusive=true", () => seen.push("owner"));
    await client.consume("solo", () => seen.push("standby"), { exclusive: true });
    for (const total of [2, 4]) {
      await client.ready();
      await Promise.all([client.send("solo", "a"), client.send("solo", "b")]);
      await waitFor(() => seen.length === total);
      await owner.close();
    }
    expect(seen).toEqual(["owner", "owner", "standby", "standby"]);
  });

  test("concurrent sends keep each group with one consumer", async () => {
    const seen: string[] = [];
    for (const name of ["x", "y"])
      await client.consume("grouped", ({ groupId }) => seen.push(`${name} ${groupId}`));
    await client.ready();
    await Promise.all(
      Array.from({ length: 40 }, (_, n) => client.send("grouped", "m", { groupId: `g${n % 5}` })),
    );
    await waitFor(() => seen.length === 40);
    expect(new Set(seen).size).toBe(5);
  });
});
