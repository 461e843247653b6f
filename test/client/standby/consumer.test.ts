import { describe, expect, test, vi } from "vitest";
import { sha256 } from "../../../aws/crypto/keys.ts";
import { headerAttribute } from "../../../core/message/wire/attributes.ts";
import { getStayName } from "../../../core/standby/stay.ts";
import { settle } from "../failover/fake-regions.ts";
import { advance, numbered, useFakeClock } from "../fake-broker.ts";
import { connectProtected } from "./fake-standby.ts";

useFakeClock();

function nameStay(id: string): string {
  const destination = { kind: "queue", name: "jobs" } as const;
  return getStayName({ id, destination, brokerPath: [], timestamp: 0 }, sha256);
}

describe("receipts", () => {
  test("sends the receipts of one second in one call", async () => {
    const { broker, standby, connection } = connectProtected({ "queue://jobs": {} });
    broker.enqueue(numbered(25));
    await connection.consume("jobs", () => {});
    await advance(999);
    expect(standby.calls).toBe(0);
    await advance(10_000);
    expect(standby.calls).toBe(1);
    expect(standby.receipts.toSorted()).toEqual(numbered(25).map(nameStay).toSorted());
  });

  test("sends none for a message that failed, was postponed or was not deleted", async () => {
    const { broker, standby, connection } = connectProtected({ "queue://jobs": {} });
    broker.enqueue(["fails", "later", "undeleted", "done"]);
    broker.failsEntry = (_action, body) => body === "undeleted";
    await connection.consume("jobs", ({ text }) => {
      if (text === "fails") throw new Error("failed");
      return text === "later" ? { later: 60_000 } : undefined;
    });
    await advance(2_000);
    expect(standby.receipts).toEqual([nameStay("done")]);
  });

  test("sends the last receipts on close, and waits only briefly for them", async () => {
    for (const state of ["up", "hanging"] as const) {
      const { broker, standby, connection } = connectProtected({ "queue://a.fifo": {} });
      standby.journal = state;
      await connection.consume("a.fifo", () => void connection.close(), { concurrency: 1 });
      broker.enqueue(["m"], "g");
      await advance(300);
      expect(standby.calls).toBe(1);
      await settle(connection.close());
      expect([broker.problemCodes, standby.relayed.length]).toEqual([[], state === "up" ? 0 : 1]);
    }
  });

  test.for(["down", "hanging"] as const)(
    "gives the receipts to the broker while the standby is %s",
    async (state) => {
      const { broker, standby, connection } = connectProtected({ "queue://jobs": {} });
      standby.journal = state;
      await connection.consume("jobs", () => {});
      for (const body of numbered(3)) {
        broker.enqueue([body]);
        await advance(2_100);
      }
      expect(standby.relayed).toEqual(numbered(3).map(nameStay));
      standby.journal = "up";
      await advance(5_000);
      broker.enqueue(["later"]);
      await advance(2_000);
      expect([standby.receipts.at(-1), broker.problemCodes]).toEqual([nameStay("later"), []]);
      expect(standby.relayed).toHaveLength(3);
    },
  );

  test("reports once and catches up if the broker fails too", async () => {
    const { broker, standby, connection } = connectProtected({ "queue://jobs": {} });
    standby.ingress = "down";
    standby.journal = "down";
    await connection.consume("jobs", () => {});
    for (const body of numbered(5)) {
      broker.enqueue([body]);
      await advance(4_000);
    }
    expect([broker.queue.size, broker.problemCodes]).toEqual([0, ["RECEIPT_FAILED"]]);
    standby.journal = "up";
    await advance(5_000);
    expect(standby.receipts.toSorted()).toEqual(numbered(5).map(nameStay).toSorted());
  });

  test("makes no call for a queue that is not protected", async () => {
    const { broker, standby, connection } = connectProtected({ "queue://other": {} });
    await connection.consume("jobs", () => {});
    await advance(10_000);
    broker.enqueue(["m"]);
    await advance(5_000);
    expect([broker.queue.size, standby.calls, standby.reads]).toEqual([0, 0, 0]);
  });
});

describe("fencing", () => {
  test("returns a standard message to the broker, stops polling, and resumes", async () => {
    const { broker, standby, connection } = connectProtected({ "queue://jobs": {} });
    const handler = vi.fn();
    await connection.consume("jobs", handler);
    await advance(65_000);
    expect(standby.reads).toBe(2);

    standby.promote();
    broker.enqueue(["m0"]);
    await advance(25_000);
    broker.enqueue(["m1"]);
    await advance(30_000);
    expect(handler).not.toHaveBeenCalled();
    expect(broker.sent).toMatchObject([
      { MessageBody: "m0", QueueUrl: expect.stringMatching(/ingress$/) },
    ]);
    expect([[...broker.queue.keys()], broker.receiveCounts.has("m1")]).toEqual([["m1"], false]);
    expect([broker.problemCodes, standby.receipts]).toEqual([["DEMOTED"], []]);

    standby.promote({ isEnded: true });
    await advance(5_000);
    expect(handler.mock.calls).toMatchObject([[{ text: "m1", deliveryCount: 1 }]]);
  });

  test("stops within two seconds in a backlog, with one read a second", async () => {
    const { broker, standby, connection } = connectProtected({ "queue://jobs": {} });
    const startedAt: number[] = [];
    broker.enqueue(numbered(200));
    const work = () =>
      new Promise((resolve) => startedAt.push(Date.now()) && setTimeout(resolve, 100));
    await connection.consume("jobs", work, { concurrency: 1 });
    await advance(5_050);
    expect(standby.reads).toBe(5);
    standby.promote();
    await advance(10_000);
    expect(Math.max(...startedAt)).toBeLessThan(7_050);
    expect(startedAt.length + broker.sent.length + broker.queue.size).toBe(200);
  });

  test.for([
    { kind: "shared", options: {} },
    { kind: "private", options: { prefetchSize: 5 } },
  ])("leaves a FIFO group in its $kind queue, after one receive", async ({ options }) => {
    const { broker, standby, connection } = connectProtected({ "queue://a.fifo": {} });
    const handler = vi.fn();
    const StringValue = JSON.stringify({ v: 1, destination: "queue://a.fifo" });
    broker.messageAttributes = { [headerAttribute]: { DataType: "String", StringValue } };
    await connection.consume("a.fifo", handler, options);
    await advance(3_000);
    standby.promote();
    broker.enqueue(numbered(3), "g");
    await advance(120_000);
    expect([handler.mock.calls, broker.sent]).toEqual([[], []]);
    expect([...broker.receiveCounts.values()]).toEqual([1, 1, 1]);
    expect([...broker.queue.values()].every(({ visibleAt }) => visibleAt < 6_000)).toBe(true);
  });

  test("leaves the rest of a FIFO group to the broker, even after the recovery", async () => {
    const { broker, standby, connection } = connectProtected({ "queue://a.fifo": {} });
    broker.enqueue(numbered(3), "g");
    await connection.consume("a.fifo", () => new Promise((resolve) => setTimeout(resolve, 10_000)));
    await advance(3_000);
    standby.promote({ isReplayed: true });
    await advance(60_000);
    expect([broker.sent, broker.queue.size]).toEqual([[], 2]);
  });

  test("keeps a message that the ingress does not accept", async () => {
    const { broker, standby, connection } = connectProtected({ "queue://jobs": {} });
    await connection.consume("jobs", () => {});
    await advance(3_000);
    broker.beforeCall = (action) => action === "SendMessage" && Promise.reject(new Error("denied"));
    standby.promote();
    broker.enqueue(["m"]);
    await advance(60_000);
    expect([[...broker.queue.keys()], broker.receiveCounts.get("m")]).toEqual([["m"], 1]);
  });

  test.for(["down", "hanging"] as const)("delivers while the table is %s", async (state) => {
    const { broker, standby, connection } = connectProtected({ "queue://jobs": {} });
    const handler = vi.fn();
    standby.table = state;
    await connection.consume("jobs", handler);
    for (const body of numbered(3)) {
      await advance(3_000);
      broker.enqueue([body]);
    }
    await advance(1_500);
    expect(handler).toHaveBeenCalledTimes(3);
    expect(broker.problemCodes).toEqual(state === "down" ? ["STORE_UNAVAILABLE"] : []);

    standby.table = "up";
    standby.promote();
    await advance(2_000);
    broker.enqueue(["fenced"]);
    await advance(1_000);
    expect(handler).toHaveBeenCalledTimes(3);
  });
});
