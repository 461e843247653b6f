import { GetQueueUrlCommand, ReceiveMessageCommand, SendMessageCommand } from "@aws-sdk/client-sqs";
import { afterAll, beforeAll, describe, test, vi } from "vitest";
import type { Client, SpanMqMessage } from "../../client/index.ts";
import type { LocalNetwork } from "../../local/network.ts";
import type { JmsMessage } from "./support/jms-client.ts";
import { emojiSamples, samples } from "./support/samples.ts";
import { type SpringApp, startSpringApp } from "./support/spring.ts";
import { connectTo, regions, startTwoRegions } from "./support/two-regions.ts";

const wait = { timeout: 80_000, interval: 100 };

let network: LocalNetwork;
/** Spring Boot applications, each on its own region's gateway. Only `eu` has listeners. */
let us: SpringApp;
let eu: SpringApp;
let usClient: Client;
let euClient: Client;

beforeAll(async () => {
  network = await startTwoRegions({ gateway: true });
  [us, eu, usClient, euClient] = await Promise.all([
    startSpringApp("producer", network.gatewayUrls.us ?? ""),
    startSpringApp("consumer", network.gatewayUrls.eu ?? ""),
    connectTo(network, "us"),
    connectTo(network, "eu"),
  ]);
});

afterAll(async () => {
  await Promise.all([us?.stop(), eu?.stop(), usClient?.close(), euClient?.close()]);
  await network?.stop();
});

async function listHandled(queue: string): Promise<string[]> {
  return (await eu.listHandled()).filter((line) => line.startsWith(`${queue} `));
}

async function findQueue(broker: "us" | "eu", name: string) {
  const { sqs } = network.clientsFor(regions[broker]);
  const command = new GetQueueUrlCommand({ QueueName: `spanmq-shop-${broker}-${name}` });
  return { sqs, QueueUrl: (await sqs.send(command)).QueueUrl };
}

describe.concurrent("Spring Boot with default settings, in two regions", () => {
  test("delivers what JmsTemplate sends to a @JmsListener", async ({ expect }) => {
    const orders = Array.from({ length: 10 }, (_, index) => `order-${index}`);
    for (const order of orders) await us.convertAndSend("orders", order);

    await vi.waitFor(async () => {
      const handled = await listHandled("orders");
      expect(handled.toSorted()).toEqual(orders.map((order) => `orders ${order} 1`));
    }, wait);
  });

  test("redelivers a message when its listener throws", async ({ expect }) => {
    await us.convertAndSend("payments", "payment");

    await vi.waitFor(async () => {
      expect(await listHandled("payments")).toEqual(["payments payment 1", "payments payment 2"]);
    }, wait);
  });

  test("returns a listener's reply, correlated by the JMSMessageID", async ({ expect }) => {
    const { requestId, reply } = await us.sendAndReceive("quotes", { body: "tea" });
    expect(reply).toMatchObject({ body: "quote for tea", correlationId: requestId });
  });
});

describe.concurrent("messages through Qpid JMS", () => {
  test("keep their body type, headers and typed properties", async ({ expect }) => {
    const all: JmsMessage[] = [
      ...samples,
      ...emojiSamples,
      { kind: "none" },
      { body: "", timeToLiveMs: 600_000 },
    ];
    const sent = await us.send("types", all);
    const received = await eu.receive("types", all.length);

    const inOrder = sent.map(({ id }) => received.find((message) => message.id === id));
    const expected = all.map(({ timeToLiveMs: _ttl, ...sample }) => sample);
    expect(inOrder).toMatchObject(expected);
    expect(inOrder.map((message) => message?.body)).toEqual(expected.map(({ body }) => body));
    expect(inOrder).toMatchObject(sent);
  });

  test("arrive after their delivery delay", async ({ expect }) => {
    const [sent] = await us.send("delayed", [{ body: "later", deliveryDelayMs: 4_000 }]);
    const received = await us.receive("delayed", 1);

    expect(received).toMatchObject([{ ...sent, body: "later" }]);
    expect(Date.now()).toBeGreaterThanOrEqual(sent?.deliveryTime ?? Number.NaN);
  });

  test("are selected by the JMSMessageID that their producer saw", async ({ expect }) => {
    const [, wanted] = await us.send("by.id", [{ body: "other" }, { body: "wanted" }]);
    const received = await eu.receive("by.id", 1, `JMSMessageID = '${wanted?.id}'`);
    expect(received).toMatchObject([{ body: "wanted" }]);
  });
});

describe.concurrent("JMS and the SpanMQ client", () => {
  test("the client reads a JMS request, and JMS reads the reply", async ({ expect }) => {
    const requests: SpanMqMessage[] = [];
    await euClient.consume("prices", async (request) => {
      requests.push(request);
      const properties = { total: 2n ** 53n + 1n, rate: { type: "float", value: 0.5 } } as const;
      await euClient.reply(request, { price: 3 }, { properties });
    });
    const properties = { count: "Short:2", total: "Long:9007199254740993", note: null };
    const message = { body: '{"item":"tea"}', type: "Price", priority: 4, properties };
    const { requestId, reply } = await us.sendAndReceive("prices", message);

    expect(requests).toMatchObject([{ jmsMessageId: requestId, type: "Price" }]);
    expect(requests[0]?.json()).toEqual({ item: "tea" });
    expect(requests[0]?.properties).toEqual({ count: 2, total: 2n ** 53n + 1n, note: null });
    expect(reply).toMatchObject({
      kind: "text",
      body: '{"price":3}',
      correlationId: requestId,
      properties: { total: "Long:9007199254740993", rate: "Float:0.5" },
    });
  });

  test("a @JmsListener answers the client's request", async ({ expect }) => {
    const options = { correlationId: "request 7", timeout: wait.timeout };
    const reply = await usClient.request("quotes", "coffee", options);
    expect(reply).toMatchObject({ text: "quote for coffee", correlationId: "request 7" });
  });
});

describe.concurrent("JMS and a plain AWS SDK", () => {
  test("JMS reads the body, and selects by the attributes", async ({ expect }) => {
    const { sqs, QueueUrl } = await findQueue("us", "sys-ingress");
    const MessageAttributes = {
      destination: { DataType: "String", StringValue: "queue://from.sdk" },
      color: { DataType: "String", StringValue: "red" },
      weight: { DataType: "Number", StringValue: "2.5" },
    };
    await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: "héllo", MessageAttributes }));

    expect(await eu.receive("from.sdk", 1, "color = 'red' AND weight > 2")).toMatchObject([
      { kind: "text", body: "héllo", properties: { color: "String:red", weight: "Double:2.5" } },
    ]);
  });

  test("the SDK reads a TextMessage's body and header", async ({ expect }) => {
    const [sent] = await us.send("plain", [{ body: "héllo", properties: { n: "Integer:5" } }]);

    const message = await vi.waitFor(async () => {
      const { sqs, QueueUrl } = await findQueue("eu", "q-plain");
      const input = { QueueUrl, MessageAttributeNames: ["All"] };
      const { Messages = [] } = await sqs.send(new ReceiveMessageCommand(input));
      expect(Messages).toHaveLength(1);
      return Messages[0];
    }, wait);
    expect(message?.Body).toBe("héllo");
    expect(JSON.parse(message?.MessageAttributes?.SpanMQ?.StringValue ?? "")).toMatchObject({
      jmsMessageId: sent?.id,
      properties: { n: ["i", 5] },
    });
  });
});
