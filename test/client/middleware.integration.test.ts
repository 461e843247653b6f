import type { SendMessageRequest } from "@aws-sdk/client-sqs";
import middy from "@middy/core";
import type { Context } from "aws-lambda";
import { beforeEach, describe, expect, type Mock, test, vi } from "vitest";
import * as z from "zod";
import { createAddressResolver } from "../../aws/addresses.ts";
import {
  type BatchHandler,
  type Handler,
  type Message,
  memoryStore,
  type SpanMqMiddlewareOptions,
  UnrecoverableError,
  type WorkerEvent,
  workerMiddleware,
  once as wrapOnce,
} from "../../client/index.ts";
import { getBrokerConfig } from "../../core/config/network.ts";
import { redeliverySchema } from "../../core/config/schema/redelivery.ts";
import { brokerId } from "../../core/ids.ts";
import { aNetwork, parseValidNetwork } from "../core/config/parse.ts";
import { sha256 } from "../support/hash.ts";
import { createMemoryBodies } from "../support/memory/bodies.ts";

const queueArn = "arn:aws:sqs:us-east-1:123456789012:spanmq-orders-us-q-jobs";
const topicArn = "arn:aws:sns:us-east-1:123456789012:spanmq-orders-us-t-prices";
const config = {
  ...getBrokerConfig(parseValidNetwork(aNetwork()), brokerId("us")),
  // Without countsFailures, SQS counts wherever a test sets a redelivery policy.
  consumers: ["jobs", "jobs.fifo"].map((name) => ({
    destination: `queue://${name}`,
    count: 1,
    priority: 0,
  })),
};
const send = vi.fn(async (_command: { input: object }) => ({}));
const onProblem = vi.fn();
const shortDeadline = { timeoutMarginMs: 59_990 };
const bodies = createMemoryBodies();

vi.mock("../../client/broker/open-context.ts", () => ({
  openContext: async () => ({
    watch: { refresh: () => undefined },
    config,
    addresses: createAddressResolver(config, sha256),
    sqs: { send },
    bodies,
    onProblem,
  }),
}));
beforeEach(() => void vi.resetAllMocks());

test("reports only the failed records of a standard queue", async () => {
  const response = await consume([aRecord("a1"), aRecord("a2"), aRecord("a3")], failOn("a2"));
  expect(response).toEqual(failures("a2"));
  expect(onProblem.mock.calls).toMatchObject([[{ code: "HANDLER_FAILED" }]]);
});

describe("a large message", () => {
  const bucket = createAddressResolver(config, sha256).own.bodyBucket;
  const pointTo = (s3Key: string) => JSON.stringify(["", { s3BucketName: bucket.name, s3Key }]);
  const aLargeRecord = (id: string, bytes = 4) => ({
    ...aRecord(id),
    body: pointTo(id),
    messageAttributes: { ExtendedPayloadSize: { dataType: "Number", stringValue: String(bytes) } },
  });
  beforeEach(async () => {
    bodies.failedBuckets.clear();
    await bodies.write({ bucket, key: "a1" }, "scan");
  });

  test("reaches the handler with its body, from a queue or a topic", async () => {
    const texts: string[] = [];
    const published = anSnsRecord("s") as { Sns: object };
    Object.assign(published.Sns, {
      Message: pointTo("a1"),
      MessageAttributes: { ExtendedPayloadSize: { Type: "String", Value: "4" } },
    });
    for (const record of [aLargeRecord("a1"), published])
      expect(await consume([record], ({ text }) => void texts.push(text))).toEqual(failures());
    expect(texts).toEqual(["scan", "scan"]);
  });

  test("counts towards the 32 MiB of a batch", async () => {
    const records = [16, 16, 1, 100, 1].map((size, index) => ({
      ...aLargeRecord("a1", size * 2 ** 20),
      messageId: `m${index}`,
    }));
    const handler = vi.fn<BatchHandler>();
    expect(await consumeBatch(records, handler)).toEqual(failures());
    expect(listTexts(handler)).toEqual([["scan", "scan"], ["scan"], ["scan"], ["scan"]]);
  });

  test("is handled beside at most nine others", async () => {
    const records = Array.from({ length: 25 }, (_, n) => ({
      ...aLargeRecord("a1"),
      messageId: `m${n}`,
    }));
    const gate = Promise.withResolvers<void>();
    const handler = vi.fn(() => gate.promise);
    const response = consume(records, handler);
    await new Promise(setImmediate);
    expect(handler).toHaveBeenCalledTimes(10);
    gate.resolve();
    expect(await response).toEqual(failures());
  });

  test("is redelivered alone while S3 is unavailable", async () => {
    bodies.failedBuckets.add(bucket.name);
    expect(await consume([aLargeRecord("a1"), aRecord("a2")], () => {})).toEqual(failures("a1"));
    expect(onProblem.mock.calls).toMatchObject([[{ cause: { code: "STORE_UNAVAILABLE" } }]]);
    expect(send.mock.lastCall?.[0].input).toMatchObject({ Entries: [{ VisibilityTimeout: 2 }] });
  });

  test("is dead-lettered with its pointer if its body is missing", async () => {
    const handler = vi.fn();
    expect(await consume([aLargeRecord("gone")], handler)).toEqual(failures());
    expect(handler).not.toHaveBeenCalled();
    expect(send.mock.lastCall?.[0].input).toMatchObject({
      MessageBody: pointTo("gone"),
      MessageAttributes: { ExtendedPayloadSize: { StringValue: "4" } },
    });
  });
});

test("delays a failed record as its redelivery policy says", async ({ onTestFinished }) => {
  const redeliveryPolicy = redeliverySchema.parse({ initialRedeliveryDelay: 7_000 });
  const policies = vi
    .spyOn(config, "destinationPolicies", "get")
    .mockReturnValue([{ destination: "queue://>", redeliveryPolicy }]);
  onTestFinished(() => policies.mockRestore());
  expect(await consume([aRecord("a1")], failOn("a1"))).toEqual(failures("a1"));
  expect(send.mock.lastCall?.[0].input).toMatchObject({ Entries: [{ VisibilityTimeout: 7 }] });
});

test("stops a FIFO group at its first failure and finishes the other groups", async () => {
  const handler = vi.fn(failOn("a2"));
  expect(await consume(fifoRecords("a1", "b1", "a2", "a3", "b2"), handler)).toEqual(
    failures("a2", "a3"),
  );
  expect(handler.mock.calls.map(([{ text }]) => text)).toEqual(["a1", "b1", "a2", "b2"]);
});

test.for([
  { receiveCount: 2, unhandled: ["a1", "a2", "a3"] },
  { receiveCount: 3, unhandled: ["a1"] },
])(
  "leaves $unhandled when the head of a FIFO group fails on receive $receiveCount of 3",
  async ({ receiveCount, unhandled }) => {
    send.mockResolvedValueOnce({ Attributes: { RedrivePolicy: '{"maxReceiveCount":3}' } });
    const records = fifoRecords("a1", "a2", "a3").map((record) => ({
      ...record,
      attributes: { MessageGroupId: "a", ApproximateReceiveCount: String(receiveCount) },
    }));
    expect(await consume(records, failOn("a1"))).toEqual(failures(...unhandled));
  },
);

describe("the last receive that a redelivery policy permits", () => {
  const redeliveryPolicy = redeliverySchema.parse({ maximumRedeliveries: 2 });
  const { own } = createAddressResolver(config, sha256);
  const exhaustedArn = own.queueArn(own.exhaustedQueue("q.jobs"));
  const redriveTo = (deadLetterTargetArn: string, maxReceiveCount = 3) => ({
    Attributes: { RedrivePolicy: JSON.stringify({ deadLetterTargetArn, maxReceiveCount }) },
  });
  const onReceive = (count: number, records: object[]) =>
    records.map((record) => ({
      ...record,
      attributes: { MessageGroupId: "a", ApproximateReceiveCount: String(count) },
    }));
  const listReports = () =>
    send.mock.calls.flatMap(([{ input }]) => {
      const reason = (input as SendMessageRequest).MessageAttributes?.["SpanMQ.deadLetter"];
      return reason ? [JSON.parse(reason.StringValue ?? "")] : [];
    });
  beforeEach(() => {
    const policies = vi
      .spyOn(config, "destinationPolicies", "get")
      .mockReturnValue([{ destination: "queue://>", redeliveryPolicy }]);
    return () => policies.mockRestore();
  });

  test.for<[string, Handler]>([
    ["delivery 3 failed with Error: failed", failOn("a1")],
    ["delivery 3 was postponed, and SQS counts every receive", () => ({ later: 1_000 })],
  ])("dead-letters the message because %s", async ([failure, handler]) => {
    send.mockResolvedValueOnce(redriveTo(exhaustedArn));
    expect(await consume(onReceive(3, [aRecord("a1")]), handler)).toEqual(failures());
    expect(listReports()).toEqual([
      {
        reason: "redelivery-limit",
        destination: "queue://jobs",
        failure: expect.stringMatching(`^${failure}($|\n    at )`),
      },
    ]);
    expect(onProblem.mock.calls).toMatchObject([
      [{ code: "HANDLER_FAILED", message: expect.stringContaining("will be dead-lettered") }],
    ]);
  });

  test.for([
    ["the application's dead-letter queue", redriveTo(queueArn.replace(/[^:]+$/, "failed"))],
    ["a limit that has been raised", redriveTo(exhaustedArn, 4)],
    ["no redrive policy", {}],
  ] as const)("leaves the message in a queue with %s", async ([, attributes]) => {
    send.mockResolvedValueOnce(attributes);
    expect(await consume(onReceive(3, [aRecord("a1")]), failOn("a1"))).toEqual(failures("a1"));
    expect(listReports()).toEqual([]);
  });

  test.for(["read the redrive policy", "send the report"])(
    "leaves the message to SQS if the function cannot %s",
    async (step) => {
      if (step === "send the report") send.mockResolvedValueOnce(redriveTo(exhaustedArn));
      send.mockRejectedValueOnce(new Error("denied"));
      expect(await consume(onReceive(3, [aRecord("a1")]), failOn("a1"))).toEqual(failures("a1"));
      expect(onProblem).toHaveBeenCalledWith(
        expect.objectContaining({ cause: new Error("denied") }),
      );
    },
  );

  test("dead-letters a failed batch after one read of the redrive policy", async () => {
    send.mockResolvedValueOnce(redriveTo(exhaustedArn));
    const handler = () => Promise.reject(new Error("disk full"));
    expect(await consumeBatch(onReceive(3, manyRecords(30)), handler)).toEqual(failures());
    expect(listReports().filter(({ failure }) => failure.includes("disk full"))).toHaveLength(30);
    expect(send).toHaveBeenCalledTimes(31);
  });

  test("is the first that reads the redrive policy", async () => {
    expect(await consume(onReceive(2, [aRecord("a1")]), failOn("a1"))).toEqual(failures("a1"));
    expect(send.mock.calls).toMatchObject([[{ input: { Entries: [{}] } }]]);
  });

  test("lets the rest of a FIFO group run in order, and warns about the batch size", async () => {
    send.mockResolvedValueOnce(redriveTo(own.queueArn(own.exhaustedQueue("q.jobs.fifo"))));
    const handler = vi.fn(failOn("a1"));
    expect(await consume(onReceive(3, fifoRecords("a1", "a2", "a3")), handler)).toEqual(failures());
    expect(handler.mock.calls.map(([{ text }]) => text)).toEqual(["a1", "a2", "a3"]);
    expect(onProblem.mock.calls.map(([{ code }]) => code)).toEqual([
      "HANDLER_FAILED",
      "BATCH_UNSAFE",
    ]);
  });

  test("sends no report for a handler that fails after the function has responded", async () => {
    send.mockResolvedValueOnce(redriveTo(exhaustedArn));
    const slow = Promise.withResolvers<void>();
    let running: Promise<void> | undefined;
    const run = (event: WorkerEvent) => {
      running = event.consume(() => slow.promise);
      return running;
    };
    expect(await invoke(onReceive(3, [aRecord("a1")]), run, shortDeadline)).toEqual(failures("a1"));
    slow.reject(new Error("too late"));
    await running;
    await new Promise(setImmediate);
    expect(listReports()).toEqual([]);
  });
});

test("keeps an unreadable record and does not pass it to the handler", async () => {
  const handler = vi.fn();
  expect(await consume([aRecord("a1", { v: 99, min: 99 })], handler)).toEqual(failures("a1"));
  expect(handler).not.toHaveBeenCalled();
  expect(onProblem.mock.calls).toMatchObject([[{ code: "MESSAGE_UNREADABLE" }]]);
});

test("acknowledges an expired message only after the broker has accepted it", async () => {
  const records = [aRecord("a1", { v: 1, timestamp: 1, expiration: 2 })];
  send.mockRejectedValueOnce(new Error("throttled"));
  expect(await consume(records, failOn("a1"))).toEqual(failures("a1"));
  expect(await consume(records, failOn("a1"))).toEqual(failures());
  expect(send.mock.lastCall?.[0].input).toMatchObject({
    QueueUrl: expect.stringMatching(/ingress$/),
  });
});

test("dead-letters an invalid record of a FIFO group, and passes on the data of the next", async () => {
  const handler = vi.fn();
  const records = fifoRecords("a1", "a2").map((record, n) => ({ ...record, body: `[${n}]` }));
  const schema = z.array(z.number().positive());
  expect(await consume(records, handler, { schema })).toEqual(failures());
  expect(handler.mock.calls).toMatchObject([[{ data: [1] }]]);
  expect(send.mock.calls).toMatchObject([[{ input: { MessageBody: "[0]" } }]]);
});

test("with once, acknowledges an unrecoverable record only after the broker has accepted it", async () => {
  const once = { store: memoryStore(), handlerTimeout: 60_000 };
  const handler = vi.fn(() => Promise.reject(new UnrecoverableError("no such customer")));
  send.mockRejectedValueOnce(new Error("throttled"));
  for (const expected of [failures("a1"), failures()])
    expect(await consume([aRecord("a1")], handler, { once })).toEqual(expected);
  expect(JSON.stringify(send.mock.lastCall?.[0].input)).toMatch(/ingress.*no such customer/);
});

test("with once, runs a postponed message again and then skips its duplicates", async () => {
  const once = { store: memoryStore(), handlerTimeout: 60_000 };
  const handler = vi.fn().mockReturnValueOnce({ later: 5_000 });
  for (const expected of [failures("a1"), failures(), failures()])
    expect(await consume([aRecord("a1")], handler, { once })).toEqual(expected);
  expect(handler).toHaveBeenCalledTimes(2);
  expect(send.mock.lastCall?.[0].input).toMatchObject({ Entries: [{ VisibilityTimeout: 5 }] });
});

test("decodes SNS events, and applies once to each subscription separately", async () => {
  const once = { store: memoryStore(), handlerTimeout: 60_000 };
  const handler = vi.fn();
  for (const id of ["x", "x", "y"]) await consume([anSnsRecord(id)], handler, { once });
  const message = { id: "m", destination: "topic://prices", text: "1.08", properties: { n: 7 } };
  expect(handler.mock.calls).toMatchObject([[message], [message]]);
});

test("fails the invocation when the handler of an SNS event throws", async () => {
  await expect(consume([anSnsRecord("x")], failOn("1.08"))).rejects.toThrow("not handled");
});

test("acknowledges the finished messages when the function is about to time out", async () => {
  const slow = Promise.withResolvers<void>();
  const handler = vi.fn<Handler>(({ text }) => text === "a2" && slow.promise);
  let running: Promise<void> | undefined;
  const run = (event: WorkerEvent) => {
    running = event.consume(handler);
    return running;
  };
  expect(await invoke(fifoRecords("a1", "a2", "a3"), run, shortDeadline)).toEqual(
    failures("a2", "a3"),
  );
  slow.resolve();
  await running;
  await new Promise(setImmediate);
  expect(handler).toHaveBeenCalledTimes(2);
});

test("fails the whole batch if the function throws after consuming it", async () => {
  const run = async (event: WorkerEvent) => {
    await event.consume(() => {});
    throw new Error("commit failed");
  };
  await expect(invoke([aRecord("a1")], run)).rejects.toThrow("commit failed");
});

test.for(["30", null, new Date()])("redelivers and reports { later: %s }", async (later) => {
  expect(await consume([aRecord("a1")], () => ({ later }))).toEqual(failures("a1"));
  expect(onProblem.mock.calls).toMatchObject([[{ cause: { code: "INVALID_RESULT" } }]]);
});

test.for([consume, consumeBatch])("$name postpones ten records per SQS call", async (run) => {
  await run(manyRecords(200), () => ({ later: 1_000 }));
  expect(send).toHaveBeenCalledTimes(20);
});

describe("a hung message", () => {
  const records = [aRecord("hung"), aRecord("healthy")];
  const hang = ({ text }: Message) => text === "hung" && new Promise(() => {});
  beforeEach(() => {
    vi.useFakeTimers();
    return () => vi.useRealTimers();
  });

  test.for([
    [60_000, {}, 59_500],
    [1_000, {}, 750],
    [60_000, { timeoutMarginMs: 5_000 }, 55_000],
  ] as const)("with %d ms and %j, fails alone after %d ms", async ([totalMs, options, limitMs]) => {
    const [handler, commit] = [vi.fn(hang), vi.fn()];
    const response = invoke(
      records,
      (event) => event.consume(handler).then(commit),
      options,
      () => totalMs,
    );
    await vi.advanceTimersByTimeAsync(limitMs - 1);
    expect(onProblem).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1);
    expect(commit).toHaveBeenCalled();
    expect(await response).toEqual(failures("hung"));
    const signal = handler.mock.calls[0]?.[0].signal;
    expect(signal?.reason).toMatchObject({ code: "TIMEOUT" });
    expect(onProblem.mock.calls).toEqual([[signal?.reason]]);
  });

  test("gets half of the margin if its handler has read the signal", async () => {
    const commit = vi.fn();
    const handler = vi.fn((message: Message) => !message.signal.aborted && hang(message));
    const endsAt = Date.now() + 60_000;
    const run = (event: WorkerEvent) => event.consume(handler).then(commit);
    const response = invoke(records, run, {}, () => endsAt - Date.now());
    await vi.advanceTimersByTimeAsync(59_499);
    expect(handler.mock.calls[0]?.[0].signal.aborted).toBe(false);
    await vi.advanceTimersByTimeAsync(250);
    expect(commit).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1);
    expect(commit).toHaveBeenCalled();
    expect(await response).toEqual(failures("hung"));
  });

  test.for(["consume", "consumeBatch"] as const)(
    "is neither acknowledged nor recorded if the handler of %s returns on the abort",
    async (method) => {
      const once = { store: memoryStore(), handlerTimeout: 60_000 };
      const handler = vi.fn().mockImplementationOnce((input) => {
        const [{ signal }] = [input].flat();
        return new Promise((resolve) => signal.addEventListener("abort", resolve));
      });
      const run = () => invoke([aRecord("hung")], (event) => event[method](handler), { once });
      const first = run();
      await vi.advanceTimersByTimeAsync(59_500);
      expect([await first, await run()]).toEqual([failures("hung"), failures()]);
      expect(onProblem.mock.calls).toMatchObject([[{ code: "TIMEOUT" }]]);
      expect(handler).toHaveBeenCalledTimes(2);
    },
  );

  test.for(["the middleware's", "the handler's"])(
    "is reported if %s once records it too late for a commit",
    async (kind) => {
      const once = { store: memoryStore(), handlerTimeout: 60_000 };
      const isWrapped = kind === "the handler's";
      const late = () => new Promise((resolve) => setTimeout(resolve, 59_600));
      const run = (event: WorkerEvent) => event.consume(isWrapped ? wrapOnce(late, once) : late);
      const response = invoke([aRecord("a1")], run, isWrapped ? {} : { once });
      await vi.advanceTimersByTimeAsync(59_600);
      expect(await response).toEqual(failures("a1"));
      expect(onProblem.mock.calls).toMatchObject([
        [{ code: "TIMEOUT" }],
        [{ code: "BATCH_UNSAFE", message: expect.stringMatching(/ a1 .*event.consumeBatch/) }],
      ]);
    },
  );

  test("fails the whole batch if middy's timer comes before the function's commit", async () => {
    const response = middy({ timeoutEarlyInMillis: 59_999 })
      .use(workerMiddleware({ network: "orders", broker: "us" }))
      .handler((event) => event.consume(hang))(
      { Records: records } as WorkerEvent,
      { getRemainingTimeInMillis: () => 60_000 } as Context,
    );
    await expect(response).rejects.toMatchObject({ name: "TimeoutError" });
  });

  test("ends the split of a batch, whose finished parts are acknowledged", async () => {
    const handler = vi.fn<BatchHandler>(async (messages) => {
      if (messages.length > 1) throw new Error("too many");
      await new Promise((resolve) => setTimeout(resolve, 25_000));
    });
    const response = consumeBatch(manyRecords(5), handler);
    await vi.advanceTimersByTimeAsync(200_000);
    expect(await response).toEqual(failures("m2", "m3", "m4"));
    expect(listTexts(handler).slice(1)).toEqual([["m0"], ["m1", "m2"], ["m1"], ["m2"]]);
  });
});

test("does not hide a TimeoutError that the function throws before consume", async () => {
  const error = new DOMException("no connection", "TimeoutError");
  await expect(invoke([aRecord("a1")], () => Promise.reject(error))).rejects.toBe(error);
});

test.for(["the middleware's", "the handler's"])(
  "reports a failed commit after %s once",
  async (kind) => {
    const once = { store: memoryStore(), handlerTimeout: 60_000 };
    const isWrapped = kind === "the handler's";
    const cause = new Error("commit failed");
    const run = async (event: WorkerEvent) => {
      await event.consume(isWrapped ? wrapOnce(() => {}, once) : () => {});
      throw cause;
    };
    await expect(invoke([aRecord("a1")], run, isWrapped ? {} : { once })).rejects.toBe(cause);
    expect(onProblem.mock.calls).toMatchObject([
      [{ code: "BATCH_UNSAFE", message: expect.stringMatching(/event.consumeBatch.* a1$/), cause }],
    ]);
  },
);

describe("consumeBatch", () => {
  test.for<[string, BatchHandler, string[]]>([
    ["returns", () => {}, []],
    ["returns a failed message", failInBatch("m1"), ["m1"]],
    ["returns ids as failed", () => ({ failed: ["m1"] }), ["m0", "m1", "m2"]],
    ["throws because of one", throwInBatch("m1"), ["m1"]],
    ["returns some of its messages", (messages) => messages.slice(1), ["m0", "m1", "m2"]],
  ])("retries the right messages of a handler that %s", async ([, handler, ids]) => {
    expect(await consumeBatch(manyRecords(3), handler)).toEqual(failures(...ids));
    expect(onProblem).toHaveBeenCalledTimes(Math.min(ids.length, 1));
  });

  test.for([{}, { once: { store: memoryStore(), handlerTimeout: 60_000 } }])(
    "dead-letters only the three bodies of 100 that are not JSON (%#)",
    async (options) => {
      const ids = Array.from({ length: 100 }, (_, n) => (n % 40 === 7 ? `bad${n}` : `${n}`));
      const rows: unknown[] = [];
      const handler: BatchHandler = (all) => rows.push(...all.map((each) => each.json()));
      const records = ids.map((id) => aRecord(id));
      expect(await consumeBatch(records, handler, options)).toEqual(failures());
      expect([rows.length, new Set(rows).size, send.mock.calls.length]).toEqual([97, 97, 3]);
    },
  );

  test("keeps the order of FIFO groups when it splits a batch", async () => {
    const handler = vi.fn(throwInBatch("a2"));
    const records = fifoRecords("a1", "a2", "a3", "b1", "b2", "b3");
    expect(await consumeBatch(records, handler)).toEqual(failures("a2", "a3"));
    expect(listTexts(handler)).toEqual([["a1", "b1"], ["a2", "b2"], ["a2"], ["b2"], ["b3"]]);
  });

  test("refuses a list of successes, and acknowledges an empty array", async () => {
    const run = middy()
      .use(workerMiddleware({ network: "orders", broker: "us" }))
      // @ts-expect-error
      .handler((event) => event.consumeBatch((all) => all.filter(({ text }) => text === "ok")));
    const responses = [];
    for (const id of ["no", "ok", "no"])
      responses.push(await run({ Records: [aRecord(id)] } as WorkerEvent, {} as Context));
    expect(responses).toEqual([failures(), failures("ok"), failures()]);
  });

  test("passes at most 1,000 messages per call", async () => {
    const handler = vi.fn(failInBatch("m1000"));
    expect(await consumeBatch(manyRecords(1_002), handler)).toEqual(failures("m1000"));
    expect(listTexts(handler).map(({ length }) => length)).toEqual([1_000, 2]);
  });

  test("passes a FIFO message only after its predecessor has succeeded", async () => {
    const handler = vi.fn(failInBatch("a2"));
    const records = fifoRecords("a1", "a2", "a3", "b1", "b2", "b3");
    expect(await consumeBatch(records, handler)).toEqual(failures("a2", "a3"));
    expect(listTexts(handler)).toEqual([["a1", "b1"], ["a2", "b2"], ["b3"]]);
  });

  test("leaves out invalid, expired and unreadable messages", async () => {
    const expired = aRecord("2", { v: 1, timestamp: 1, expiration: 2 });
    const records = [aRecord("x"), aRecord("1"), expired, aRecord("3", { v: 99, min: 99 })];
    const handler = vi.fn();
    expect(await consumeBatch(records, handler, { schema: z.number() })).toEqual(failures("3"));
    expect(handler.mock.calls).toMatchObject([[[{ data: 1 }]]]);
    expect(send).toHaveBeenCalledTimes(2);
  });

  test("with once, records only the messages that the handler has committed", async () => {
    const once = { store: memoryStore(), handlerTimeout: 60_000 };
    const handler = vi
      .fn<BatchHandler>()
      .mockRejectedValueOnce(new Error("commit failed"))
      .mockReturnValueOnce(undefined)
      .mockImplementationOnce(failInBatch("m1"));
    for (const ids of [["m1"], [], []])
      expect(await consumeBatch(manyRecords(2), handler, { once })).toEqual(failures(...ids));
    expect(listTexts(handler)).toEqual([["m0", "m1"], ["m0"], ["m1"], ["m1"]]);
  });

  test("fails the invocation for a failed SNS message", async () => {
    await expect(consumeBatch([anSnsRecord("x")], failInBatch("1.08"))).rejects.toThrow(
      "not handled",
    );
  });
});

test("explains a missing consume call and an event from another service", async () => {
  await expect(invoke([aRecord("a1")], async () => {})).rejects.toThrow("call event.consume");
  await expect(consume([{ s3: {} }], () => {})).rejects.toThrow("not from SQS or SNS");
});

test("names the order of middleware if another has parsed the bodies", async () => {
  for (const record of [{ ...aRecord("a1"), body: { id: 1 } }, { Sns: { Message: [1] } }])
    await expect(consume([record], () => {})).rejects.toThrow("use workerMiddleware() before it");
});

test("gives the handler the original body if a later middleware parses it", async () => {
  const record = { ...aRecord("a1"), body: '{"id":9007199254740993}' };
  const handler = vi.fn();
  await middy()
    .use(workerMiddleware({ network: "orders", broker: "us" }))
    .before(() => void Object.assign(record, { body: JSON.parse(record.body) }))
    .handler((event) => event.consume(handler))({ Records: [record] } as never, {} as Context);
  expect(handler.mock.calls).toMatchObject([[{ text: '{"id":9007199254740993}' }]]);
});

test.each([
  ["spanmq-orders-eu-q-jobs", 'set broker to "eu"'],
  ["spanmq-staging-us-q-jobs", "check network and broker"],
  ["unknown", "check network and broker"],
])("warns once that %s is not its broker's, and handles the records", async (queue, remedy) => {
  const eventSourceARN = queueArn.replace(/[^:]+$/, queue);
  const records = ["a1", "a2"].map((id) => ({ ...aRecord(id), eventSourceARN }));
  expect(await consume(records, () => {})).toEqual(failures());
  expect(onProblem.mock.calls).toMatchObject([
    [{ code: "BROKER_MISMATCH", message: expect.stringContaining(remedy) }],
  ]);
});

test.each([
  ["us", 0],
  ["eu", 1],
])("gives a subscriber of a topic in %s %d warnings", async (broker, count) => {
  const record = JSON.stringify(anSnsRecord("x")).replaceAll("orders-us", `orders-${broker}`);
  await consume([JSON.parse(record)], () => {}).catch(() => {});
  expect(onProblem.mock.calls.filter(([{ code }]) => code === "BROKER_MISMATCH")).toHaveLength(
    count,
  );
});

type Options = Partial<SpanMqMiddlewareOptions>;

function consume(records: object[], handler: Handler, options?: Options): Promise<unknown> {
  return invoke(records, (event) => event.consume(handler), options);
}

function consumeBatch(records: object[], handler: BatchHandler, options?: Options) {
  return invoke(records, (event) => event.consumeBatch(handler), options);
}

function manyRecords(length: number): object[] {
  return Array.from({ length }, (_, index) => aRecord(`m${index}`));
}

function listTexts(handler: Mock<BatchHandler>): string[][] {
  return handler.mock.calls.map(([messages]) => messages.map(({ text }) => text));
}

function failInBatch(failing: string): BatchHandler {
  return (messages) => ({ failed: messages.filter(({ text }) => text === failing) });
}

function throwInBatch(failing: string): BatchHandler {
  return (messages) => {
    if (messages.some(({ text }) => text === failing)) throw new Error("constraint violated");
  };
}

async function invoke(
  Records: object[],
  run: (event: WorkerEvent) => Promise<void>,
  options: Options = {},
  getRemainingTimeInMillis = () => 60_000,
): Promise<unknown> {
  const handler = middy()
    .use(workerMiddleware({ network: "orders", broker: "us", ...options }))
    .handler((event) => run(event as WorkerEvent));
  return handler({ Records } as WorkerEvent, { getRemainingTimeInMillis } as Context);
}

/** The id is also the body, and its first letter is the message group. */
function aRecord(id: string, header?: object): object {
  return {
    messageId: id,
    receiptHandle: id,
    body: id,
    eventSourceARN: queueArn,
    attributes: { SentTimestamp: "1", ApproximateReceiveCount: "1", MessageGroupId: id[0] },
    messageAttributes: header
      ? { SpanMQ: { dataType: "String", stringValue: JSON.stringify(header) } }
      : {},
  };
}

function fifoRecords(...ids: string[]): object[] {
  return ids.map((id) => ({ ...aRecord(id), eventSourceARN: `${queueArn}.fifo` }));
}

function anSnsRecord(subscription: string): object {
  return {
    EventSubscriptionArn: `${topicArn}:${subscription}`,
    Sns: {
      Type: "Notification",
      MessageId: "m",
      TopicArn: topicArn,
      Subject: null,
      Message: "1.08",
      Timestamp: "2026-01-01T00:00:00.000Z",
      MessageAttributes: { n: { Type: "Number", Value: "7" } },
    },
  };
}

function failOn(failing: string): Handler {
  return ({ text }) => {
    if (text === failing) throw new Error("failed");
  };
}

function failures(...ids: string[]): object {
  return { batchItemFailures: ids.map((itemIdentifier) => ({ itemIdentifier })) };
}
