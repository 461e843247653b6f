import { describe, expect, test, vi } from "vitest";
import { sleep } from "../../client/async/waiting.ts";
import { QueuePauses } from "../../client/watch/queue-pauses.ts";
import { Refresher } from "../../client/watch/refresher.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { createRegions, serverError, settle } from "./failover/fake-regions.ts";
import { advance, useFakeClock } from "./fake-broker.ts";
import { connectProtected } from "./standby/fake-standby.ts";

useFakeClock();

/** Jumps ahead as a frozen process does: each overdue timer then fires once. */
async function freeze(durationMs: number): Promise<void> {
  await advance(0);
  (setTimeout as unknown as { clock: { jump(ms: number): void } }).clock.jump(durationMs);
  await advance(0);
}

/** Like a real call, it needs the process to run several times. */
async function exchangePackets(): Promise<void> {
  for (let packet = 0; packet < 4; packet++) await sleep(20);
}

test.for(["during", "after"])("freezes %s connect count against no broker", async (when) => {
  const { a, b, connect, problems } = createRegions();
  a.beforeCall = b.beforeCall = exchangePackets;
  const connecting = connect();
  if (when === "after") await settle(connecting);
  for (let count = 0; count < 3; count++) await freeze(18_000);
  await advance(1_000);
  expect([(await connecting).broker, problems]).toEqual(["a", []]);
});

test("repeats a first health check whose call failed during a freeze", async () => {
  const { a, connect, problems } = createRegions();
  a.beforeCall = vi
    .fn()
    .mockImplementationOnce(() => sleep(20).then(() => Promise.reject(serverError)));
  const connecting = connect();
  await freeze(18_000);
  expect([(await settle(connecting)).broker, problems]).toEqual(["a", []]);
});

test("a process that is mostly frozen still leaves a stalled broker", async () => {
  const { a, connect } = createRegions();
  const connection = await connect();
  a.isControlRunning = false;
  for (let count = 0; count < 35; count++) await freeze(10_000);
  expect(connection.broker).toBe("b");
});

test("a freeze during a sync copy does not count against the standby", async () => {
  const { broker, standby, connection } = connectProtected({ "queue://jobs": { mode: "sync" } });
  const store = standby.send.bind(standby);
  standby.send = (command) => exchangePackets().then(() => store(command));
  const sending = connection.send("jobs", "m").catch((error: unknown) => error);
  await freeze(18_000);
  expect(await settle(sending)).toBe(broker.idOf("m"));
});

describe("an interrupted read", () => {
  const maxAgeMs = 60_000;

  /** Starts a background read. The test ends each read. */
  function startRead() {
    const reads: PromiseWithResolvers<string>[] = [];
    const results: unknown[] = [];
    const record = (result: unknown) => void results.push(result);
    function read(): Promise<string> {
      const answer = Promise.withResolvers<string>();
      reads.push(answer);
      return answer.promise;
    }
    const options = { read, apply: record, onFailure: record };
    const refresher = new Refresher(options, Date.now() - maxAgeMs);
    refresher.refreshInBackground(maxAgeMs);
    return { refresher, reads, results };
  }

  test("has its answer dated from its start", async () => {
    const { refresher, reads, results } = startRead();
    await freeze(maxAgeMs - 1);
    reads[0]?.resolve("old");
    await advance(0);
    expect([results, refresher.refresh(maxAgeMs)]).toEqual([["old"], undefined]);
    await advance(1);
    expect(refresher.refresh(maxAgeMs)).toBeInstanceOf(Promise);
  });

  test.for([[8_000], [400, 400, 400]])(
    "fails unnoticed after freezes of %d ms",
    async (freezes) => {
      const { refresher, reads, results } = startRead();
      for (const durationMs of freezes) await freeze(durationMs);
      reads[0]?.reject("timeout");
      await advance(0);
      expect([results, refresher.refresh(maxAgeMs)]).toEqual([[], expect.any(Promise)]);
    },
  );

  test("is replaced by one read for the callers that need a fresh value", async () => {
    const { refresher, reads, results } = startRead();
    await freeze(500);
    const waits = [refresher.refresh(maxAgeMs), refresher.refresh(maxAgeMs)];
    reads[1]?.resolve("new");
    reads[0]?.resolve("old");
    await Promise.all(waits);
    expect([reads.length, results]).toEqual([2, ["new"]]);
  });

  test("counts if a caller waits, so a busy process waits only once for a failed table", async () => {
    const { refresher, reads, results } = startRead();
    const waiting = refresher.refresh(maxAgeMs);
    await freeze(900);
    reads[0]?.reject("down");
    await waiting;
    expect([results, refresher.refresh(maxAgeMs), reads.length]).toEqual([["down"], undefined, 1]);
  });

  test("is repeated once for a caller that was frozen while it waited", async () => {
    const { refresher, reads } = startRead();
    const waiting = refresher.refresh(maxAgeMs);
    for (let count = 0; count < 2; count++) await freeze(2 * maxAgeMs);
    await waiting;
    expect(reads).toHaveLength(2);
  });

  test("does not hide a queue's pause", async () => {
    const rows: object[] = [];
    const list = () => exchangePackets().then(() => rows);
    const pauses = new QueuePauses("a", { list } as never, () => {});
    const gate = pauses.createGate([toDestination("queue://jobs")]);
    const isPaused = async () => gate?.isPaused();
    await settle(isPaused());
    for (const durationMs of [33_000, 8_000]) {
      await freeze(durationMs);
      expect(await isPaused()).toBe(false);
    }
    rows.push({ id: "queue://jobs" });
    await freeze(90_000);
    expect(await settle(isPaused())).toBe(true);
  });
});
