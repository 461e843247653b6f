import { beforeEach, describe, expect, test, vi } from "vitest";
import { sleep } from "../../../client/async/waiting.ts";
import type { ConsumeOptions } from "../../../client/index.ts";
import { createSqsError } from "../../aws/fixtures.ts";
import { advance, FakeBroker, numbered, useFakeClock } from "../fake-broker.ts";

useFakeClock();
let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker();
});

/** Starts a consumer and returns the bodies in the order their handlers started. */
async function consume(
  handle: (body: string) => unknown,
  options: ConsumeOptions = {},
  queue = "jobs",
): Promise<string[]> {
  const started: string[] = [];
  await broker.connection.consume(
    queue,
    ({ text }) => {
      started.push(text);
      return handle(text);
    },
    options,
  );
  await advance(0);
  return started;
}

function fail(): never {
  throw new Error("failed");
}

describe("acknowledgement", () => {
  test("deletes each message and keeps polling while a slow handler runs", async () => {
    broker.enqueue(["slow", ...numbered(30)]);
    await consume((body) => body === "slow" && sleep(5_000));
    expect([...broker.queue.keys()]).toEqual(["slow"]);
  });

  test("needs one delete and no visibility call per ten fast messages", async () => {
    broker.enqueue(numbered(30));
    await consume(() => {});
    await advance(20_000);
    const calls = broker.calls.filter(({ action }) => action !== "ReceiveMessage");
    expect(calls.map(({ action }) => action)).toEqual(Array(3).fill("DeleteMessageBatch"));
  });

  test("retries a delete that SQS failed within a batch", async () => {
    broker.failsEntry = vi.fn(() => false).mockReturnValueOnce(true);
    broker.enqueue(["a", "b"]);
    await consume(() => {});
    expect([broker.queue.size, broker.problems]).toEqual([0, []]);
  });

  test("redelivers a failed message five times with back-off, and then dead-letters it", async () => {
    const startedAt: number[] = [];
    broker.enqueue(["a"]);
    await consume(() => startedAt.push(Date.now() / 1_000) && fail());
    await advance(3_600_000);
    expect(startedAt).toEqual([0, 1, 6, 31, 156, 781]);
    expect([broker.sentBodies, broker.queue.size]).toEqual([["a"], 0]);
  });

  test("C26 without a policy, redelivers after the visibility timeout, not before", async () => {
    broker.removePolicies();
    broker.enqueue(["a"]);
    const started = await consume(fail);
    await advance(29_000);
    expect([started, broker.problemCodes]).toEqual([["a"], ["HANDLER_FAILED"]]);
    await advance(2_000);
    expect(started).toEqual(["a", "a"]);
  });

  test.for([
    { later: 64_001, visibleAt: 160_000 },
    { later: 43_200_000, visibleAt: 43_140_000 },
    { later: Infinity, visibleAt: 43_140_000 },
    { later: Number.NaN, visibleAt: 120_000 },
  ])("keeps a delay of $later ms within 12 hours of the receive", async ({ later, visibleAt }) => {
    // An invalid delay fails the delivery, which a policy would soon repeat.
    if (Number.isNaN(later)) broker.removePolicies();
    broker.enqueue(["a"]);
    await consume(() => sleep(95_000).then(() => ({ later })));
    await advance(110_000);
    expect(broker.queue.get("a")?.visibleAt).toBe(visibleAt);
  });
});

describe("visibility heartbeat", () => {
  test.for([1, 30, 600])(
    "runs a 36 s handler once with two consumers and a %i s timeout",
    async (seconds) => {
      broker.visibilitySeconds = seconds;
      broker.enqueue(["a"]);
      const started = [await consume(() => sleep(36_000)), await consume(() => sleep(36_000))];
      await advance(70_000);
      expect([started.flat(), broker.queue.size]).toEqual([["a"], 0]);
    },
  );

  test.for(["GetQueueAttributes", "ChangeMessageVisibilityBatch"])(
    "survives a failed %s",
    async (failing) => {
      broker.beforeCall = (action) => action === failing && Date.now() < 15_000 && fail();
      broker.enqueue(["a"]);
      const started = await consume(() => sleep(36_000));
      await advance(40_000);
      expect([started, broker.problemCodes]).toEqual([["a"], ["VISIBILITY_FAILED"]]);
    },
  );

  test("extends the messages of one receive in one call", async () => {
    broker.enqueue(numbered(10));
    await consume(() => sleep(25_000));
    await advance(26_000);
    const calls = broker.calls.filter(({ action }) => action === "ChangeMessageVisibilityBatch");
    expect(calls.map(({ bodies }) => bodies.length)).toEqual([10, 10]);
  });

  test("stops after maxExtensionMs", async () => {
    broker.enqueue(["a"]);
    const started = await consume(() => sleep(100_000), { maxExtensionMs: 15_000 });
    await advance(39_000);
    expect(started).toEqual(["a"]);
    await advance(2_000);
    expect(started).toEqual(["a", "a"]);
  });

  test("does not let a slow extension overwrite a requested delay", async () => {
    broker.beforeCall = (action) =>
      action.startsWith("Change") && Date.now() === 10_000 && sleep(2_000);
    broker.enqueue(["a"]);
    await consume(() => sleep(11_000).then(() => ({ later: 500_000 })));
    await advance(15_000);
    expect(broker.queue.get("a")?.visibleAt).toBe(512_000);
  });
});

test.for([
  { queue: "a", options: {}, running: 10 },
  { queue: "a,b", options: {}, running: 20 },
  { queue: "a", options: { concurrency: 1 }, running: 1 },
  { queue: "a", options: { concurrency: 25 }, running: 25 },
  { queue: "a,b", options: { concurrency: 3 }, running: 3 },
])(
  "runs $running handlers at once on $queue with $options",
  async ({ queue, options, running }) => {
    broker.enqueue(numbered(40));
    const started = await consume(() => sleep(100), options, queue);
    expect(started).toHaveLength(running);
    await advance(5_000);
    expect(started.toSorted()).toEqual(numbered(40).toSorted());
  },
);

describe("backlog", () => {
  const callMs = 100;
  const countReceives = (): number =>
    broker.calls.filter(({ action }) => action === "ReceiveMessage").length;
  beforeEach(() => {
    broker.beforeCall = (action) => action !== "Announce" && sleep(callMs);
  });

  test("receives the next batch while it deletes the previous one", async () => {
    broker.enqueue(numbered(100));
    const started = await consume(() => {});
    await advance(5 * callMs);
    expect([started.length, countReceives()]).toEqual([50, 6]);
  });

  test("adds parallel receives until they fill the handler slots", async () => {
    broker.enqueue(numbered(200));
    const started = await consume(() => sleep(5_000), { concurrency: 70 });
    await advance(3 * callMs);
    expect(started).toHaveLength(70);
    await advance(1_000);
    expect(countReceives()).toBe(7);
  });

  test("returns to one receive at a time when the queue is empty", async () => {
    broker.enqueue(numbered(200));
    await consume(() => {}, { concurrency: 100 });
    await advance(5_000);
    broker.calls.length = 0;
    await advance(5 * (1_000 + callMs));
    expect([broker.queue.size, countReceives()]).toEqual([0, 5]);
  });

  test("starts no handler in a slot until its previous message is deleted", async () => {
    broker.beforeCall = (action) => action.startsWith("Delete") && sleep(5_000);
    broker.enqueue(numbered(100));
    const started = await consume(() => {});
    await advance(4_000);
    expect([started.length, countReceives()]).toEqual([10, 2]);
  });

  test("receives from a FIFO queue one call at a time", async () => {
    for (const body of numbered(100)) broker.enqueue([body], body);
    await consume(() => sleep(5_000), { concurrency: 70 });
    await advance(3 * callMs);
    expect(countReceives()).toBe(4);
  });

  test("waits for every receive on close, and returns their messages", async () => {
    broker.enqueue(numbered(200));
    const started = await consume(() => {}, { concurrency: 50 });
    await advance(2.5 * callMs);
    const closed = broker.connection
      .close()
      .then(() => structuredClone([...broker.queue.values()]));
    await advance(5 * callMs);
    const visible = (await closed).filter(({ visibleAt }) => visibleAt <= Date.now());
    expect([started.length, visible.length, broker.queue.size]).toEqual([30, 170, 170]);
  });
});

describe("FIFO queue", () => {
  beforeEach(() => {
    broker.enqueue(["a1", "a2", "a3"], "a");
    broker.enqueue(["b1", "b2"], "b");
  });

  test("runs groups concurrently, and deletes each message before the next of its group", async () => {
    broker.beforeCall = (action) => action.startsWith("Delete") && sleep(100);
    const started = await consume(() => {});
    expect(started).toEqual(["a1", "b1"]);
    await advance(500);
    expect(started).toEqual(["a1", "b1", "a2", "b2", "a3"]);
  });

  test.for([
    { failure: "throws", handle: fail },
    { failure: "is postponed", handle: () => ({ later: 5_000 }) },
    { failure: "cannot be deleted", handle: () => {} },
  ])("C06 returns the rest of a group when a message $failure", async ({ handle }) => {
    broker.failsEntry = (action, body) => action.startsWith("Delete") && body === "a2";
    expect(await consume((body) => body === "a2" && handle())).toEqual(["a1", "b1", "a2", "b2"]);
    expect(broker.queue.get("a3")?.visibleAt).toBe(0);
  });

  test("keeps waiting messages hidden and serves other groups behind a slow handler", async () => {
    const started = await consume((body) => body === "a1" && sleep(50_000), { concurrency: 3 });
    await advance(45_000);
    expect(broker.queue.get("a3")?.visibleAt).toBeGreaterThan(Date.now());
    await advance(10_000);
    expect(started).toEqual(["a1", "b1", "b2", "a2", "a3"]);
  });

  test("does not start a waiting message whose visibility timeout ran out", async () => {
    broker.beforeCall = (action) => Date.now() > 0 && !action.startsWith("Delete") && fail();
    const started = await consume(() => sleep(40_000));
    await advance(45_000);
    expect(started).toEqual(["a1", "b1"]);
  });

  test("finishes running handlers on close and returns the other messages", async () => {
    const started = await consume(() => sleep(5_000));
    await Promise.all([broker.connection.close(), advance(5_000)]);
    expect(started).toEqual(["a1", "b1"]);
    expect([...broker.queue.values()].map(({ visibleAt }) => visibleAt)).toEqual([
      5_000, 5_000, 5_000,
    ]);
  });
});

describe("failed polls", () => {
  test("are retried even if onProblem throws", async () => {
    using warning = vi.spyOn(console, "error").mockImplementation(() => {});
    broker.onProblem = fail;
    broker.beforeCall = (action) => action === "ReceiveMessage" && Date.now() < 3_000 && fail();
    broker.enqueue(["a"]);
    const started = await consume(() => {});
    await advance(5_000);
    expect(started).toEqual(["a"]);
    expect(warning).toHaveBeenCalledTimes(2);
  });

  test("report a missing queue after a minute, once per absence", async () => {
    await consume(() => {}, { waitTimeSeconds: 1 });
    for (const absence of [1, 2]) {
      broker.beforeCall = (action) =>
        action === "ReceiveMessage" && Promise.reject(createSqsError("QueueDoesNotExist"));
      await advance(59_000);
      expect(broker.problems).toHaveLength(absence - 1);
      await advance(80_000);
      expect(broker.problemCodes).toEqual(Array(absence).fill("DESTINATION_NOT_FOUND"));
      broker.beforeCall = () => {};
      await advance(2_000);
    }
    expect(broker.problems[0]?.message).toMatch(
      /^queue:\/\/jobs has no queue at broker a \(.*-q-jobs/,
    );
  });
});

test.for([
  { options: { concurrency: 0 }, code: "INVALID_ARGUMENT" },
  { options: { waitTimeSeconds: 21 }, code: "INVALID_ARGUMENT" },
  { options: { maxExtensionMs: -1 }, code: "INVALID_ARGUMENT" },
  { options: { selector: "x".repeat(9_000) }, code: "INVALID_SELECTOR" },
])("rejects invalid options briefly, with $code (%#)", async ({ options, code }) => {
  await expect(consume(() => {}, options)).rejects.toMatchObject({
    code,
    message: expect.stringMatching(/^.{1,400}$/),
  });
  expect(broker.events).toEqual([]);
});
