import { describe, expect, test, vi } from "vitest";
import { sleep } from "../../../client/async/waiting.ts";
import { brokerId } from "../../../core/ids.ts";
import { createMemoryCancellations } from "../../support/memory/cancellations.ts";
import { createRegions, settle } from "../failover/fake-regions.ts";
import { advance, numbered, useFakeClock } from "../fake-broker.ts";
import { FakeStandby } from "./fake-standby.ts";

useFakeClock();

function createProtectedRegions() {
  const regions = createRegions();
  const standby = new FakeStandby(regions.a.context.config, {
    "queue://jobs": { mode: "sync" },
    "queue://a.fifo": { mode: "sync" },
    "topic://prices": { mode: "sync" },
  });
  regions.a.createStandby = (onProblem) => standby.createClient(onProblem);
  return { ...regions, standby };
}

test("neither moves nor resends when only the copy fails", async () => {
  const { a, b, standby, moves, connect } = createProtectedRegions();
  const connection = await settle(connect());
  standby.journal = "down";
  const error = await settle(connection.send("jobs", "m")).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: "UNPROTECTED", messageId: a.idOf("m") });
  expect([a.sentBodies, b.sentBodies, moves]).toEqual([["m"], [], []]);
});

test("resolves a reply whose copy fails", async () => {
  const { a, standby, connect } = createProtectedRegions();
  const connection = await settle(connect());
  standby.journal = "down";
  await settle(connection.reply({ id: "request", replyTo: "queue://jobs" }, "m"));
  expect(a.sentBodies).toEqual(["m"]);
});

test("does not hold a FIFO group for its copies", async () => {
  const { a, standby, connect } = createProtectedRegions();
  const connection = await settle(connect());
  standby.latencyMs = 100;
  const sends = numbered(3).map((body) => connection.send("a.fifo", body));
  await advance(100);
  expect([a.sentBodies, standby.copies.length]).toEqual([numbered(3), 3]);
  await Promise.all(sends);
});

test("follows a promotion, and fails back only when it has ended", async () => {
  const { b, standby, moves, connect } = createProtectedRegions();
  const connection = await settle(connect());
  const handler = vi.fn();
  await connection.consume("jobs", handler);
  standby.promote();
  await advance(31_000);
  b.enqueue(["m"]);
  await advance(300_000);
  expect(moves).toEqual([{ from: "a", to: "b", reason: "failover" }]);
  expect(handler).toHaveBeenCalledOnce();

  standby.promote({ isEnded: true });
  await advance(31_000);
  expect(connection.broker).toBe("a");
});

test("stays at a demoted broker if it consumes none of the protected queues", async () => {
  const { standby, moves, connect } = createProtectedRegions();
  const connection = await settle(connect());
  await connection.consume("other", () => {});
  await connection.subscribe("prices", () => {});
  standby.promote();
  await advance(61_000);
  expect(moves).toEqual([]);
});

test("follows a promotion that has taken its durable subscription", async () => {
  const { standby, moves, connect } = createProtectedRegions();
  const connection = await settle(connect({ clientID: "app" }));
  await settle(connection.subscribeDurable("prices", "audit", () => {}));
  standby.promote();
  await advance(61_000);
  expect(moves).toEqual([{ from: "a", to: "b", reason: "failover" }]);
});

describe("a cancellation while the active broker's partner is silent", () => {
  const id = `dedup-${"0".repeat(32)}`;
  const never = () => new Promise<never>(() => {});

  async function connectWithoutPartner(isReplaced: boolean) {
    const { a, b, c, standby, connect, listReports } = createProtectedRegions();
    if (isReplaced) standby.promote({ from: brokerId("b"), to: brokerId("a") });
    a.createStandby = (onProblem) => ({ ...standby.createClient(onProblem), openPartner: never });
    b.createStandby = () => ({ cancellations: { write: never, read: never } });
    const third = createMemoryCancellations();
    // A cancellation that takes no time would wait on the real clock.
    const write: typeof third.write = (marker) => sleep(10).then(() => third.write(marker));
    c.createStandby = () => ({ cancellations: { ...third, write } });
    b.isDown = true;
    const brokers = (isReplaced ? ["a", "b", "c"] : ["b", "a", "c"]).map((broker) => ({ broker }));
    return { b, third, listReports, connection: await settle(connect({ brokers })) };
  }

  test.for([
    ["resolves and reports if that broker is replaced", true, "fulfilled", 1],
    ["rejects before a promotion", false, "rejected", 0],
  ] as const)("%s, within two seconds", async ([, isReplaced, status, reportCount]) => {
    const { b, third, listReports, connection } = await connectWithoutPartner(isReplaced);
    b.isDown = false;
    const onSettled = vi.fn();
    void Promise.allSettled([connection.cancelScheduled("queue://jobs", id)]).then(onSettled);
    await advance(2_000);
    expect(onSettled.mock.lastCall).toMatchObject([[{ status }]]);
    expect(listReports("UNPROTECTED")).toHaveLength(reportCount);
    expect(await third.read({ kind: "queue", name: "jobs" }, id)).toHaveLength(1);
  });

  test.for(["queue://other", "queue://jobs,other"])(
    "rejects for %s, which the promotion has not taken over",
    async (destination) => {
      const { connection } = await connectWithoutPartner(true);
      await expect(settle(connection.cancelScheduled(destination, id))).rejects.toMatchObject({
        code: "BROKER_UNAVAILABLE",
        broker: "b",
      });
    },
  );
});
