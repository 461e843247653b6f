import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { Gateway } from "../../gateway/index.ts";
import type { LocalNetwork } from "../../local/network.ts";
import { activeMqPolicy } from "./support/activemq-policy.ts";
import {
  type ScenarioRunner,
  startActiveMq,
  startOneRegion,
  startOpenWireGateway,
  startScenarioRunner,
} from "./support/openwire.ts";

const options = { timeout: 900_000 };

let network: LocalNetwork;
let gateway: Gateway;
let other: Gateway;
let activeMq: Awaited<ReturnType<typeof startActiveMq>>;
let client: ScenarioRunner;

beforeAll(async () => {
  [network, activeMq, client] = await Promise.all([
    startOneRegion({ queues: ["batch.fifo", "declared"] }, activeMqPolicy),
    startActiveMq(),
    startScenarioRunner(6),
  ]);
  gateway = await startOpenWireGateway(network, { fifo: ["queue://batch"] });
  other = await startOpenWireGateway(network);
}, options.timeout);

afterAll(async () => {
  await Promise.all([client?.stop(), activeMq?.stop(), gateway?.close(), other?.close()]);
  await network?.stop();
}, options.timeout);

function runOnBoth(scenario: string, settings?: object) {
  const urls = [activeMq.url, gateway.openwireUrl ?? ""];
  return Promise.all(urls.map((url) => client.run(scenario, url, settings)));
}

test("a new queue's first message needs no retry by dispatch", options, async () => {
  // The first message of all also loads the broker's functions.
  await client.run("firstMessages", gateway.openwireUrl ?? "", { name: "declared" });
  const runs = [];
  for (let run = 0; run < 5; run++)
    runs.push(await client.run("firstMessages", gateway.openwireUrl ?? ""));
  // A retry takes at least two seconds. A busy machine can delay some runs as much.
  expect(Math.min(...runs.map(([first]) => Number(first)))).toBeLessThan(2_000);
});

test("a responder replies to another gateway on its other connections", options, async () => {
  const expected = ["early#1", "late#1", "named#1"];
  expect(await client.run("replyOnSecondConnection", activeMq.url)).toEqual(expected);
  const settings = { otherUrl: other.openwireUrl };
  expect(await client.run("replyOnSecondConnection", gateway.openwireUrl ?? "", settings)).toEqual(
    expected,
  );
});

test("a temporary queue's poison message is dead-lettered", options, async () => {
  expect(await runOnBoth("temporaryDeadLetter")).toEqual(Array(2).fill(["poison#1", "poison"]));
});

test("a socket can be silent for 25 seconds before its first use", options, async () => {
  expect(await runOnBoth("silentSocket")).toEqual(Array(2).fill(["SocketTimeoutException"]));
});

test("5,000 asynchronous sends to one FIFO group arrive after close()", options, async () => {
  const settings = { name: "batch", count: 5_000, pauseMs: 3_000 };
  const { sentCount } = gateway.counters;
  await runOnBoth("asyncSendsThenClose", settings);
  await vi.waitUntil(() => gateway.counters.sentCount - sentCount >= settings.count, options);
  expect(await runOnBoth("receiveInOrder", settings)).toEqual([[5_000], [5_000]]);
  expect(gateway.getStatus()).toMatchObject({ lostInputCount: 0, counters: { droppedCount: 0 } });
});
