// Follows docs/guides/migrate-from-activemq.md, from the import to the way back.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { importNetwork } from "../../cli/import/import-network.ts";
import { startNetwork } from "../../local/network.ts";
import { findFreePort } from "./support/broker.ts";
import { keyStoreFile, login, readServerIdentity } from "./support/java.ts";
import { startOpenWireGateway } from "./support/openwire.ts";
import { expectOnce, peerLogin, startActiveMqHost, wait } from "./support/peer.ts";

const application = { username: "app", password: "app-password" };
const template = readFileSync(join(import.meta.dirname, "peer/activemq.xml"), "utf8");
const guide = readFileSync(join(import.meta.dirname, "../../docs/guides/activemq-peer.md"), "utf8");
const [replay = ""] = /<policyEntry .*<\/policyEntry>/s.exec(guide) ?? [];

/** Each producer starts at the spoke `east`, and each consumer at `west`. */
const flows = {
  orders: { to: "queue://orders", from: "queue://orders" },
  events: {
    to: "topic://VirtualTopic.events",
    from: "queue://Consumer.billing.VirtualTopic.events",
  },
  prices: { to: "topic://prices", from: "topic://prices" },
};
type Flow = keyof typeof flows;

/** The subscriber of `prices` stays, because it would miss the messages during its restart. */
const moves = [
  ["orders", "consumer"],
  ["events", "producer"],
  ["prices", "producer"],
  ["orders", "producer"],
  ["events", "consumer"],
] as const;

test("a hub's applications move one at a time and back", { timeout: 900_000 }, async () => {
  const { brokers, gateway, problems } = await startCompany();
  const names = Object.keys(flows) as Flow[];
  const producers = { orders: brokers.east, events: brokers.east, prices: brokers.east };
  const sent = { orders: [], events: [], prices: [] } as Record<Flow, string[]>;
  const consumers = new Map<Flow, Awaited<ReturnType<typeof gateway.consume>>>();
  for (const flow of names) {
    consumers.set(flow, await brokers.west.consume(flow, flows[flow].from));
    await brokers.east.waitFor(flows[flow].from, { subscriptions: 1 });
  }
  // The topic keeps nothing for ActiveMQ's subscriber until the gateway has subscribed for it.
  await vi.waitFor(async () => {
    await gateway.send(flows.prices.to, ["probe"]);
    expect(await consumers.get("prices")?.read()).toContain("probe");
  }, wait);
  const read = async (flow: Flow) =>
    ((await consumers.get(flow)?.read()) ?? []).filter((text) => text !== "probe");
  let isSending = true;
  const traffic = names.map(async (flow) => {
    while (isSending) {
      const texts = [0, 1, 2].map((offset) => `${flow}-${sent[flow].length + offset}`);
      await producers[flow].send(flows[flow].to, texts);
      sent[flow].push(...texts);
      await sleep(500);
    }
  });
  onTestFinished(() => {
    isSending = false;
  });
  /** Waits until every flow has delivered what was sent so far, and a few more batches. */
  async function waitForProgress(): Promise<void> {
    const counts = names.map((flow) => sent[flow].length + 9);
    for (const [index, flow] of names.entries())
      await vi.waitFor(async () => {
        expect(sent[flow].length).toBeGreaterThanOrEqual(counts[index] ?? 0);
        const received = new Set(await read(flow));
        const due = sent[flow].slice(0, counts[index]);
        expect(due.filter((text) => !received.has(text))).toEqual([]);
      }, wait);
  }

  await waitForProgress();
  for (const place of [{ producer: gateway, consumer: gateway }, undefined])
    for (const [flow, role] of moves) {
      if (role === "producer") producers[flow] = place?.producer ?? brokers.east;
      else {
        await consumers.get(flow)?.close();
        const target = place?.consumer ?? brokers.west;
        consumers.set(flow, await target.consume(flow, flows[flow].from));
      }
      await waitForProgress();
    }
  isSending = false;
  await Promise.all(traffic);

  for (const flow of names) await expectOnce(() => read(flow), sent[flow]);
  expect(problems.filter((text) => text.startsWith("ActiveMQ peer"))).toEqual([]);
});

/** Imports a hub with two spokes, and connects the hub with the line that the importer prints. */
async function startCompany() {
  vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
  vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");
  const host = await startActiveMqHost(6);
  onTestFinished(() => host.stop());
  const ports = {
    hub: await findFreePort(),
    east: await findFreePort(),
    west: await findFreePort(),
  };
  const names = Object.keys(ports) as (keyof typeof ports)[];
  const toHub = (name: string) =>
    `<networkConnector name="${name}" uri="static:(ssl://127.0.0.1:${ports.hub})" duplex="true" ` +
    `networkTTL="2" userName="${peerLogin.username}" password="${peerLogin.password}"/>`;
  function render(name: keyof typeof ports, hubConnector = ""): string {
    const values: Record<string, unknown> = {
      name,
      replay,
      port: ports[name],
      folder: join(host.folder, name),
      keyStore: keyStoreFile,
      storePassword: login.password,
      connectors: name === "hub" ? hubConnector : toHub(name),
    };
    return template.replace(/\{(\w+)\}/g, (_, key: string) => String(values[key]));
  }

  const files = names.map((name) => ({ path: `${name}.xml`, content: Buffer.from(render(name)) }));
  const imported = importNetwork(files, { network: "shop", defaultRegion: "us-east-1" });
  expect(imported.peerConnectors).toMatchObject([{ broker: "hub", changes: [] }]);
  const network = await startNetwork(imported.network, { subscriptionGraceSeconds: 0 });
  onTestFinished(() => network.stop());
  const problems: string[] = [];
  const gateway = await startOpenWireGateway(network, {
    broker: "hub",
    tls: readServerIdentity(),
    users: [peerLogin, application],
    onProblem: ({ message }) => void problems.push(message),
  });
  onTestFinished(() => gateway.close());
  const line = imported.peerConnectors[0]?.xml
    .replace("ssl://GATEWAY:61617", gateway.openwireUrl ?? "")
    .replace("USER", peerLogin.username)
    .replace("PASSWORD", peerLogin.password);
  for (const name of names) {
    const file = join(host.folder, `${name}.xml`);
    writeFileSync(file, render(name, line));
    await host.startBroker(name, file);
  }
  const at = (broker: string, url = "") => host.at({ broker, url, ...application });
  const brokers = {
    east: at("east", `ssl://127.0.0.1:${ports.east}`),
    west: at("west", `ssl://127.0.0.1:${ports.west}`),
  };
  await brokers.east.waitFor("queue://unused", { messages: 0 });
  return { brokers, problems, gateway: at("hub", gateway.openwireUrl) };
}
