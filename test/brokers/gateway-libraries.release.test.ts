// Camel, pooled-jms and PHP's stomp extension run against ActiveMQ and against the gateway.

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { Gateway } from "../../gateway/index.ts";
import type { LocalNetwork } from "../../local/network.ts";
import { activeMqPolicy } from "./support/activemq-policy.ts";
import { findFreePort } from "./support/broker.ts";
import { prepareLibraryClients, startJava } from "./support/java.ts";
import {
  type ScenarioRunner,
  startActiveMq,
  startOneRegion,
  startOpenWireGateway,
  startScenarioRunner,
} from "./support/openwire.ts";
import { sameResults } from "./support/openwire-scenarios.ts";

const options = { timeout: 300_000 };
let network: LocalNetwork;
let gateway: Gateway;

beforeAll(async () => {
  prepareLibraryClients();
  network = await startOneRegion({}, activeMqPolicy);
  gateway = await startOpenWireGateway(network, { stompPort: 0 });
});

afterAll(async () => {
  await gateway?.close();
  await network?.stop();
});

describe("Camel and pooled-jms", options, () => {
  const replies = ["re a", "re b", "re c"];
  let activeMq: Awaited<ReturnType<typeof startActiveMq>>;
  let client: ScenarioRunner;

  beforeAll(async () => {
    [activeMq, client] = await Promise.all([startActiveMq(), startScenarioRunner("libraries")]);
  });

  afterAll(() => Promise.all([activeMq?.stop(), client?.stop()]));

  test.concurrent.for([
    ["camelTemporaryReplies", replies],
    ["camelSharedReplies", replies],
    ["camelExclusiveReplies", replies],
    ["camelTransaction", ["a true#1", "none", "none"]],
    ["pooledRequests", replies.flatMap((reply) => [`${reply}#1#1`, "ok"])],
  ] as const)("behave as on ActiveMQ: %s", async ([name, expected], { expect }) => {
    expect(await client.run(name, `failover:(${activeMq.url})`), "ActiveMQ").toEqual(expected);
    expect(await client.run(name, `failover:(${gateway.openwireUrl})`)).toEqual(expected);
  });
});

describe("activemq-client 5.11", options, () => {
  let client: ScenarioRunner;

  beforeAll(async () => {
    client = await startScenarioRunner("5.11");
  });

  afterAll(() => client?.stop());

  test.concurrent.for([
    "browser",
    "clientAcknowledge",
    "durableSubscription",
    "messageEquality",
    "prefetchZero",
    "reconnectListener",
    "requestReply",
    "selector",
    "transaction",
  ])("has the results of a current client: %s", async (name, { expect }) => {
    expect(await client.run(name, `failover:(${gateway.openwireUrl})`)).toEqual(sameResults[name]);
  });
});

test("PHP's stomp extension behaves as on ActiveMQ", options, async () => {
  const activeMqPort = await findFreePort();
  const activeMq = await startJava("StompBroker", { port: activeMqPort }, { project: "stomp" });
  onTestFinished(() => activeMq.kill());

  for (const port of [activeMqPort, gateway.stompPort]) {
    const args = [join(import.meta.dirname, "php/client.php"), String(port)];
    const { stdout } = await promisify(execFile)("php", args);
    expect(JSON.parse(stdout), port === activeMqPort ? "ActiveMQ" : "the gateway").toEqual({
      bytes: ["610062", true],
      redelivered: ["Zoë 😀", "true", true],
      transacted: "commit",
      reply: "3",
    });
  }
});
