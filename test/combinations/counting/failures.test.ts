import middy from "@middy/core";
import type { SQSEvent } from "aws-lambda";
import { describe, expect, test, vi } from "vitest";
import {
  type Client,
  createBatchHandler,
  createHandler,
  dynamoStore,
  type Handler,
  memoryStore,
  transactional,
  UnrecoverableError,
  type WorkerEvent,
  workerMiddleware,
} from "../../../client/index.ts";
import { numbered } from "../../client/fake-broker.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { never } from "../../support/virtual-aws/applications.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Call } from "../../support/virtual-aws/sdk.ts";
import { type Build, crash, sources, startFunction } from "./counting-function.ts";

const [jobs, fifoJobs, prices] = sources;
const fail = () => Promise.reject(new Error("bad job"));
const hangPastTimeout = () => sleep(40_000).then(fail);
const faults = { throws: fail, crashes: crash, hangs: never };
const isCount = ({ input }: Call): boolean => input.Key?.claim?.S?.startsWith("deliveries|");

function each(handler: Handler): Build {
  return (options) => createHandler(handler, options);
}

function together(handler: Handler): Build {
  return (options) => createBatchHandler((all) => Promise.all(all.map(handler)), options);
}

function withMiddy(run: (event: WorkerEvent) => Promise<unknown>): Build {
  return (options) => {
    const handler = middy()
      .use(workerMiddleware(options))
      .handler((event) => run(event));
    return handler;
  };
}

test("a healthy first delivery writes no count, and calls no queue", async () => {
  const handler = vi.fn();
  const { waitMinutes, calls } = await startFunction(jobs, each(handler));
  expect(await waitMinutes(1)).toEqual({});
  expect(handler).toHaveBeenCalledTimes(10);
  expect(calls.map(({ operation }) => operation)).toEqual(["GetItem"]);
});

test.for([
  ["throws", jobs, each, 6],
  ["throws", fifoJobs, each, 6],
  ["throws", prices, each, 6],
  ["crashes", jobs, each, 7],
  ["crashes", fifoJobs, each, 7],
  ["crashes", prices, together, 7],
  ["hangs", jobs, each, 7],
  ["hangs", fifoJobs, each, 7],
  ["hangs", jobs, together, 8],
] as const)(
  "dead-letters only the message that %s on %s (%#)",
  async ([fault, source, build, runs], { skip }) => {
    keepInCiIf(source === { throws: prices, crashes: fifoJobs, hangs: jobs }[fault], skip);
    const handled = new Set<string>();
    const poison = vi.fn(faults[fault]);
    const { waitMinutes } = await startFunction(
      source,
      build(async ({ text }) => {
        await sleep(text === "m3" ? 100 : 1_000);
        await (text === "m3" ? poison() : handled.add(text));
      }),
    );
    expect(await waitMinutes(26)).toEqual({ DLQ: ["m3"] });
    expect([...handled]).toEqual(numbered(10).toSpliced(3, 1));
    expect(poison).toHaveBeenCalledTimes(runs);
  },
);

describe("no delivery is used", () => {
  test("by twelve postponements", async () => {
    const handler = vi.fn<Handler>(({ deliveryCount }) =>
      deliveryCount <= 12 ? { later: 1_000 } : deliveryCount === 13 && fail(),
    );
    const { waitMinutes } = await startFunction(prices, each(handler));
    expect(await waitMinutes(1)).toEqual({});
    expect(handler).toHaveBeenCalledTimes(140);
  });

  test("by receives that never reach the handler", async () => {
    let throttles = 8;
    const handler = vi.fn<Handler>(({ deliveryCount }) => deliveryCount === 1 && fail());
    const { waitMinutes } = await startFunction(jobs, (options) =>
      throttles-- > 0 ? never : each(handler)(options),
    );
    expect(await waitMinutes(25)).toEqual({});
    expect(handler).toHaveBeenCalledTimes(20);
  });

  test("by a timeout after another message has taken part of the time", async () => {
    const { waitMinutes, calls } = await startFunction(jobs, (options) =>
      createBatchHandler(async (all) => {
        for (const { text } of all) await sleep(text === "m0" ? 10_000 : 25_000);
      }, options),
    );
    expect(await waitMinutes(16)).toEqual({});
    const amounts = calls
      .filter(isCount)
      .map(({ input }) => input.ExpressionAttributeValues)
      .filter((values) => ":p" in values);
    expect(amounts.reduce((sum, values) => sum + (values[":d"].N - values[":p"].N), 0)).toBe(0);
  });

  test.for(["fails", "hangs"])("while S3 %s", async (mode) => {
    const handler = vi.fn();
    let isDown = true;
    const { client, waitMinutes } = await startFunction(jobs, each(handler), ({ service }) => {
      if (service !== "s3" || !isDown) return undefined;
      return mode === "hangs" ? hangPastTimeout() : new Error("S3 is down");
    });
    await client.send(jobs, "x".repeat(1_100_000));
    await waitMinutes(25);
    expect(handler).toHaveBeenCalledTimes(10);
    isDown = false;
    await waitMinutes(4);
    expect(handler).toHaveBeenCalledTimes(11);
  });

  test.for([
    ["once", "fails"],
    ["once", "hangs"],
    ["transactional", "fails"],
    ["transactional", "hangs"],
  ])("while the table of %s %s", async ([kind, mode], { skip }) => {
    keepInCiIf((kind === "once") === (mode === "hangs"), skip);
    const handler = vi.fn();
    const build: Build = (options) => {
      const once = { store: dynamoStore({ table: "app" }), handlerTimeout: 30_000 };
      if (kind === "once") return createHandler(handler, { ...options, once });
      return createHandler(
        (message) => transactional(handler, { table: "app", connection: client })(message),
        options,
      );
    };
    const started = await startFunction(jobs, build, ({ input }) => {
      if (!JSON.stringify(input).includes('"app"')) return undefined;
      if (!isDown) return {};
      return mode === "hangs" ? hangPastTimeout() : new Error("the table is down");
    });
    const client: Client = started.client;
    let isDown = true;
    expect(Object.keys(await started.waitMinutes(30))).toEqual([expect.stringMatching(/jobs$/)]);
    isDown = false;
    expect(await started.waitMinutes(4)).toEqual({});
    expect(handler).toHaveBeenCalledTimes(10);
  });

  test.for(["are denied", "hang"])("while the counts %s, and handlers still run", async (mode) => {
    const handler = vi.fn<Handler>(({ deliveryCount }) => deliveryCount < 7 && fail());
    const { waitMinutes } = await startFunction(jobs, each(handler), (call) => {
      if (!isCount(call)) return undefined;
      return mode === "hang" ? hangPastTimeout() : new Error("AccessDenied");
    });
    expect(await waitMinutes(26)).toEqual({});
    expect(handler).toHaveBeenCalledTimes(70);
  });
});

test("starts a message that must run alone only in the first half of the function's time", async () => {
  const startsMs: number[] = [];
  let invocations = 0;
  const { waitMinutes } = await startFunction(jobs, (options) => (event, context) => {
    const invokedAt = Date.now();
    invocations += 1;
    const handler = async () => {
      if (invocations <= 3) return crash();
      if (invocations === 4) startsMs.push(Date.now() - invokedAt);
      await sleep(20_000);
    };
    return each(handler)(options)(event, context);
  });
  expect(await waitMinutes(30)).toEqual({});
  expect(startsMs).toEqual([expect.closeTo(0, -3)]);
});

test("returns the rest of a batch if a message that ran alone has used half of the time", async () => {
  const startsMs: number[] = [];
  let invocations = 0;
  const { waitMinutes } = await startFunction(jobs, (options) => (event, context) => {
    const invokedAt = Date.now();
    invocations += 1;
    const handler = async () => {
      if (invocations <= 3) return crash();
      startsMs.push(Date.now() - invokedAt);
      await sleep(20_000);
    };
    // Only the first message takes part in the crashes.
    const Records = (event as SQSEvent).Records.slice(0, invocations <= 3 ? 1 : undefined);
    return each(handler)(options)({ Records } as never, context);
  });
  expect(await waitMinutes(30)).toEqual({});
  expect(startsMs).toEqual(Array(10).fill(expect.closeTo(0, -3)));
});

test("lengthens short postponements before they reach SQS's limit", async () => {
  const handler: Handler = ({ text }) => text === "m3" && { later: 0 };
  const { waitMinutes } = await startFunction(jobs, each(handler));
  expect(Object.keys(await waitMinutes(20))).toEqual([expect.stringMatching(/jobs$/)]);
});

test("does not hasten a store's retries on a queue that still has a low limit", async () => {
  const claim = vi.fn(fail);
  const once = { store: { ...memoryStore(), claim }, handlerTimeout: 30_000 };
  const lowLimit = { Attributes: { RedrivePolicy: '{"maxReceiveCount":6}' } };
  const { waitMinutes } = await startFunction(
    jobs,
    (options) => createHandler(() => {}, { ...options, once }),
    ({ operation }) => (operation === "GetQueueAttributes" ? lowLimit : undefined),
  );
  await waitMinutes(2);
  expect(claim).toHaveBeenCalledTimes(10);
});

describe("after consume", () => {
  test.for([
    ["throws", 55],
    ["crashes", 25],
  ] as const)(
    "a function that always %s dead-letters each message once",
    async ([fault, minutes]) => {
      const handler: Handler = ({ text }) =>
        text === "m3" && Promise.reject(new UnrecoverableError());
      const { waitMinutes } = await startFunction(
        jobs,
        withMiddy((event) => event.consume(handler).then(faults[fault])),
      );
      expect(await waitMinutes(minutes)).toEqual({ DLQ: numbered(10) });
    },
  );

  test.for([
    ["throws", jobs, 25],
    ["crashes", jobs, 25],
    ["crashes", fifoJobs, 25],
  ] as const)(
    "a commit that %s for one message of %s dead-letters only that one",
    async ([fault, source, minutes], { skip }) => {
      keepInCiIf(fault === "throws" || source === fifoJobs, skip);
      const committed: string[] = [];
      const { waitMinutes } = await startFunction(
        source,
        withMiddy(async (event) => {
          const rows: string[] = [];
          await event.consume(({ text }) => void rows.push(text));
          if (rows.includes("m3")) await faults[fault]();
          committed.push(...rows);
        }),
      );
      expect(await waitMinutes(minutes)).toEqual({ DLQ: ["m3"] });
      expect(source === jobs ? committed.sort() : committed).toEqual(numbered(10).toSpliced(3, 1));
    },
  );

  test("a function that always throws dead-letters an expired message once", async () => {
    const { client, waitMinutes } = await startFunction(
      jobs,
      withMiddy(async (event) => {
        await event.consume(({ text }) => text === "late m0" && { later: 5_000 });
        if (event.Records.length === 1) await fail();
      }),
    );
    expect(await waitMinutes(1)).toEqual({});
    await client.send(jobs, "late m0", { timeToLive: 3_000 });
    expect(await waitMinutes(10)).toEqual({ DLQ: ["m0"] });
  });

  test("the function's own batchItemFailures count, but not for the rest of a FIFO group", async () => {
    const { waitMinutes } = await startFunction(
      fifoJobs,
      withMiddy(async (event) => {
        await event.consume(() => {});
        const records = event.Records as { body: string; messageId: string }[];
        const index = records.findIndex(({ body }) => body === "m3");
        const failed = index < 0 ? [] : records.slice(index);
        return {
          batchItemFailures: failed.map(({ messageId }) => ({ itemIdentifier: messageId })),
        };
      }),
    );
    expect(await waitMinutes(18)).toEqual({ DLQ: ["m3"] });
  });
});
