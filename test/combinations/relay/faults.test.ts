// A relay whose target fails, or whose calls Lambda refuses or does not answer.
import { Duration } from "aws-cdk-lib";
import { describe, expect, test } from "vitest";
import { captureMetrics } from "../../guarantees/health/account.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { createAwsError } from "../../support/virtual-aws/messaging.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { synthesiseBroker } from "../cdk-app.ts";
import { getAddresses, regions } from "../network.ts";
import { addRelay, isTargetCall, numbered, startRelays, targetArn } from "./world.ts";

const queues = ["orders", "steps.fifo", "bulk", "huge"].map((name) => ({ name, entry: true }));
const destinationPolicies = [
  { destination: "queue://steps.fifo", home: "us", redeliveryPolicy: { maximumRedeliveries: 2 } },
  { destination: "queue://>", redeliveryPolicy: { maximumRedeliveries: 2 } },
];
const stacks = [
  synthesiseBroker({ queues, destinationPolicies, largeMessages: true }, (stack) => {
    addRelay(stack, {
      orders: { maxBatchingWindow: Duration.seconds(1) },
      huge: { batchSize: 2_000, maxBatchingWindow: Duration.seconds(5) },
      "steps.fifo": { batchSize: 1 },
      bulk: {},
    });
  }),
];

type World = Awaited<ReturnType<typeof startRelays>>;
const listCounts = ({ listRecords }: World) =>
  listRecords().map(({ attributes }) => attributes.ApproximateReceiveCount);
const listProblems = async ({ admin }: World) => JSON.stringify((await admin.status()).problems);

describe("a failing target", () => {
  test("has its error in status and in the dead letter, and runs once for each try", async () => {
    const world = await startRelays(stacks);
    world.target.respond = () => Promise.reject(new RangeError("no stock"));
    await Promise.all(["a", "b"].map((body) => world.send("orders", body)));
    await sleep(20_000);
    expect(await listProblems(world)).toMatch(/RangeError: no stock.*log of the relay's target/);
    expect(await world.takeDeadLetters()).toMatchObject(
      Array(2).fill({ cause: expect.stringContaining("RangeError: no stock") }),
    );
    expect(listCounts(world).sort()).toEqual(["1", "1", "2", "2", "3", "3"]);
  });

  test("dead-letters a message that Lambda stops as a recursive loop", async () => {
    const { aws, send, takeDeadLetters } = await startRelays(stacks);
    const error = createAwsError("RecursiveInvocationException", "a loop");
    aws.interfere((call) => (isTargetCall(call) ? error : undefined));
    await send("orders", "a");
    expect(await takeDeadLetters()).toEqual([
      { text: "a", cause: expect.stringContaining("RecursiveInvocationException") },
    ]);
  });

  test("keeps a FIFO group in order behind a failed message", async () => {
    const { target, send, listBodies } = await startRelays(stacks);
    target.respond = ({ Records: [record] }) =>
      record?.body === "1" && record.attributes.ApproximateReceiveCount === "1"
        ? { batchItemFailures: [{ itemIdentifier: record.messageId }] }
        : sleep(1_000);
    for (const body of numbered(4)) await send("steps.fifo", body);
    await sleep(minuteMs);
    expect(listBodies()).toEqual(["0", "1", "1", "2", "3"]);
  });
});

describe("a refused call", () => {
  test.for(["TooManyRequestsException", "AccessDeniedException", "KMSDisabledException"])(
    "with %s uses no retry, and is reported once it lasts",
    async (name, { skip }) => {
      keepInCiIf(name !== "KMSDisabledException", skip);
      const world = await startRelays(stacks);
      const metrics = captureMetrics();
      const countFailedCalls = () => metrics.filter((line) => line.relayCallsFailed === 1).length;
      const triedAt: number[] = [];
      world.aws.interfere((call) => {
        if (!isTargetCall(call)) return undefined;
        triedAt.push(Date.now());
        return createAwsError(name, "not now");
      });
      await world.send("orders", "a");
      await sleep(12_000);
      expect([await listProblems(world), countFailedCalls()]).toEqual(["[]", 0]);

      await sleep(10 * minuteMs);
      expect(await listProblems(world)).toMatch(
        new RegExp(`call to bill was refused: ${name}: not now.*use none of their retries`),
      );
      expect(countFailedCalls()).toBe(triedAt.length - 4);
      const gaps = triedAt.slice(1).map((at, index) => at - Number(triedAt[index]));
      expect(gaps[0]).toBeLessThan(5_000);
      expect(Math.min(...gaps.slice(5))).toBeGreaterThan(27_000);
      expect(Math.max(...gaps.slice(5)) - Math.min(...gaps.slice(5))).toBeGreaterThan(10_000);

      world.aws.interfere();
      await sleep(2 * minuteMs);
      expect(listCounts(world)).toEqual(["1"]);
    },
  );

  test("lets a backlog drain in an account with a quota of ten", async () => {
    const world = await startRelays(stacks);
    const { aws, target, sendTo, listBodies } = world;
    let callCount = 0;
    // Each call takes a while to arrive, so the relays occupy all ten slots before any target does.
    aws.interfere((call) => {
      if (!isTargetCall(call)) return undefined;
      callCount += 1;
      return sleep(100).then(() => aws.perform(call));
    });
    target.respond = () => sleep(1_000);
    aws.concurrencyLimits.set(regions.us, 0);
    const bodies = numbered(1_000);
    await Promise.all(bodies.map((body) => sendTo(getAddresses("us").queue("bulk"), body)));
    aws.concurrencyLimits.set(regions.us, 10);
    await sleep(5 * minuteMs);
    expect(listBodies().sort()).toEqual(bodies.sort());
    expect(new Set(listCounts(world))).toEqual(new Set(["1"]));
    expect(callCount).toBeGreaterThan(world.calls.length);
  });
});

describe("a lost answer", () => {
  test.for(["TimeoutError", "ServiceException"])(
    "with %s holds a FIFO group until the target must have ended",
    async (name) => {
      const world = await startRelays(stacks, { sdkRetries: true });
      const { aws, calls, target, send, listBodies } = world;
      target.respond = () => sleep(calls.length === 1 ? 29_000 : 0);
      aws.interfere((call) => {
        if (!isTargetCall(call)) return undefined;
        aws.interfere();
        // The target starts cold, and runs for nearly its whole timeout.
        void sleep(10_000).then(() => aws.invoke(targetArn, JSON.parse(call.input.Payload)));
        return Object.assign(new Error("lost"), { name, $metadata: { httpStatusCode: 500 } });
      });
      for (const body of numbered(3)) await send("steps.fifo", body);
      await sleep(3 * minuteMs);
      expect(listBodies()).toEqual(["0", "0", "1", "2"]);
      expect(Number(calls[1]?.at) - Number(calls[0]?.at)).toBeGreaterThan(30_000);
      expect(new Set(listCounts(world))).toEqual(new Set(["1"]));
    },
  );

  test.for([
    ["steps.fifo", 30 * minuteMs, 32 * minuteMs],
    ["orders", minuteMs, 2 * minuteMs],
  ] as const)(
    "from a target that outlasts its known timeout delays %s",
    async ([name, min, max]) => {
      const { aws, calls, send } = await startRelays(stacks);
      // A deployment has raised the target's timeout, and has yet to update the relay.
      aws.interfere((call) => {
        if (!isTargetCall(call)) return undefined;
        aws.interfere();
        return sleep(44_000).then(() => Promise.reject(createAwsError("TimeoutError", "late")));
      });
      const sentAt = Date.now();
      await send(name, "a");
      await sleep(max);
      expect(calls).toHaveLength(1);
      expect(Number(calls[0]?.at) - sentAt).toBeGreaterThan(min);
    },
  );

  test("that keeps taking the relay's whole wait ends in a dead letter", async () => {
    const { aws, send, takeDeadLetters } = await startRelays(stacks);
    let callCount = 0;
    aws.interfere((call) => {
      if (!isTargetCall(call)) return undefined;
      callCount += 1;
      return "hangs";
    });
    await send("orders", "a");
    await sleep(100 * minuteMs);
    expect(await takeDeadLetters()).toMatchObject([{ text: "a" }]);
    // The first four use no retry, because a deployment may have yet to update the relay.
    expect(callCount).toBe(7);
  });

  test("cannot follow from the relay's own timeout", async () => {
    const { aws, calls, target, send, listBodies } = await startRelays(stacks);
    target.respond = () => sleep(25_000);
    aws.concurrencyLimits.set(regions.us, 0);
    for (const body of numbered(5)) await send("steps.fifo", body);
    aws.concurrencyLimits.clear();
    await sleep(3 * minuteMs);
    expect(listBodies()).toEqual(numbered(5));
    expect(calls.every(({ records }) => records.length === 1)).toBe(true);
  });
});

test("invokes the target while the broker's tables hang", async () => {
  const { aws, target, sendTo, listBodies } = await startRelays(stacks);
  target.respond = () => (listBodies().length === 2 ? Promise.reject(new Error("once")) : null);
  // An instance needs the table to start.
  await sendTo(getAddresses("us").queue("orders"), "warm");
  await sleep(5 * minuteMs);
  aws.failService(regions.us, "dynamodb", "hang");
  await sendTo(getAddresses("us").queue("orders"), "a");
  await sleep(3 * minuteMs);
  expect(listBodies()).toEqual(["warm", "a", "a"]);
});

test("passes more than 1,000 messages in one call, as Lambda does", async () => {
  const { calls, sendTo } = await startRelays(stacks);
  await Promise.all(numbered(1_001).map((body) => sendTo(getAddresses("us").queue("huge"), body)));
  await sleep(minuteMs);
  expect(calls.map(({ records }) => records.length)).toEqual([1_001]);
});

describe("a large message", () => {
  test("keeps its pointer, of which the relay reads one byte", async () => {
    const { aws, listRecords } = await startRelays(stacks);
    const ranges: string[] = [];
    aws.interfere(({ operation, caller, input }) => {
      if (operation === "GetObject" && caller?.endsWith("-relay")) ranges.push(input.Range);
    });
    await (await aws.connect("us")).send("queue://orders", "x".repeat(2_000_000));
    await sleep(minuteMs);
    const [record] = listRecords();
    const { s3BucketName } = JSON.parse(String(record?.body))[1];
    expect(s3BucketName).toBe(getAddresses("us").bodyBucket.name);
    expect(record?.messageAttributes.ExtendedPayloadSize?.stringValue).toBe("2000000");
    expect(ranges).toEqual(["bytes=0-0"]);
  });

  test.for([
    ["another broker's bucket", getAddresses("eu"), "is not in the broker's bucket"],
    ["a missing object", getAddresses("us"), "does not exist"],
  ] as const)("that points to %s never reaches the target", async ([, owner, problem]) => {
    const { aws, calls, sendTo } = await startRelays(stacks);
    const reports: string[] = [];
    aws.interfere(({ operation, caller, input }) => {
      if (operation.startsWith("SendMessage") && caller?.endsWith("-relay"))
        reports.push(JSON.stringify(input));
    });
    const pointer = { s3BucketName: owner.bodyBucket.name, s3Key: "key" };
    await sendTo(getAddresses("us").queue("orders"), JSON.stringify(["pointer", pointer]), {
      MessageAttributes: { ExtendedPayloadSize: { DataType: "Number", StringValue: "2000000" } },
    });
    await sleep(minuteMs);
    expect([calls, reports]).toEqual([[], [expect.stringContaining(problem)]]);
  });
});

describe("a record waits for the next call, and uses no retry,", () => {
  test("if it would take the event past 6 MB", async () => {
    const world = await startRelays(stacks);
    // JSON doubles each quotation mark.
    const bodies = numbered(4).map((start) => start + '"'.repeat(900_000));
    await Promise.all(bodies.map((body) => world.sendTo(getAddresses("us").queue("orders"), body)));
    await sleep(minuteMs);
    expect(world.calls.map(({ records }) => records.length)).toEqual([3, 1]);
    expect(listCounts(world)).toEqual(["1", "1", "1", "1"]);
  });

  test("if it repeats an id", async () => {
    const world = await startRelays(stacks);
    const orders = getAddresses("us").queue("orders");
    // Dispatch's send arrives twice, as after a lost response.
    world.aws.interfere((call) => {
      if (call.operation === "SendMessageBatch" && call.input.QueueUrl.endsWith(orders))
        world.aws.perform(call);
    });
    const messageId = await world.send("orders", "a");
    await sleep(minuteMs);
    expect(world.calls).toMatchObject(Array(2).fill({ records: [{ messageId }] }));
    expect(listCounts(world)).toEqual(["1", "1"]);
  });
});
