import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { createGateway } from "../../gateway/index.ts";
import { startNetwork } from "../../local/network.ts";
import { startBroker } from "./support/broker.ts";
import { buildProject, type JavaProcess, login, startJava } from "./support/java.ts";
import { regions } from "./support/two-regions.ts";

let java: JavaProcess;

beforeAll(async () => {
  vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
  vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");
  buildProject("clients");
  java = await startJava("Scenarios", login, { project: "clients" });
});

afterAll(() => java?.kill());

/** Returns the port of a gateway at each broker. They have the default `subscriptionGrace`. */
async function startGateways(names: readonly ("us" | "eu")[], topics: string[] = []) {
  // Artemis confirms the expected values.
  if (process.env.SPANMQ_ARTEMIS) {
    const artemis = await startBroker("artemis");
    onTestFinished(() => artemis.stop());
    return names.map(() => artemis.amqpPort);
  }
  const autoCreateDestinations = ["queue://>", "topic://>"];
  const brokers = Object.fromEntries(
    names.map((name) => [name, { region: regions[name], autoCreateDestinations }]),
  );
  const links = names.includes("eu") ? ["us <-> eu"] : [];
  const network = await startNetwork({ network: "shop", brokers, links });
  onTestFinished(() => network.stop());
  // The start of the links must not count towards the first request's timeout.
  expect(await network.waitForRouting(120_000)).toEqual([]);
  return Promise.all(
    names.map(async (broker) => {
      const env = network.environmentFor(regions[broker]);
      const gateway = await createGateway({ network: "shop", broker, env, port: 0, topics });
      onTestFinished(() => gateway.close());
      return gateway.port;
    }),
  );
}

describe("protonj2", { timeout: 180_000 }, () => {
  test.for([
    ["gets what a closed consumer with a selector left", "changeSelector", ["unread"]],
    ["gets what was undeliverable to another consumer", "decline", ["next", "declined"]],
    ["gets what was undeliverable to one with a selector", "declineSelected", ["next", "declined"]],
    ["subscribes to a topic that the gateway receives", "subscribe", ["published"]],
  ] as const)("%s", async ([, scenario, bodies]) => {
    const ports = await startGateways(["us", "us"], scenario === "subscribe" ? ["prices"] : []);
    expect(await java.request({ scenario, address: "prices", ports })).toEqual(bodies);
  });
});

describe("Camel on a shared reply queue", { timeout: 900_000 }, () => {
  test.for([
    [500, "one gateway", ["us"], "camel"],
    [500, "two gateways", ["us", "us"], "camel"],
    [100, "two brokers", ["us", "eu"], "camel"],
    [100, "two brokers, to one Camel context", ["us", "eu"], "camelShared"],
  ] as const)("gets all %i replies through %s", async ([count, , names, scenario]) => {
    const ports = await startGateways(names);
    expect(await java.request({ scenario, address: "quotes", ports, count })).toBe(count);
  });
});
