import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { findFreePort } from "./support/broker.ts";
import { startGate } from "./support/gate.ts";
import { startGatewayProcess } from "./support/gateway-process.ts";
import { readServerIdentity } from "./support/java.ts";
import {
  createTexts,
  expectOnce,
  type PeerNetwork,
  peerLogin,
  startPeerNetwork,
  wait,
} from "./support/peer.ts";
import { regions } from "./support/two-regions.ts";

/** A killed gateway's consumers keep their messages for a visibility timeout. */
const visibilityWait = { ...wait, timeout: 300_000 };
const options = { timeout: 600_000 };
const count = 40;
let setup: PeerNetwork;

beforeAll(async () => {
  setup = await startPeerNetwork(6);
});
afterAll(() => setup?.stop());

/**
 * Sends through a queue and a durable subscription in each direction. `interrupt` runs while the
 * gate holds back messages and answers.
 *
 * @param once What SpanMQ's consumers must get only once.
 */
async function interruptTraffic(
  name: string,
  port: number,
  interrupt: (steps: { cut(): void; open(): void; reconnect(): Promise<unknown> }) => Promise<void>,
  once: "texts" | "copies" = "texts",
) {
  const { dc1, consume, send, waitForPeerConsumer } = setup;
  const gate = await startGate(port, "payload-");
  onTestFinished(() => gate.close());
  const open = () => gate.openUntil(Number.POSITIVE_INFINITY);
  open();
  const [queueIn, topicIn] = [`queue://${name}.in`, `topic://${name}.in`];
  const [queueOut, topicOut] = [`queue://${name}.out`, `topic://${name}.out`];
  const included = [`queue://${name}.>`, `topic://${name}.>`];
  const url = `tcp://127.0.0.1:${gate.port}`;
  const connect = () =>
    dc1.connect(name, url, { included, statics: [queueOut], options: { prefetchSize: 10 } });
  const consumeAtActiveMq = () =>
    Promise.all([dc1.consume(`${name}-q`, queueOut), dc1.consume(`${name}-t`, topicOut, true)]);
  await connect();
  onTestFinished(async () => void (await dc1.disconnect(name)));
  const spanMq = await Promise.all([consume("us", queueIn), consume("us", topicIn, name)]);
  const early = await consumeAtActiveMq();
  await dc1.waitFor(topicIn, { durables: 1 });
  await Promise.all([queueOut, topicOut].map(waitForPeerConsumer));
  // The messages stay in ActiveMQ's store, where they survive a kill.
  await Promise.all(early.map(({ close }) => close()));
  const texts = createTexts("payload", count);

  gate.openUntil(count);
  await Promise.all([
    ...[queueIn, topicIn].map((address) => dc1.send(address, texts)),
    ...[queueOut, topicOut].map((address) => send("us", address, texts)),
  ]);
  await vi.waitUntil(() => gate.count >= count, wait);
  expect(gate.count).toBeLessThan(4 * count);
  await interrupt({ cut: gate.dropConnections, open, reconnect: connect });
  open();
  const [queue, subscription] = await consumeAtActiveMq();

  await vi.waitFor(async () => {
    expect(new Set(await queue.read())).toEqual(new Set(texts));
    expect(new Set(await subscription.read())).toEqual(new Set(texts));
  }, visibilityWait);
  await dc1.waitFor(queueIn, { messages: 0 });
  for (const consumer of spanMq) await expectOnce(() => consumer[once], texts);
}

test("a cut connection loses nothing, and SpanMQ drops the resends", options, async () => {
  const gateway = await setup.startGateway();
  await interruptTraffic("cut", gateway.openwirePort ?? 0, async ({ cut }) => cut());
});

test("a killed ActiveMQ loses nothing", options, async () => {
  const gateway = await setup.startGateway();
  await interruptTraffic("crash", gateway.openwirePort ?? 0, async ({ cut, reconnect }) => {
    await setup.dc1.killAndRestart();
    cut();
    await reconnect();
  });
});

test("an SQS outage loses nothing", options, async () => {
  const { network, problems } = setup;
  const gateway = await setup.startGateway();
  async function failSqs({ open }: { open(): void }): Promise<void> {
    network.fail("us", { service: "sqs" });
    open();
    await vi.waitUntil(() => problems.some((text) => /outage.in.* wait for AWS/.test(text)), wait);
    network.restore("us");
  }
  // The outage can also fail a consumer's delete, and SQS then delivers that message again.
  await interruptTraffic("outage", gateway.openwirePort ?? 0, failSqs, "copies");
});

test("one of two gateways is active, and the other takes over", options, async () => {
  const { dc1, consume, send, startGateway } = setup;
  const tls = readServerIdentity();
  const gateways = [await startGateway({ tls }), await startGateway({ tls })];
  const listActive = () =>
    gateways.filter((gateway) => gateway.getStatus().peers?.["dc1/pair"]?.isConnected);
  const urls = gateways.map(({ openwireUrl }) => openwireUrl).join(",");
  await dc1.connect("pair", urls, { included: ["queue://pair.>"] });
  onTestFinished(async () => void (await dc1.disconnect("pair")));
  const spanMq = await consume("eu", "queue://pair.in");
  const activeMq = await dc1.consume("pair", "queue://pair.out");
  const texts: string[] = [];

  for (const round of ["first", "second"]) {
    const batch = createTexts(round, 20);
    texts.push(...batch);
    await Promise.all([dc1.send("queue://pair.in", batch), send("eu", "queue://pair.out", batch)]);
    await expectOnce(() => spanMq.texts, texts);
    await expectOnce(async () => [...new Set(await activeMq.read())], texts);
    expect(listActive()).toHaveLength(1);
    await listActive()[0]?.close();
  }
});

test("a killed gateway loses nothing", options, async () => {
  const port = await findFreePort();
  const flags = ["--network", "shop", "--broker", "us", "--region", regions.us];
  // The network has an unaudited topic.
  flags.push("--no-atomic-commits");
  const gateway = await startGatewayProcess([...flags, "--openwire-port", String(port)], {
    ...setup.network.environmentFor(regions.us),
    SPANMQ_GATEWAY_USERS: JSON.stringify(peerLogin),
  });
  onTestFinished(() => gateway.kill());
  await interruptTraffic("killed", port, async ({ cut }) => {
    await gateway.killAndRestart();
    cut();
  });
});
