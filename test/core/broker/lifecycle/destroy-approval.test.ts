import { expect, test, vi } from "vitest";
import {
  type ApprovalPorts,
  approveDestroy,
} from "../../../../core/broker/lifecycle/destroy-approval.ts";
import { tearDownBroker } from "../../../../core/broker/lifecycle/teardown.ts";
import { brokerRow } from "../../../../core/broker/state/rows.ts";
import { getBrokerAddresses } from "../../../../core/destination/addresses.ts";
import { aBrokerConfig } from "../../../support/broker-config.ts";
import { sha256 } from "../../../support/hash.ts";
import { createMemoryCancellations } from "../../../support/memory/cancellations.ts";
import { createMemoryStateStore } from "../../../support/memory/state-store.ts";

const config = aBrokerConfig(
  {
    network: "n",
    brokers: { a: { region: "us-east-1" } },
    jmsBridges: ["running", "held"].map((name) => ({
      name,
      source: { arn: `arn:aws:sqs:us-east-1:000000000000:${name}` },
      target: { broker: "a", destination: "orders" },
      qualityOfServiceMode: "DUPLICATES_OK",
    })),
  },
  "a",
);
const own = getBrokerAddresses("n", config.brokers[0] ?? expect.fail("no broker"), sha256);
const parked = [{ queue: own.bridgeQueue("running", "undelivered"), messages: 1 }];

test("refuses for a bridge's last batch, and resumes only the bridges that it paused", async () => {
  const { ports, state } = await setUp();
  state.countedFrom = ports.handlerTimeoutMs + ports.depthLag;
  expect(await approveDestroy(ports, config, own)).toEqual(parked);
  expect(state.paused).toEqual({ running: false, held: true });
});

test("keeps the bridges paused after an approval, and the teardown then cannot refuse", async () => {
  const { ports, state } = await setUp();
  expect(await approveDestroy(ports, config, own)).toEqual([]);
  expect(state.paused.running).toBe(true);
  state.countedFrom = 0;
  expect(await tearDownBroker(ports, config, own)).toEqual([]);
});

test("the teardown counts again if the destroy was interrupted after its approval", async () => {
  const { ports, state } = await setUp();
  await approveDestroy(ports, config, own);
  await ports.sleep(3_600_000);
  state.countedFrom = 0;
  expect(await tearDownBroker(ports, config, own)).toEqual(parked);
});

test.each(["status", "pause"])("the teardown counts again if %s fails", async (command) => {
  const { ports, state } = await setUp(command);
  expect(await approveDestroy(ports, config, own)).toEqual([]);
  state.countedFrom = 0;
  expect(await tearDownBroker(ports, config, own)).toEqual(parked);
});

test("resumes the bridges if the count fails", async () => {
  const { ports, state } = await setUp();
  vi.spyOn(ports.inventory, "list").mockRejectedValue(new Error("throttled"));
  await expect(approveDestroy(ports, config, own)).rejects.toThrow("throttled");
  expect(state.paused.running).toBe(false);
});

test("resumes a bridge that a crashed attempt paused", async () => {
  const { ports, state } = await setUp();
  const crash = Promise.withResolvers<void>();
  const sleep = () => new Promise<void>(() => crash.resolve());
  await Promise.race([approveDestroy({ ...ports, sleep }, config, own), crash.promise]);
  expect(state.paused.running).toBe(true);
  state.countedFrom = 0;
  await approveDestroy(ports, config, own);
  expect(state.paused).toEqual({ running: false, held: true });
});

test("names a bridge that it cannot resume", async () => {
  const { ports, state } = await setUp("resume");
  state.countedFrom = 0;
  await expect(approveDestroy(ports, config, own)).rejects.toThrow(/running.*bridge resume/);
});

/** An operator has paused the bridge `held`. SQS reports a parked message from `countedFrom`. */
async function setUp(failingCommand?: string) {
  const paused: Record<string, boolean> = { running: false, held: true };
  const state = { now: 0, countedFrom: Number.POSITIVE_INFINITY, paused };
  const stateStore = createMemoryStateStore();
  await brokerRow(stateStore).tryWrite({ config, version: 1, keys: [], peerKeys: {} }, undefined);
  const ports: ApprovalPorts = {
    stateStore,
    events: { send: vi.fn() },
    key: { ensure: vi.fn(), remove: vi.fn() },
    cancellations: createMemoryCancellations(),
    inventory: { list: async () => [], remove: vi.fn() },
    existingTopics: { unsubscribeAll: vi.fn() },
    countPendingCommits: async () => 0,
    protection: { lift: vi.fn() },
    depths: {
      messagesIn: async (queue) =>
        Number(queue === parked[0]?.queue && state.now >= state.countedFrom),
    },
    depthLag: 60_000,
    handlerTimeoutMs: 60_000,
    clock: () => state.now,
    async sleep(ms) {
      state.now += ms;
    },
    async commandBridge(name, command) {
      if (command === failingCommand) throw new Error("the function failed");
      if (command !== "status") paused[name] = command === "pause";
      return { paused: paused[name] === true };
    },
  };
  return { ports, state };
}
