import { describe, expect, expectTypeOf, test } from "vitest";
import {
  dynamoStore,
  memoryStore,
  type Once,
  type OnceStore,
  once,
  SpanMqError,
  type SpanMqMessage,
} from "../../../client/index.ts";
import { toReceivedMessage } from "../../../client/message/received.ts";
import { aMessage } from "../../support/a-message.ts";
import { emulatorEnvironment, useEmulators } from "../../support/worlds/emulator-world.ts";
import { createAuditFactory } from "../../support/worlds/tables.ts";

const handlerTimeout = 60_000;
const claimLifetimeMs = handlerTimeout + 5_000;
const message = { id: "m1", destination: "queue://orders.new" };

function ran(value: unknown) {
  return { ran: true, value, settled: true };
}

const duplicate = { skipped: "duplicate" };

/** Wraps handlers in `once`, with a clock that only the test advances. */
function createFixture(store: OnceStore, { scope }: { readonly scope?: string } = {}) {
  const clock = { now: Date.UTC(2026, 0, 1) };
  const handled: string[] = [];
  const guarded = <T>(handler: () => Promise<T> | T) =>
    once(
      ({ id }: typeof message) => {
        handled.push(id);
        return handler();
      },
      { store, handlerTimeout, now: () => clock.now, ...(scope !== undefined && { scope }) },
    );
  return { clock, handled, guarded };
}

function onceContract(name: string, open: () => Promise<OnceStore>) {
  return describe(`once with ${name}`, () => {
    test("runs the handler again after it asked for a later delivery", async () => {
      const { guarded } = createFixture(await open());
      const received = { ...message, deliveryCount: 1 };
      expect(await guarded(() => ({ later: 500 }))(received)).toEqual({ later: 500 });
      expect(await guarded(() => "booked")(message)).toEqual(ran("booked"));
    });

    test("runs a handler for a message, and not again for a copy of it", async () => {
      const { guarded, handled } = createFixture(await open());
      const handle = guarded(() => "booked");
      expect([
        await handle(message),
        await handle(message),
        await handle({ ...message, id: "m2" }),
      ]).toEqual([ran("booked"), duplicate, ran("booked")]);
      expect(handled).toEqual(["m1", "m2"]);
    });

    test("runs a handler once for each dead letter of a message", async () => {
      const handle = createFixture(await open()).guarded(() => "noted");
      const handleDeadLetter = (burial: string) =>
        handle(toReceivedMessage(aMessage({ id: "m1", burial }), 1));
      expect([
        await handleDeadLetter("x"),
        await handleDeadLetter("y"),
        await handleDeadLetter("x"),
      ]).toEqual([ran("noted"), ran("noted"), duplicate]);
    });

    test("J15 runs one of two concurrent copies and postpones the other until the claim expires", async () => {
      const { guarded, handled } = createFixture(await open());
      const handlerResult = Promise.withResolvers<string>();
      const handle = guarded(() => handlerResult.promise);
      const both = [handle(message), handle(message)];
      const early = await Promise.race(both);
      expect(early).toEqual({ later: claimLifetimeMs });
      handlerResult.resolve("booked");
      expect(await Promise.all(both)).toEqual(
        expect.arrayContaining([ran("booked"), { later: claimLifetimeMs }]),
      );
      expect(handled).toEqual(["m1"]);
    });

    test("rethrows a handler's error and runs the redelivery immediately", async () => {
      const { guarded } = createFixture(await open());
      const failure = new Error("the card was declined");
      const failing = guarded(() => Promise.reject(failure));
      await expect(failing(message)).rejects.toBe(failure);
      expect(await guarded(() => "booked")(message)).toEqual(ran("booked"));
    });

    test("reruns a dead handler's message only after the claim expires", async () => {
      const { guarded, clock, handled } = createFixture(await open());
      const died = Promise.withResolvers<void>();
      void guarded(() => new Promise<never>(() => died.resolve()))(message);
      await died.promise;
      const handle = guarded(() => "booked");
      clock.now += 20_000;
      expect(await handle(message)).toEqual({ later: claimLifetimeMs - 20_000 });
      clock.now += claimLifetimeMs - 20_000;
      expect(await handle(message)).toEqual(ran("booked"));
      expect([await handle(message), handled.length]).toEqual([duplicate, 2]);
    });

    test("postpones the message again if one handler died and the next threw", async () => {
      const { guarded, clock } = createFixture(await open());
      const died = Promise.withResolvers<void>();
      void guarded(() => new Promise<never>(() => died.resolve()))(message);
      await died.promise;
      clock.now += claimLifetimeMs;
      await expect(guarded(() => Promise.reject(new Error("declined")))(message)).rejects.toThrow(
        "declined",
      );
      const handle = guarded(() => "booked");
      expect(await handle(message)).toEqual({ later: claimLifetimeMs });
      clock.now += claimLifetimeMs;
      expect(await handle(message)).toEqual(ran("booked"));
    });

    test("reports an unsettled result when the handler exceeds its timeout", async () => {
      const { guarded, clock } = createFixture(await open());
      const started = Promise.withResolvers<void>();
      const handlerResult = Promise.withResolvers<string>();
      const slow = guarded(() => {
        started.resolve();
        return handlerResult.promise;
      })(message);
      await started.promise;
      clock.now += claimLifetimeMs;
      expect(await guarded(() => "by another")(message)).toEqual(ran("by another"));
      handlerResult.resolve("late");
      expect(await slow).toEqual({ ran: true, value: "late", settled: false });
    });

    test("runs a message once per scope", async () => {
      const store = await open();
      const topic = { id: "m1", destination: "topic://prices" };
      const [billing, audit] = ["billing", "audit"].map((scope) =>
        createFixture(store, { scope }).guarded(() => scope),
      );
      expect([await billing?.(topic), await audit?.(topic), await billing?.(topic)]).toEqual([
        ran("billing"),
        ran("audit"),
        duplicate,
      ]);
    });

    test("treats equal ids in two queues as different messages", async () => {
      const { guarded } = createFixture(await open());
      const handle = guarded(() => "done");
      expect([
        await handle(message),
        await handle({ ...message, destination: "queue://orders.old" }),
      ]).toEqual([ran("done"), ran("done")]);
    });
  });
}

const emulators = useEmulators();
onceContract("memory", async () => memoryStore());
onceContract("DynamoDB", createAuditFactory<null>(emulators));

test("once names a missing table, its region and the remedy, and does not run the handler", async () => {
  const { guarded, handled } = createFixture(
    dynamoStore({ table: "nowhere", region: "eu-west-1", env: emulatorEnvironment(emulators()) }),
  );
  const result = guarded(() => "booked")(message);
  await expect(result).rejects.toThrow(SpanMqError);
  await expect(result).rejects.toThrow(
    /^message m1 was not handled and will be redelivered: .*no table nowhere in eu-west-1: deploy it \(.*AuditTable/,
  );
  expect(handled).toEqual([]);
});

describe("once", () => {
  const failingStore = (broken: Partial<OnceStore>): OnceStore => ({ ...memoryStore(), ...broken });

  test("throws without running the handler if the store is unavailable", async () => {
    const store = failingStore({
      claim: async () => [{ answer: "unknown", why: "ThrottlingException: slow down" }],
    });
    const { guarded, handled } = createFixture(store);
    await expect(guarded(() => "booked")(message)).rejects.toThrow(
      "message m1 was not handled and will be redelivered: the audit: ThrottlingException: slow down",
    );
    expect(handled).toEqual([]);
  });

  test("reports an unsettled result if the final write fails", async () => {
    const { guarded } = createFixture(failingStore({ settle: async () => ["unsettled"] }));
    expect(await guarded(() => "booked")(message)).toEqual({
      ran: true,
      value: "booked",
      settled: false,
    });
  });

  test("requires a scope for topic messages", async () => {
    const { guarded } = createFixture(memoryStore());
    await expect(guarded(() => "x")({ id: "m1", destination: "topic://prices" })).rejects.toThrow(
      "message m1 is from topic://prices, which is not a queue: give once a scope",
    );
  });

  test.for([
    { rule: "zero", handlerTimeout: 0 },
    { rule: "NaN", handlerTimeout: Number.NaN },
  ])("refuses a handlerTimeout of $rule", ({ handlerTimeout }) => {
    expect(() => once(() => {}, { store: memoryStore(), handlerTimeout })).toThrow(
      "milliseconds that the handler may run",
    );
  });

  test("keeps the handler's return type", () => {
    const handle = once(async ({ text }: SpanMqMessage) => text.length, {
      store: memoryStore(),
      handlerTimeout,
    });
    expectTypeOf(handle).returns.resolves.toEqualTypeOf<Once<number>>();
  });
});

describe("invalid arguments from JavaScript", () => {
  const options = { store: memoryStore(), handlerTimeout: 30_000, scope: "jobs" };

  test.for([{ messageId: "1" }, { id: "" }, { id: {} }])(
    "rejects %j, which has no usable id",
    async (message) => {
      await expect(once(() => {}, options)(message as never)).rejects.toThrow(
        /once needs a unique string id.*onceInLambda/,
      );
    },
  );

  test("rejects a missing store immediately", () => {
    expect(() => once(() => {}, { ...options, store: undefined as never })).toThrow(
      "store is missing: pass dynamoStore",
    );
  });
});
