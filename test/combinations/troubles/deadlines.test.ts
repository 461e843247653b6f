import type { SQSEvent } from "aws-lambda";
import { describe, expect, test } from "vitest";
import {
  createBatchHandler,
  createHandler,
  type Message,
  transactional,
} from "../../../client/index.ts";
import { createFakeConnection } from "../../../local/fake/connection.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { never } from "../../support/virtual-aws/applications.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Call } from "../../support/virtual-aws/sdk.ts";
import { type Form, type FormSetup, forms, withMiddy } from "./forms.ts";
import { startForms } from "./world.ts";

const flawless = { lost: [], waiting: [], deadLetters: [], repeats: 0 };
const isCount = ({ input }: Call): boolean => input.Key?.claim?.S?.startsWith("deliveries|");
const sumCounts = (calls: Call[], name: string) =>
  calls
    .filter(isCount)
    .reduce((sum, { input }) => sum + Number(input.ExpressionAttributeValues[name]?.N ?? 0), 0);

describe("suspects", () => {
  function recordSizes(sizes: number[], isMiddy: boolean, batchSize: number): Form {
    return {
      batchSize,
      build(setup) {
        const { work, options } = setup;
        async function insert(messages: Message[]) {
          await Promise.all(messages.map(({ text }) => work(text)));
          sizes.push(messages.length);
        }
        if (!isMiddy) return createBatchHandler(insert, options);
        return withMiddy(setup, (event) => event.consumeBatch(insert));
      },
    };
  }

  test.for([
    { isMiddy: false, batchSize: 500, count: 1_000, maxCalls: 40, maxWrites: 7 },
    { isMiddy: true, batchSize: 100, count: 200, maxCalls: 50, maxWrites: 14 },
    { isMiddy: false, batchSize: 10, count: 200, maxCalls: 70, maxWrites: 7 },
  ])(
    "return to batches of $batchSize after a dependency hangs (middy: $isMiddy)",
    async ({ isMiddy, batchSize, count, maxCalls, maxWrites }, { skip }) => {
      keepInCiIf(batchSize < 500, skip);
      const sizes: number[] = [];
      const world = await startForms(
        { bulk: recordSizes(sizes, isMiddy, batchSize) },
        ({ minute }) => (minute < 8.5 ? never() : sleep(200)),
      );
      world.send(count);
      await world.drain();
      expect(world.getResult("bulk")).toEqual(flawless);
      expect(sizes.length).toBeLessThan(maxCalls);
      expect(world.calls.filter(isCount).length / count).toBeLessThan(maxWrites);
    },
  );

  test("in a large batch are narrowed down to the one that crashes", async () => {
    const large = {
      single: { ...forms.single, batchSize: 60 },
      middy: { ...forms.middy, batchSize: 60 },
    };
    const world = await startForms(large, ({ number, crash }) =>
      number === 45 ? crash() : sleep(100),
    );
    world.send(60);
    await world.drain(45);
    for (const name of Object.keys(large))
      expect(world.getResult(name)).toMatchObject({ lost: [], waiting: [], deadLetters: [45] });
  });
});

test("onceInLambda replaces a stuck instance after a middleware has parsed the bodies", async () => {
  const parsed: Form = {
    sqsCounts: true,
    build(setup) {
      const work = (body: unknown) => setup.work(Object(body).text);
      const handler = forms.onceinlambda.build({ ...setup, work });
      return ({ Records }: SQSEvent, context: unknown) => {
        const records = Records.map((record) => ({ ...record, body: { text: record.body } }));
        return handler({ Records: records } as never, context);
      };
    },
  };
  const world = await startForms({ parsed }, ({ number, run }) =>
    number === 1 && run === 1 ? never() : undefined,
  );
  world.send(3);
  await world.drain(25);
  expect(world.getResult("parsed")).toEqual(flawless);
});

describe("when the signal aborts", () => {
  /** Until the service is repaired, each call hangs, and `react` follows the abort. */
  async function start(react: () => unknown, repairMinute: number) {
    function call({ work }: FormSetup) {
      return async ({ text, signal }: Message) => {
        if (!(await work(text))) return undefined;
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        return react();
      };
    }
    const callAll = (setup: FormSetup) => async (all: Message[]) =>
      (await Promise.all(all.map(call(setup))))[0];
    const withOnce = ({ options, store }: FormSetup) => ({
      ...options,
      once: { store, handlerTimeout: 30_000 },
    });
    const reacting: Record<string, Form> = {
      single: { build: (setup) => createHandler(call(setup), setup.options) },
      once: { build: (setup) => createHandler(call(setup), withOnce(setup)) },
      batch: { build: (setup) => createBatchHandler(callAll(setup), setup.options) },
      batchonce: { build: (setup) => createBatchHandler(callAll(setup), withOnce(setup)) },
      transactional: {
        build(setup) {
          const connection = createFakeConnection({});
          const handler = transactional(call(setup), { table: "once", connection });
          return createHandler(handler, setup.options);
        },
      },
    };
    const world = await startForms(reacting, ({ minute }) => minute < repairMinute || undefined);
    world.send(2);
    await world.drain(40);
    return { ...world, results: Object.keys(reacting).map(world.getResult) };
  }

  test("a postponement uses no retry, and the timeout is reported", async () => {
    const { results, problems, coldStarts } = await start(async () => {
      await sleep(200);
      return { later: 20_000 };
    }, 25);
    expect(results).toEqual(results.map(() => flawless));
    expect(new Set(problems.map((problem) => Object(problem).code))).toEqual(new Set(["TIMEOUT"]));
    expect(coldStarts).toHaveLength(results.length);
  });

  test.for<[string, () => unknown]>([
    ["a return", () => {}],
    ["an error", () => Promise.reject(new Error("aborted"))],
    ["a postponement after half the margin", () => sleep(300).then(() => ({ later: 20_000 }))],
  ])("%s leaves the message unfinished", async ([, react]) => {
    const { results } = await start(react, Infinity);
    for (const { deadLetters } of results) expect(deadLetters.toSorted()).toEqual([0, 1]);
  });
});

describe("concurrency", () => {
  const limitTo = (concurrency: number, form: Partial<Form> = {}): Form => ({
    ...form,
    build: ({ work, options }) =>
      createHandler(({ text }) => work(text), { ...options, concurrency }),
  });

  test("runs that many, and returns what would not fit, at once and without a trace", async () => {
    let [running, most] = [0, 0];
    const world = await startForms({ jobs: limitTo(2) }, async () => {
      most = Math.max(most, ++running);
      await sleep(12_000);
      running -= 1;
    });
    world.send(10);
    await sleep(65_000);
    expect(world.getResult("jobs")).toEqual(flawless);
    expect([most, world.problems, world.coldStarts.length]).toEqual([2, [], 1]);
    // Six redeliveries ran, and only those are on record.
    expect(sumCounts(world.calls, ":u")).toBe(6);
    expect(sumCounts(world.calls, ":d")).toBe(sumCounts(world.calls, ":p"));
  });

  test("returns the messages that wait behind a hung one at the deadline", async () => {
    const world = await startForms({ jobs: limitTo(1) }, ({ number }) =>
      number === 0 ? never() : undefined,
    );
    world.send(10);
    await sleep(35_000);
    expect(world.getResult("jobs")).toEqual({ ...flawless, waiting: [0] });
  });

  test("a crash records only the redelivery that had started as unfinished", async () => {
    const world = await startForms({ jobs: limitTo(1) }, ({ crash }) => crash());
    world.send(10);
    while (world.coldStarts.length < 2) await sleep(10_000);
    await sleep(10_000);
    expect(sumCounts(world.calls, ":u")).toBe(1);
  });

  test("warns once that SQS's low limit counts those returns", async () => {
    const world = await startForms({ jobs: limitTo(1, { sqsCounts: true }) }, () => sleep(9_000));
    world.send(10);
    await world.drain();
    expect(world.problems).toMatchObject([
      { code: "BATCH_UNSAFE", message: expect.stringContaining("6 receives") },
    ]);
  });
});
