import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { brokerFeatures } from "../../../../core/broker/previous-release.ts";
import { withCompletedUpgrade } from "../../../../core/broker/release.ts";
import { updateBrokerRecord } from "../../../../core/broker/state/broker-record.ts";
import {
  summaryLifetimeMs,
  withBrokerSummary,
} from "../../../../core/broker/state/broker-summary.ts";
import { brokerRow, readBrokerRecord } from "../../../../core/broker/state/rows.ts";
import type { BrokerConfig } from "../../../../core/config/broker-config.ts";
import type { BrokerRecord } from "../../../../core/model/records.ts";
import type { StateStore } from "../../../../core/model/state-store.ts";
import { sha256 } from "../../../support/hash.ts";
import { createMemoryStateStore } from "../../../support/memory/state-store.ts";

const [small, large, larger] = [100, 5_000, 6_000].map(
  (length) => ({ network: "n".repeat(length) }) as BrokerConfig,
) as [BrokerConfig, BrokerConfig, BrokerConfig];

/** `table` behaves like a version without summaries. Each `open` is another process. */
async function deploy(fields: Partial<BrokerRecord> = {}) {
  const table = createMemoryStateStore();
  const clock = { now: 1_000_000, sleep: async (): Promise<unknown> => undefined };
  const calls: string[] = [];

  function open(beforeCall: (call: string) => unknown = (call) => calls.push(call)): StateStore {
    const observed: StateStore = {
      list: table.list,
      read: async (kind, ...rest) => {
        await beforeCall(`read ${kind}`);
        return table.read(kind, ...rest);
      },
      write: async (kind, ...rest) => {
        await beforeCall(`write ${kind}`);
        return table.write(kind, ...rest);
      },
    };
    return withBrokerSummary(
      observed,
      sha256,
      () => clock.now,
      () => clock.sleep(),
    );
  }

  const record = { config: large, version: 0, features: brokerFeatures, ...fields };
  await brokerRow(open()).write({ keys: [], peerKeys: {}, ...record }, undefined);
  const reader = open();
  await readBrokerRecord(reader);

  /** Checks that a warm reader gets the stored record, and returns the calls that it made. */
  async function checkRead(): Promise<string[]> {
    calls.length = 0;
    expect(await brokerRow(reader).read()).toEqual(await brokerRow(table).read());
    return calls.splice(0);
  }

  return { table, clock, calls, open, checkRead };
}

function change(store: StateStore, fields: Partial<BrokerRecord>): Promise<void> {
  return updateBrokerRecord(store, (stored) => stored && { ...stored, ...fields });
}

async function tick(store: StateStore): Promise<void> {
  await readBrokerRecord(store);
  await store.renewBrokerSummary?.();
}

test.for([
  ["its features", {}],
  ["only a release number", { features: [], upgrade: { from: 16, to: 16, settlesAt: 0 } }],
] as const)(
  "a reader sees a change of state without loading a record with %s",
  async ([, fields]) => {
    const { open, checkRead } = await deploy(fields);
    await change(open(), { closing: 1 });
    expect(await checkRead()).toEqual(["read summary"]);
  },
);

test("a reader sees a completed upgrade without loading the record", async () => {
  const { open, clock, checkRead } = await deploy();
  await updateBrokerRecord(open(), (stored) => withCompletedUpgrade(stored, clock.now));
  expect(await checkRead()).toEqual(["read summary"]);
});

test("a reader loads a new configuration once", async () => {
  const { open, clock, checkRead } = await deploy();
  await change(open(), { config: larger, version: clock.now });
  expect(await checkRead()).toEqual(["read summary", "read broker"]);
  for (let minute = 0; minute < 5; minute += 1) {
    clock.now += 60_000;
    expect(await checkRead()).toEqual(["read summary"]);
    await tick(open());
  }
});

test.each([
  ["a small record", { config: small }],
  ["a broker of an older version", { features: ["scheduled"] }],
])("%s causes no call for a summary", async (_, fields) => {
  const { open, calls, checkRead } = await deploy(fields);
  await change(open(), { closing: 1 });
  await tick(open());
  expect(new Set(calls)).toEqual(new Set(["read broker", "write broker"]));
  expect(await checkRead()).toEqual(["read broker"]);
});

test("readers get the stored record however writers and ticks interleave or crash", async () => {
  const configs = { small, large, larger };
  const actor = fc.record({
    work: fc.constantFrom("tick", "small", "large", "larger"),
    callsBeforeCrash: fc.integer({ min: 1, max: 14 }),
  });
  const actors = fc.array(actor, { minLength: 2, maxLength: 4 });
  const endless = fc.iterator(fc.nat(), { minLength: Infinity });
  const property = fc.property(actors, endless, async (plans, turns) => {
    const { open, checkRead, table } = await deploy();
    const waiting: (() => void)[] = [];
    for (const [index, { work, callsBeforeCrash }] of plans.entries()) {
      let calls = 0;
      const store = open(
        () => new Promise<void>((resume) => calls++ < callsBeforeCrash && waiting.push(resume)),
      );
      void (work === "tick"
        ? tick(store)
        : change(store, { config: configs[work], closing: index }));
    }
    while (waiting.length > 0) {
      waiting.splice((turns.next().value as number) % waiting.length, 1)[0]?.();
      await new Promise(setImmediate);
      await checkRead();
    }
    await tick(open());
    await checkRead();
    const isSmall = (await readBrokerRecord(table))?.config.network === small.network;
    expect(await checkRead()).toEqual([isSmall ? "read broker" : "read summary"]);
  });
  await fc.assert(property, { numRuns: 300 });
});

test("leaves the record unchanged if its summary cannot be withdrawn", async () => {
  const { open, table } = await deploy();
  const writer = open((call) => call === "write summary" && Promise.reject(new Error("throttled")));
  await expect(change(writer, { closing: 1 })).rejects.toThrow("throttled");
  expect(await readBrokerRecord(table)).not.toHaveProperty("closing");
});

test("a reader waits for a write that is under way, and does not load the record", async () => {
  const { open, clock, checkRead } = await deploy();
  const gate = Promise.withResolvers<void>();
  const writing = change(
    open((call) => call === "write broker" && gate.promise),
    { closing: 1 },
  );
  await new Promise(setImmediate);
  clock.sleep = () => Promise.all([gate.resolve(), writing]);
  expect(await checkRead()).toEqual(["read summary", "read summary"]);
});

test("a reader loads the record while only the summary fails", async () => {
  const { open } = await deploy();
  const reader = open((call) => call === "read summary" && Promise.reject(new Error("down")));
  await readBrokerRecord(reader);
  await change(open(), { closing: 1 });
  expect(await readBrokerRecord(reader)).toMatchObject({ closing: 1 });
});

test("a reader resumes as soon as the table does, although the summary has expired", async () => {
  const { open, clock } = await deploy();
  let isDown = false;
  const reader = open(() => isDown && Promise.reject(new Error("down")));
  await readBrokerRecord(reader);
  isDown = true;
  for (let minute = 0; minute < 10; minute += 1) {
    clock.now += 60_000;
    await expect(readBrokerRecord(reader)).rejects.toThrow("down");
  }
  isDown = false;
  expect(await readBrokerRecord(reader)).toMatchObject({ config: large });
});

test("a reader waits only once for a writer that crashed", async () => {
  const { open, checkRead } = await deploy();
  const writer = open((call) => call === "write broker" && Promise.reject(new Error("crash")));
  await expect(change(writer, { closing: 1 })).rejects.toThrow("crash");
  await checkRead();
  expect(await checkRead()).toEqual(["read summary", "read broker"]);
});

test("a writer publishes the summary without a read, which readers may have throttled", async () => {
  const { open, calls } = await deploy();
  await change(open(), { closing: 1 });
  expect(calls.slice(-3)).toEqual(["write summary", "write broker", "write summary"]);
});

test("a reader backs off from a throttled record, and resumes as soon as there is a summary", async () => {
  const { open, clock } = await deploy();
  let loads = 0;
  const reader = open(
    (call) => call === "read broker" && loads++ > 0 && Promise.reject(new Error("throttled")),
  );
  await readBrokerRecord(reader);
  clock.now += summaryLifetimeMs;
  for (let second = 0; second < 60; second += 1, clock.now += 1_000)
    await expect(readBrokerRecord(reader)).rejects.toThrow("throttled");
  expect(loads).toBeLessThan(10);
  await tick(open());
  expect(await readBrokerRecord(reader)).toMatchObject({ config: large });
});

describe("with versions that write only the record", () => {
  test("the summary expires after a rollback", async () => {
    const { table, clock, checkRead } = await deploy();
    await change(table, { features: [] });
    clock.now += summaryLifetimeMs;
    await checkRead();
    expect(await checkRead()).toEqual(["read broker"]);
  });

  test.each([
    ["tick", tick],
    ["write", (store: StateStore) => change(store, { hasScheduled: true })],
  ])("the next %s keeps their change and corrects the summary", async (_, act) => {
    const { table, open, checkRead } = await deploy();
    const control = open();
    await readBrokerRecord(control);
    await change(table, { closing: 1 });
    await act(control);
    expect(await readBrokerRecord(table)).toHaveProperty("closing", 1);
    expect(await checkRead()).toEqual(["read summary"]);
  });
});
