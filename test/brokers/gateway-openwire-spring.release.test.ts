import { afterAll, beforeAll, describe, test, vi } from "vitest";
import type { Client } from "../../client/index.ts";
import type { Gateway } from "../../gateway/index.ts";
import type { LocalNetwork } from "../../local/network.ts";
import type { JmsMessage } from "./support/jms-client.ts";
import { startOpenWireGateway } from "./support/openwire.ts";
import { samples } from "./support/samples.ts";
import { type SpringApp, startSpringApp } from "./support/spring.ts";
import { connectTo, regions, startTwoRegions } from "./support/two-regions.ts";

const wait = { timeout: 80_000, interval: 100 };

let network: LocalNetwork;
let gateways: Gateway[] = [];
/** Spring Boot applications, each on its own region's gateway. Only `eu` has listeners. */
let us: SpringApp;
let eu: SpringApp;
let usClient: Client;

beforeAll(async () => {
  network = await startTwoRegions();
  gateways = await Promise.all(
    Object.entries(regions).map(([broker, region]) =>
      startOpenWireGateway(network, { broker, region }),
    ),
  );
  const [usUrl = "", euUrl = ""] = gateways.map(({ openwireUrl }) => openwireUrl);
  [us, eu, usClient] = await Promise.all([
    startSpringApp("producer", usUrl),
    startSpringApp("consumer", `failover:(${euUrl})`),
    connectTo(network, "us"),
  ]);
});

afterAll(async () => {
  await Promise.all([us?.stop(), eu?.stop(), usClient?.close()]);
  await Promise.all(gateways.map((gateway) => gateway.close()));
  await network?.stop();
});

describe.concurrent("Spring Boot's ActiveMQ starter with its defaults, in two regions", () => {
  test.for([
    ["delivers what JmsTemplate sends to a @JmsListener", "orders", [1]],
    ["redelivers a message when its listener throws", "payments", [1, 2]],
  ] as const)("%s", async ([, queue, counts], { expect }) => {
    await us.convertAndSend(queue, "one");

    const listHandled = async () =>
      (await eu.listHandled()).filter((line) => line.startsWith(queue));
    const expected = counts.map((count) => `${queue} one ${count}`);
    await vi.waitFor(async () => expect(await listHandled()).toEqual(expected), wait);
  });

  test("returns a listener's reply through a temporary queue", async ({ expect }) => {
    for (const body of ["tea", "coffee"]) {
      const { requestId, reply } = await us.sendAndReceive("quotes", { body });
      expect(reply).toMatchObject({ body: `quote for ${body}`, correlationId: requestId });
    }
  });

  test("lets a listener answer the SpanMQ client's request", async ({ expect }) => {
    const reply = await usClient.request("quotes", "cocoa", { timeout: wait.timeout });
    expect(reply.text).toBe("quote for cocoa");
  });

  test("keeps each message's body type, headers and properties", async ({ expect }) => {
    // The starter's client deserializes no object by default.
    const messages: JmsMessage[] = samples.filter(({ kind }) => kind !== "object");
    const sent = await us.send("types", messages);
    const received = await eu.receive("types", messages.length);

    const inOrder = sent.map(({ id }) => received.find((message) => message.id === id));
    expect(inOrder).toMatchObject(messages);
    // OpenWire does not carry the JMSDeliveryTime.
    expect(inOrder).toMatchObject(sent.map(({ deliveryTime: _time, ...headers }) => headers));
  });
});
