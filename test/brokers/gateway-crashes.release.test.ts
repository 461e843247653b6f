import { setTimeout } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import type { LocalNetwork } from "../../local/network.ts";
import { type GatewayProcess, startGatewayProcess } from "./support/gateway-process.ts";
import { type SpringApp, startSpringApp } from "./support/spring.ts";
import { regions, startTwoRegions } from "./support/two-regions.ts";

const messageCount = 5_000;
const senderCount = 20;
const wait = { timeout: 900_000, interval: 200 };

async function startRegion(
  network: LocalNetwork,
  broker: "us" | "eu",
  role: "producer" | "consumer",
): Promise<{ gateway: GatewayProcess; app: SpringApp }> {
  const flags = ["--network", "shop", "--broker", broker];
  const gateway = await startGatewayProcess(flags, network.environmentFor(regions[broker]));
  onTestFinished(() => gateway.kill());
  const app = await startSpringApp(role, gateway.url);
  onTestFinished(() => app.stop());
  return { gateway, app };
}

test("loses none of 5,000 messages when both gateways are killed", { timeout: 1_200_000 }, async ({
  annotate,
}) => {
  const network = await startTwoRegions();
  onTestFinished(() => network.stop());
  const [us, eu] = await Promise.all([
    startRegion(network, "us", "producer"),
    startRegion(network, "eu", "consumer"),
  ]);
  const orders = Array.from({ length: messageCount }, (_, index) => `order-${index}`);
  const unsent = [...orders];
  let failedSends = 0;

  /** Repeats only a send that threw, so a send that returned too early would lose its message. */
  async function sendOrders(): Promise<void> {
    for (let order = unsent.shift(); order; order = unsent.shift()) {
      try {
        await us.app.convertAndSend("orders", order);
      } catch {
        failedSends += 1;
        unsent.push(order);
        await setTimeout(200);
      }
    }
  }

  async function listHandled(): Promise<string[]> {
    return (await eu.app.listHandled()).map((line) => line.split(" ")[1] ?? "");
  }

  async function killProducerGateway(): Promise<void> {
    await vi.waitUntil(() => unsent.length < messageCount / 2, wait);
    await us.gateway.killAndRestart();
  }

  /** Returns how many messages the listener had handled by then. */
  async function killConsumerGateway(): Promise<number> {
    await vi.waitUntil(async () => (await listHandled()).length > messageCount / 5, wait);
    const { length } = await listHandled();
    await eu.gateway.killAndRestart();
    return length;
  }

  const [handledAtKill] = await Promise.all([
    killConsumerGateway(),
    killProducerGateway(),
    ...Array.from({ length: senderCount }, sendOrders),
  ]);
  await vi.waitUntil(async () => new Set(await listHandled()).size >= messageCount, wait);

  const handled = await listHandled();
  expect(new Set(handled)).toEqual(new Set(orders));
  expect(failedSends).toBeGreaterThan(0);
  expect(handledAtKill).toBeLessThan(messageCount);
  await annotate(`${failedSends} failed sends, ${handled.length - messageCount} duplicates`);
});
