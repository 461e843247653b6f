import { describe, expect, test, vi } from "vitest";
import { sleep } from "../../../client/async/waiting.ts";
import { getHandlerContext } from "../../../client/handling/closing.ts";
import { advance, numbered, useFakeClock } from "../fake-broker.ts";
import { createFakeHomes, finish, orders } from "./fake-homes.ts";

useFakeClock();
const exclusive = { exclusive: true };

describe("a consumer of a queue with a home", () => {
  test("reads the home's shared queue, whatever its options", async () => {
    const { us, ap, collect, problems } = createFakeHomes();
    us.enqueue(numbered(3), "group");
    const { connection, texts } = await collect("ap", { ...exclusive, prefetchSize: 5 });
    await finish(connection.ready());
    await finish(connection.close());
    expect(texts).toEqual(numbered(3));
    const consumers = [{ id: "c1", destination: orders, priority: 0 }];
    expect(us.events).toEqual([
      { event: "connection", state: expect.objectContaining({ consumers, closed: false }) },
      { event: "connection", state: expect.objectContaining({ stopped: [expect.anything()] }) },
      { event: "connection", state: expect.objectContaining({ closed: true }) },
    ]);
    expect([ap.events, ap.calls, problems]).toEqual([[], [], []]);
  });

  test("gives its handler the application's broker, for the default connection", async () => {
    const { us, connectTo } = createFakeHomes();
    us.enqueue(["first"], "group");
    const brokers: unknown[] = [];
    const connection = await connectTo("ap");
    await finish(
      connection.consume(orders, () => void brokers.push(getHandlerContext()?.config.broker)),
    );
    await advance(4_000);
    expect(brokers).toEqual(["ap"]);
  });

  test("makes no table call for a message", async () => {
    const { us, collect } = createFakeHomes();
    const { texts } = await collect("ap", exclusive);
    us.tableCalls = 0;
    us.enqueue(numbered(200), "group");
    await advance(4_000);
    expect(texts).toHaveLength(200);
    expect(us.tableCalls).toBeLessThan(10);
  });

  test.for([
    [orders, { selector: "n = 1" }, "INVALID_SELECTOR", "filter in the handler"],
    [orders, { priority: 1 }, "INVALID_ARGUMENT", "make the consumer exclusive"],
    ["queue://orders.>", {}, "INVALID_DESTINATION", "by its own name"],
    ["queue://orders.fifo,other.fifo", {}, "INVALID_DESTINATION", "by its own name"],
  ] as const)("is refused for %s with %j", async ([queue, options, code, alternative]) => {
    const connection = await createFakeHomes().connectTo("us");
    await expect(connection.consume(queue, () => {}, options)).rejects.toMatchObject({
      code,
      message: expect.stringContaining(alternative),
    });
  });

  test("is refused, like a browser, in another account", async () => {
    const { ap, connectTo } = createFakeHomes();
    const brokers = ap.config.brokers.map((broker) =>
      broker.id === "us" ? { ...broker, account: "222222222222" } : broker,
    );
    ap.config = { ...ap.config, brokers };
    const connection = await connectTo("ap");
    const alternative = "connect to us with a role in account 222222222222";
    await expect(connection.consume(orders, () => {})).rejects.toThrow(alternative);
    await expect(connection.browse(orders)).rejects.toThrow(alternative);
  });

  test("reports an unreachable home once, is not ready, and starts when it returns", async () => {
    const { us, collect, listCodes } = createFakeHomes();
    us.state = "down";
    us.enqueue(["first"], "group");
    const { connection, texts } = await collect("ap");
    await expect(finish(connection.ready({ timeout: 9_000 }))).rejects.toThrow(
      "could not reach broker us",
    );
    us.state = "up";
    await finish(connection.ready());
    expect([texts, listCodes()]).toEqual([["first"], ["BROKER_UNAVAILABLE"]]);
  });

  test("tries again after its announcement fails", async () => {
    const { us, collect, listCodes } = createFakeHomes();
    us.enqueue(["first"], "group");
    us.beforeCall = (action) =>
      action === "Announce" && Date.now() < 5_000 && Promise.reject(new Error("throttled"));
    const { connection, texts } = await collect("ap");
    await finish(connection.ready());
    expect([texts, listCodes()]).toEqual([["first"], ["ANNOUNCE_FAILED"]]);
  });

  test("can be closed by its own handler", async () => {
    const { us, connectTo } = createFakeHomes();
    const connection = await connectTo("ap");
    us.enqueue(["last"], "group");
    await finish(connection.consume(orders, () => connection.close(), exclusive));
    await advance(5_000);
    await finish(connection.close());
    expect(us.queue.size).toBe(0);
  });
});

describe("after a promotion, a consumer", () => {
  test.for(["down", "hanging"] as const)("leaves a home that is %s", async (state) => {
    const { us, eu, collect, decide, listCodes } = createFakeHomes();
    const { connection, texts } = await collect("ap", exclusive);
    us.state = state;
    await advance(3_000);
    decide({}, "eu");
    eu.enqueue(["replayed"], "group");
    await advance(10_000);
    expect(texts).toEqual(["replayed"]);
    expect(await finish(connection.close())).toBeLessThan(7_000);
    expect(listCodes()).not.toContain("DEMOTED");
  });

  test.for(["down", "hanging"] as const)("starts although the old home is %s", async (state) => {
    const { us, eu, collect, decide } = createFakeHomes();
    us.state = state;
    decide({}, "eu");
    eu.enqueue(["replayed"], "group");
    const { connection, texts } = await collect("ap");
    await finish(connection.ready());
    expect(texts).toEqual(["replayed"]);
  });

  test("follows the later decision, whichever broker has it", async () => {
    const { us, eu, collect, decide, problems } = createFakeHomes();
    const { texts } = await collect("us");
    decide({ isPlanned: true }, "us", "eu");
    await advance(3_000);
    us.enqueue(["at us"], "group");
    eu.enqueue(["at eu"], "group");
    await advance(3_000);
    expect(texts).toEqual(["at eu"]);

    decide({ isEnded: true }, "eu");
    await advance(3_000);
    eu.enqueue(["too late"], "group");
    await advance(3_000);
    expect(texts).toEqual(["at eu"]);
    us.promotions = eu.promotions;
    await advance(6_000);
    expect([texts, problems]).toEqual([["at eu", "at us"], []]);
  });

  test("that is exclusive finishes its handler before it runs the next", async () => {
    const { us, eu, collect, decide } = createFakeHomes();
    us.enqueue(["slow"], "group");
    const { texts } = await collect("ap", exclusive, () => sleep(20_000));
    decide({}, "eu");
    eu.enqueue(["next"], "group");
    await advance(19_000);
    expect(texts).toEqual(["slow"]);
    await advance(2_000);
    expect(texts).toEqual(["slow", "next"]);
  });
});

describe("an exclusive consumer", () => {
  test("keeps the queue from later and default consumers until it closes", async () => {
    const { us, collect } = createFakeHomes();
    const [shared, owner, next] = [
      await collect("us"),
      await collect("ap", exclusive),
      await collect("eu", exclusive),
    ];
    await finish(Promise.all([owner.connection.ready(), next.connection.ready()]));
    for (const text of numbered(50)) {
      us.enqueue([text], text);
      await advance(2_000);
    }
    expect(owner.texts).toEqual(numbered(50));

    await finish(owner.connection.close());
    await advance(5_000);
    us.enqueue(["second"], "group");
    await advance(1_000);
    await finish(next.connection.close());
    us.enqueue(["third"], "group");
    await advance(3_000);
    expect([next.texts, shared.texts]).toEqual([["second"], ["third"]]);
  });

  test("takes the queue from a lower priority", async () => {
    const { us, collect } = createFakeHomes();
    const low = await collect("us", exclusive);
    const high = await collect("ap", { ...exclusive, priority: 1 });
    await finish(high.connection.ready());
    for (const text of numbered(30)) us.enqueue([text], text);
    await advance(1_000);
    expect([low.texts, high.texts]).toEqual([[], numbered(30)]);
  });

  test("succeeds an owner that crashed, after the visibility timeout", async () => {
    const { us, collect } = createFakeHomes({ visibilityTimeoutSeconds: 15 });
    us.visibilitySeconds = 15;
    us.enqueue(["held", "behind"], "group");
    await collect("ap", exclusive, () => new Promise(() => {}));
    await advance(1_000);
    // Without its timers, the owner renews neither its lease nor the messages' visibility.
    vi.clearAllTimers();
    const { texts } = await collect("eu", exclusive);
    await advance(13_000);
    expect(texts).toEqual([]);
    await advance(3_000);
    expect(texts).toEqual(["held", "behind"]);
  });

  test("keeps its lease while it closes and a handler runs", async () => {
    const { us, collect } = createFakeHomes();
    us.enqueue(["slow"], "first");
    const owner = await collect("ap", exclusive, () => sleep(50_000));
    const next = await collect("eu", exclusive);
    await advance(1_000);
    const closed = owner.connection.close();
    us.enqueue(["other"], "second");
    await advance(45_000);
    expect(next.texts).toEqual([]);
    await finish(closed);
    await advance(3_000);
    expect(next.texts).toEqual(["other"]);
  });

  test("and its rival continue as they were while the table fails", async () => {
    const { us, collect, listCodes } = createFakeHomes();
    const [owner, rival] = [await collect("ap", exclusive), await collect("eu", exclusive)];
    us.table = "down";
    await advance(90_000);
    for (const text of numbered(30)) us.enqueue([text], text);
    await advance(1_000);
    expect([owner.texts, rival.texts]).toEqual([numbered(30), []]);
    // Each connection reports the broker's record, and each consumer the lease. The owner also
    // reports the check of its grants.
    expect(listCodes()).toEqual(Array(5).fill("STORE_UNAVAILABLE"));
  });

  test("results from the home's allConsumersExclusiveByDefault, with one handler", async () => {
    const { us, collect } = createFakeHomes({ allConsumersExclusiveByDefault: true });
    const [first, second] = [await collect("ap", {}, () => sleep(10_000)), await collect("eu")];
    for (const text of numbered(3)) us.enqueue([text], text);
    await advance(5_000);
    expect([first.texts, second.texts]).toEqual([["m0"], []]);
  });
});
