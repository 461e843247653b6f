import { vi } from "vitest";
import { createGateway, type Gateway, type GatewayOptions } from "../../../gateway/index.ts";
import { type LocalNetwork, startNetwork } from "../../../local/network.ts";
import { findFreePort } from "./broker.ts";
import { keyStoreFile, login, quickStartFlags, startJava } from "./java.ts";

export interface ScenarioRunner {
  /** Returns what a method of `test/brokers/openwire` observed. */
  run(scenario: string, url: string, settings?: object): Promise<unknown[]>;
  stop(): Promise<void>;
}

const projects = {
  5: "openwire5",
  "5.11": "openwire511",
  6: "openwire",
  libraries: "openwire-libraries",
} as const;

let runCount = 0;

/** Starts a JVM with one version of activemq-client. It trusts the test certificate. */
export async function startScenarioRunner(version: keyof typeof projects): Promise<ScenarioRunner> {
  const flags = [
    ...quickStartFlags,
    `-Djavax.net.ssl.trustStore=${keyStoreFile}`,
    `-Djavax.net.ssl.trustStorePassword=${login.password}`,
    "-Dorg.apache.activemq.SERIALIZABLE_PACKAGES=java.lang",
  ];
  const group = version === "libraries" ? { extraGroup: "LibraryScenarios" } : {};
  const java = await startJava("ScenarioRunner", group, { project: projects[version], flags });
  return {
    run: (scenario, url, settings) =>
      java.request({ scenario, url, name: `${scenario}${++runCount}`, ...settings }),
    stop: () => java.kill(),
  };
}

/** Starts a real ActiveMQ broker, with a network connector if there is a `peerUrl`. */
export async function startActiveMq(peerUrl?: string) {
  const port = await findFreePort();
  const java = await startJava("ReferenceBroker", { port, peerUrl }, { project: "openwire" });
  return { url: `tcp://127.0.0.1:${port}`, stop: () => java.kill() };
}

/** Starts the network `shop` with the one broker `us`, which creates every destination. */
export function startOneRegion(broker: object = {}, policy: object = {}): Promise<LocalNetwork> {
  vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
  vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");
  const autoCreateDestinations = ["queue://>", "topic://>"];
  const us = { region: "us-east-1", subscriptionGrace: 0, autoCreateDestinations, ...broker };
  return startNetwork({
    network: "shop",
    defaults: { policy },
    bestEffortFifoQueues: [">"],
    brokers: { us },
  });
}

export function startOpenWireGateway(
  network: LocalNetwork,
  options: Partial<GatewayOptions> = {},
): Promise<Gateway> {
  const region = options.region ?? "us-east-1";
  return createGateway({
    network: "shop",
    broker: "us",
    env: network.environmentFor(region),
    port: 0,
    openwirePort: 0,
    drainTimeoutMs: 0,
    onProblem() {},
    ...options,
  });
}
