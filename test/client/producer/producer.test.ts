import { getEventListeners } from "node:events";
import { beforeEach, describe, expect, test } from "vitest";
import { sleep } from "../../../client/async/waiting.ts";
import { createSqsError } from "../../aws/fixtures.ts";
import { advance, FakeBroker, numbered, useFakeClock } from "../fake-broker.ts";

useFakeClock();
let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker();
});

describe.for(["send", "publish"] as const)("%s", (method) => {
  function sendAll(bodies: readonly string[]): Promise<string>[] {
    return bodies.map((body) => broker.connection[method]("a", body));
  }

  test("sends a lone message without waiting for a timer", async () => {
    expect(await broker.connection[method]("a", "x")).toBe(broker.idOf("x"));
  });

  test("batches a burst, bounds the calls in flight and returns each message's id", async () => {
    broker.beforeCall = () => sleep(20);
    const ids = Promise.all(sendAll(numbered(1_000)));
    await advance(0);
    expect(broker.calls).toHaveLength(32);
    await advance(100);
    expect(await ids).toEqual(numbered(1_000).map((body) => broker.idOf(body)));
    expect(broker.calls).toHaveLength(100);
  });

  test("splits batches by size", async () => {
    await Promise.all(sendAll(Array(5).fill("x".repeat(100_000))));
    expect(broker.calls.map(({ bodies }) => bodies.length)).toEqual([2, 2, 1]);
  });

  test.for(["entry", "batch"])(
    "fails only the bad message when the service rejects its %s",
    async (scope) => {
      const error = createSqsError("InvalidParameterValue");
      broker.failsEntry = (_, body) => body === "bad";
      broker.beforeCall = (_, bodies) =>
        bodies.includes("bad") &&
        (scope === "batch" || bodies.length === 1) &&
        Promise.reject(error);
      expect(await Promise.allSettled(sendAll(["a", "bad", "b"]))).toMatchObject([
        { value: broker.idOf("a") },
        { reason: error },
        { value: broker.idOf("b") },
      ]);
      expect(broker.sentBodies).toEqual(["a", "b"]);
    },
  );

  test("does not resend a batch that timed out", async () => {
    broker.beforeCall = () => Promise.reject(new Error("timed out"));
    await expect(Promise.any(sendAll(["a", "b"]))).rejects.toThrow(AggregateError);
    expect(broker.calls).toHaveLength(1);
  });

  test("keeps each FIFO group in call order when entries fail and calls overtake", async () => {
    broker.beforeCall = () => sleep((broker.calls.length * 7) % 11);
    broker.failsEntry = (_, body) => /[037]$/.test(body);
    const groups = [..."abcdefghijkl"];
    const sends = groups.flatMap((groupId) =>
      numbered(15).map((body) => broker.connection[method]("a.fifo", groupId + body, { groupId })),
    );
    await Promise.all([...sends, advance(1_000)]);
    for (const group of groups) {
      expect(broker.sentBodies.filter((body) => body.startsWith(group))).toEqual(
        numbered(15).map((body) => group + body),
      );
    }
    expect(broker.calls[0]?.bodies).toHaveLength(10);
  });

  test("C05 gives equal FIFO messages different deduplication ids", async () => {
    await broker.connection[method]("a.fifo", "same");
    await broker.connection[method]("a.fifo", "same");
    expect(broker.sent[0]?.MessageDeduplicationId).not.toBe(broker.sent[1]?.MessageDeduplicationId);
  });

  test("lets the caller reuse a buffer as soon as the call returns", async () => {
    const buffer = Buffer.from("abc");
    const sending = broker.connection[method]("a", buffer);
    buffer.fill(0);
    await sending;
    expect(broker.sentBodies).toEqual([btoa("abc")]);
  });

  test.for([
    ["delaySeconds", 'did you mean "delayMs"?'],
    ["MessageGroupId", 'did you mean "groupId"?'],
    ["corelationId", 'did you mean "correlationId"?'],
    ["ttl", "timeToLive"],
  ] as const)("refuses the unknown option %s, unless it is undefined", async ([name, advice]) => {
    await expect(broker.connection[method]("a", "a", { [name]: 5 })).rejects.toMatchObject({
      code: "INVALID_ARGUMENT",
      message: expect.stringContaining(advice),
    });
    await broker.connection[method]("a", "b", { [name]: undefined });
    expect(broker.sentBodies).toEqual(["b"]);
  });

  test("sends nothing if the signal has already aborted", async () => {
    const signal = AbortSignal.abort("cancelled");
    await expect(broker.connection[method]("a", "x", { signal })).rejects.toMatchObject({
      code: "ABORTED",
      message: expect.stringContaining("was not sent"),
      cause: "cancelled",
    });
    await broker.connection.close();
    expect(broker.calls).toEqual([]);
  });

  test("stops waiting on abort, while the rest of the batch succeeds", async () => {
    broker.beforeCall = () => sleep(100);
    const controller = new AbortController();
    const aborted = broker.connection[method]("a", "x", { signal: controller.signal });
    const other = broker.connection[method]("a", "y");
    await advance(10);
    controller.abort("cancelled");
    await expect(aborted).rejects.toMatchObject({
      code: "ABORTED",
      message: expect.stringContaining("may have been sent"),
      cause: "cancelled",
    });
    await advance(100);
    expect(await other).toBe(broker.idOf("y"));
  });

  test("keeps close() waiting for an aborted send, and ignores its late failure", async () => {
    broker.beforeCall = () => sleep(100).then(() => Promise.reject(new Error("timed out")));
    const controller = new AbortController();
    const sending = broker.connection[method]("a", "x", { signal: controller.signal });
    controller.abort();
    await expect(sending).rejects.toMatchObject({ code: "ABORTED" });
    const closedAt = broker.connection.close().then(() => Date.now());
    await advance(200);
    expect(await closedAt).toBe(100);
  });

  test("adds one listener to a signal that many sends share", async () => {
    const { signal } = new AbortController();
    const sends = numbered(30).map((body) => broker.connection[method]("a", body, { signal }));
    expect(getEventListeners(signal, "abort")).toHaveLength(1);
    expect(await Promise.all(sends)).toEqual(numbered(30).map((body) => broker.idOf(body)));
    expect(getEventListeners(signal, "abort")).toEqual([]);
    expect(broker.problems).toEqual([]);
  });

  test("refuses a signal that is not an AbortSignal", async () => {
    const send = broker.connection[method]("a", "x", { signal: new AbortController() as never });
    await expect(send).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
    expect(broker.sent).toEqual([]);
  });
});

test("uses the FIFO ingress for FIFO queues and FIFO composites only", async () => {
  const { send, publish } = broker.connection;
  await send("a.fifo", "");
  await send("a.fifo,topic://a.fifo", "");
  await publish("a.fifo,queue://a.fifo", "");
  await send("orders", "");
  expect(broker.sent.map(({ QueueUrl }) => QueueUrl?.split("-sys-")[1])).toEqual([
    "ingress.fifo",
    "ingress.fifo",
    "ingress.fifo",
    "ingress",
  ]);
  expect(broker.sent[3]?.MessageDeduplicationId).toBeUndefined();
});

test("rejects an undeclared FIFO queue before sending", async () => {
  await expect(broker.connection.send("a.fifo,jobs.fifo", "")).rejects.toMatchObject({
    code: "DESTINATION_NOT_FOUND",
    message: expect.stringMatching(/no queue:\/\/jobs.fifo.*declare it in "queues"/),
  });
  expect(broker.sent).toEqual([]);
});

test("publishes to a FIFO topic in the message's group, or in the topic's default group", async () => {
  for (const options of [{ groupId: "acme" }, {}, { groupId: "größer als erlaubt" }])
    await broker.connection.publish("a.fifo", "", options);
  expect(broker.sent[0]?.TopicArn).toMatch(/-t-a.fifo$/);
  expect(broker.sent.map(({ MessageGroupId }) => MessageGroupId)).toEqual([
    "acme",
    "topic://a.fifo",
    expect.stringMatching(/^[0-9a-f]{64}$/),
  ]);
});

test("separates equal group ids of two queues on the shared ingress", async () => {
  for (const queue of ["a.fifo", "a.fifo", "b.fifo"])
    await broker.connection.send(queue, "", { groupId: "acme" });
  const [first, same, other] = broker.sent.map(({ MessageGroupId }) => MessageGroupId);
  expect(same).toBe(first);
  expect(other).not.toBe(first);
});

test("requests a new topic once for a burst of publishes", async () => {
  broker.beforeCall = (action) =>
    action.startsWith("Publish") &&
    Date.now() === 0 &&
    Promise.reject(createSqsError("NotFoundException"));
  await Promise.all([
    ...numbered(50).map((body) => broker.connection.publish("new", body)),
    advance(2_000),
  ]);
  expect(broker.events).toEqual([{ event: "create", destination: "topic://new" }]);
  expect(broker.sent).toHaveLength(50);
});

test("requests a new topic again if the broker has lost the request", async () => {
  const exists = () => broker.events.length > 1;
  const read = async () => (exists() ? { value: { readyAt: 0 } } : undefined);
  Object.assign(broker.context.stateStore, { read });
  broker.beforeCall = (action) =>
    action === "Publish" && !exists() && Promise.reject(createSqsError("NotFoundException"));
  await Promise.all([broker.connection.publish("new", "a"), advance(20_000)]);
  expect([broker.events.length, broker.sentBodies]).toEqual([2, ["a"]]);
});
