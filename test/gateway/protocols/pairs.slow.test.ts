import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { createGateway, type Gateway } from "../../../gateway/index.ts";
import { twoRegions, useNetwork } from "../../client/test-network.ts";
import { longWait } from "../../support/eventually.ts";
import { connectOpenWire } from "../../support/openwire-client.ts";
import { connectStomp } from "../../support/stomp-client.ts";
import { type Application, connectors, type PlainMessage, toApplication } from "./applications.ts";

const kinds = ["AMQP", "OpenWire", "STOMP", "the client"] as const;
const network = useNetwork(twoRegions(), []);
const gateways = new Map<string, Gateway>();
const applications = new Map<string, Application>();
const problems: string[] = [];

beforeAll(async () => {
  for (const broker of ["us", "eu"]) {
    const gateway = await createGateway({
      ...{ network: "test", broker, env: network.env(broker), drainTimeoutMs: 0 },
      ...{ port: 0, openwirePort: 0, stompPort: 0 },
      onProblem: ({ message }) => problems.push(`${broker}: ${message}`),
    });
    gateways.set(broker, gateway);
    applications.set(`AMQP ${broker}`, await connectors.AMQP(gateway.port));
    applications.set(`OpenWire ${broker}`, await connectors.OpenWire(gateway.openwirePort ?? 0));
    applications.set(`STOMP ${broker}`, await connectors.STOMP(gateway.stompPort ?? 0));
    applications.set(`the client ${broker}`, toApplication(await network.connectTo(broker)));
  }
});

afterAll(() => Promise.all([...gateways.values()].map((gateway) => gateway.close())));

const text = {
  body: "héllo 😀",
  correlationId: "c-1",
  type: "order",
  priority: 7,
  groupId: "g",
  note: "é b",
};
const bytes = { body: Buffer.from([0, 255, 10, 0]), correlationId: "c-2", priority: 0 };

describe.concurrent.for(["us", "eu"])("a consumer in %s", (broker) => {
  test.for(kinds)(
    "that uses %s gets and answers the messages of each kind in us",
    async (kind, { expect }) => {
      const queue = `pairs.${broker}.${kinds.indexOf(kind)}`;
      const consumer = applications.get(`${kind} ${broker}`) as Application;
      const received: PlainMessage[] = [];
      await consumer.consume(consumer.toAddress(queue), (message) => received.push(message));

      async function exchange(producerKind: string) {
        const producer = applications.get(`${producerKind} us`) as Application;
        const replies: PlainMessage[] = [];
        const replyTo = await producer.createTemporaryQueue((reply) => replies.push(reply));
        const namedReplyTo = (application: Application) => application.toAddress("answers");
        const [first, second] = [text, bytes].map((message) => ({
          ...message,
          correlationId: `${message.correlationId} ${producerKind}`,
        })) as [PlainMessage, PlainMessage];
        await producer.send(producer.toAddress(queue), { ...first, replyTo });
        await producer.send(producer.toAddress(queue), {
          ...second,
          replyTo: namedReplyTo(producer),
        });

        const find = ({ correlationId }: PlainMessage) =>
          vi.waitUntil(
            () => received.find((each) => each.correlationId === correlationId),
            longWait,
          );
        const request = await find(first);
        expect(request, producerKind).toEqual({
          ...first,
          replyTo: expect.stringContaining("temp-queue"),
        });
        expect(await find(second), producerKind).toEqual({
          ...second,
          replyTo: namedReplyTo(consumer),
        });

        await consumer.send(request.replyTo ?? "", {
          body: "",
          correlationId: request.correlationId,
        });
        await vi.waitUntil(() => replies.length > 0, longWait);
        expect(replies).toMatchObject([{ body: "", correlationId: first.correlationId }]);
      }

      await Promise.all(kinds.map(exchange));
      expect(received).toHaveLength(2 * kinds.length);
    },
  );
});

test("a JMS map passes through a STOMP application with its types", async () => {
  const { openwirePort = 0, stompPort = 0 } = gateways.get("us") ?? {};
  const [jms, stomp] = await Promise.all([connectOpenWire(openwirePort), connectStomp(stompPort)]);
  const body = { type: "map", entries: { count: { type: "int", value: 2 } } } as const;
  const properties = {
    large: { type: "long", value: "9007199254740993" },
    "content-length": { type: "int", value: 1 },
  } as const;
  await jms.send("maps", body, { properties });
  const { text, headers } = await (await stomp.subscribe("/queue/maps")).take(1);
  expect(JSON.parse(text)).toEqual(body.entries);
  expect(headers).toMatchObject({ SpanMQ_BodyType: "map", large: "9007199254740993" });
  await stomp.send("/queue/returned", text, { SpanMQ_BodyType: "map" });
  expect((await (await jms.consume("returned")).next()).body).toEqual(body);
});

test("each gateway warns once about groups without a policy, and once about order", () => {
  const warnings = ["eu", "us"].flatMap((broker) => [
    expect.stringMatching(`^${broker}: .*JMSXGroupID.*messageGroups`),
    expect.stringMatching(`^${broker}: .*standard queues keep no order.*--fifo`),
  ]);
  expect(problems).toEqual(expect.arrayContaining(warnings));
  expect(problems).toHaveLength(warnings.length);
});

test("a gateway opens the OpenWire and STOMP ports only on request", async () => {
  await using gateway = await createGateway({
    network: "test",
    broker: "us",
    env: network.env("us"),
    port: 0,
  });
  expect([gateway.openwireUrl, gateway.stompUrl]).toEqual([undefined, undefined]);
  expect(gateways.get("us")).toMatchObject({
    openwireUrl: expect.stringMatching(/^tcp:\/\/127\.0\.0\.1:\d+$/),
    stompUrl: expect.stringMatching(/^stomp:\/\/127\.0\.0\.1:\d+$/),
  });
});
