import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import type { LocalNetwork } from "../../local/network.ts";
import { findFreePort } from "./support/broker.ts";
import { startGate } from "./support/gate.ts";
import { startGatewayProcess } from "./support/gateway-process.ts";
import { type ScenarioRunner, startOneRegion, startScenarioRunner } from "./support/openwire.ts";

const count = 400;
const orders = Array.from({ length: count }, (_, index) => `order-${index}`).toSorted();
const wait = { timeout: 200_000, interval: 50 };

let network: LocalNetwork;
let client: ScenarioRunner;

beforeAll(async () => {
  [network, client] = await Promise.all([startOneRegion(), startScenarioRunner(6)]);
});

afterAll(async () => {
  await client?.stop();
  await network?.stop();
});

test("a failover client loses no message and repeats no send through cuts and kills", {
  timeout: 600_000,
}, async ({ annotate }) => {
  const port = await findFreePort();
  const flags = ["--network", "shop", "--broker", "us", "--openwire-port", String(port)];
  const gateway = await startGatewayProcess(flags, network.environmentFor("us-east-1"));
  onTestFinished(() => gateway.kill());

  /** The gate holds back the answers to the last messages, so each fault finds some unanswered. */
  async function runWithFaults(scenario: string) {
    const gate = await startGate(port, "order-");
    onTestFinished(gate.close);
    const url = `failover:(tcp://127.0.0.1:${gate.port})`;
    const result = client.run(scenario, url, { name: "orders", count });
    for (const [step, isKill] of [false, true, false].entries()) {
      const limit = ((step + 1) * count) / 4;
      gate.openUntil(limit);
      await vi.waitUntil(() => gate.count >= limit, wait);
      if (isKill) await gateway.killAndRestart();
      gate.dropConnections();
    }
    gate.openUntil(Number.POSITIVE_INFINITY);
    return { observed: await result, transferCount: gate.count };
  }

  const sends = await runWithFaults("sendOrders");
  expect(sends.observed).toEqual([]);
  expect(sends.transferCount).toBeGreaterThan(count);
  const direct = `tcp://127.0.0.1:${port}`;
  expect((await client.run("receiveOrders", direct, { name: "orders", count })).toSorted()).toEqual(
    orders,
  );

  await client.run("sendOrders", direct, { name: "orders", count });
  const { observed } = await runWithFaults("receiveOrders");
  expect([...new Set(observed)].toSorted()).toEqual(orders);
  await annotate(
    `${sends.transferCount - count} repeated sends, ${observed.length - count} repeated deliveries`,
  );
});
