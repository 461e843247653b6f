// With SPANMQ_ARTEMIS=1, these scenarios run against Artemis, to confirm what they expect.
import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { startNetwork } from "../../local/network.ts";
import { startBroker } from "./support/broker.ts";
import { startGatewayProcess } from "./support/gateway-process.ts";
import { type JavaProcess, login, startJava } from "./support/java.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");
vi.setConfig({ testTimeout: 240_000 });

const isArtemis = Boolean(process.env.SPANMQ_ARTEMIS);
const cleanUp = new AsyncDisposableStack();
let server: { url: string; otherUrl: string; killAndRestart(): Promise<void> };
let java: JavaProcess;

beforeAll(async () => {
  server = await (isArtemis ? startArtemis() : startGateways());
  java = await startJava("Subscriptions", {}, { project: "joram" });
  cleanUp.defer(java.kill);
});
afterAll(() => cleanUp.disposeAsync());

async function startArtemis() {
  const broker = await startBroker("artemis");
  cleanUp.defer(broker.stop);
  const url = `amqp://127.0.0.1:${broker.amqpPort}`;
  return { ...broker, url, otherUrl: url };
}

async function startGateways() {
  const us = { region: "us-east-1", autoCreateDestinations: ["topic://>"] };
  const network = await startNetwork({ network: "shop", brokers: { us } }, { gateway: {} });
  cleanUp.defer(network.stop);
  const flags = ["--network", "shop", "--broker", "us", "--id", "one", "--topic", "prices"];
  const gateway = await startGatewayProcess(flags, network.environmentFor(us.region));
  cleanUp.defer(gateway.kill);
  return { ...gateway, otherUrl: network.gatewayUrls.us ?? "" };
}

async function connect(address: string, clientID?: string) {
  const connection = randomUUID();
  const call = (action: string, fields: object) => java.request({ action, connection, ...fields });
  const url = `${address}?jms.username=${login.username}&jms.password=${login.password}`;
  await call("connect", { url: clientID ? `${url}&jms.clientID=${clientID}` : url });
  return {
    publish: (topic: string, body: string) => call("publish", { topic, body }),
    unsubscribe: (name: string) => call("unsubscribe", { name }),
    /** Returns a function that closes the consumer. */
    async subscribe(kind: string, topic: string, name: string) {
      const consumer = randomUUID();
      await call("subscribe", { kind, topic, name, consumer });
      return () => call("close", { consumer });
    },
  };
}

/** Waits until the consumers of a subscription have together received exactly these bodies. */
function expectReceived(name: string, bodies: string[]): Promise<void> {
  async function check(): Promise<void> {
    const received = await java.request<Record<string, string[]>>({ action: "list" });
    expect(received[name]?.sort()).toEqual(bodies);
  }
  return vi.waitFor(check, { timeout: 60_000, interval: 500 });
}

test.concurrent.for([
  { kind: "shared", clientID: undefined },
  { kind: "shared", clientID: "a" },
  { kind: "shared-durable", clientID: undefined },
  { kind: "shared-durable", clientID: "b" },
])("a $kind subscription with the client id $clientID", async ({ kind, clientID }, { expect }) => {
  const name = `${kind}-${clientID ?? "global"}`;
  const topic = `news.${name}`;
  const isDurable = kind === "shared-durable";
  const first = await connect(server.url, clientID);
  const second = clientID ? first : await connect(server.otherUrl);
  const closeFirst = await first.subscribe(kind, topic, name);
  // JMS calls this an error. Artemis keeps the subscription, but reports nothing.
  if (isDurable && !isArtemis)
    await expect(second.unsubscribe(name)).rejects.toThrow(/in use|active/);
  // Artemis closes the connection that asks for another topic.
  const third = clientID ? first : await connect(server.otherUrl);
  await expect(third.subscribe(kind, "another", name)).rejects.toThrow(/subscription/i);
  const closeSecond = await second.subscribe(kind, topic, name);
  for (const body of ["1", "2"]) await first.publish(topic, body);
  await expectReceived(name, ["1", "2"]);

  await closeSecond();
  await closeFirst();
  await first.publish(topic, "3");
  const closeThird = await first.subscribe(kind, topic, name);
  await first.publish(topic, "4");
  await expectReceived(name, isDurable ? ["1", "2", "3", "4"] : ["1", "2", "4"]);

  await closeThird();
  if (isDurable) await second.unsubscribe(name);
  await expect(second.unsubscribe(name)).rejects.toThrow("InvalidDestinationException");
});

test("a failover connection resumes every kind of subscriber after a kill", async () => {
  const kinds = ["ordinary", "durable", "shared", "shared-durable"];
  const client = await connect(`failover:(${server.url})`, "app");
  await Promise.all(kinds.map((kind) => client.subscribe(kind, "prices", kind)));
  await server.killAndRestart();
  await client.publish("prices", "after");
  for (const kind of kinds) await expectReceived(kind, ["after"]);
});
