import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { RecordOutcome } from "../../../core/broker/messages/outcome.ts";
import { brokerId, linkId } from "../../../core/ids.ts";
import { createDispatchHandler } from "../../../functions/handlers/dispatch.ts";
import { createObserver, createPowertoolsSinks } from "../../../functions/telemetry/broker.ts";
import {
  aView,
  createDispatchHarness,
  fromProducer,
  localConsumers,
} from "../../support/dispatch-harness.ts";
import { aContext, anSqsEvent, createRecordingScheduler, unusedStandby } from "../fixtures.ts";

const outcomes: readonly RecordOutcome[] = [
  {
    ref: "1",
    action: "delete",
    messageId: "m1",
    steps: [
      {
        verdict: "handed-over",
        reason: "local-consumers",
        destination: "queue://q",
        target: "queue",
      },
    ],
  },
  {
    ref: "2",
    action: "delete",
    messageId: "m2",
    steps: [
      {
        verdict: "handed-over",
        reason: "network-demand",
        destination: "queue://q",
        target: "us:us-eu",
      },
    ],
  },
  {
    ref: "3",
    action: "delete",
    messageId: "m3",
    inboundLink: linkId(brokerId("eu"), "us-eu"),
    steps: [{ verdict: "dropped", reason: "crossed-in-vain" }],
  },
  {
    ref: "6",
    action: "delete",
    messageId: "m6",
    steps: [{ verdict: "rested", reason: "no-consumer", failing: ["a + 1 = 2"] }],
  },
  {
    ref: "4",
    action: "retry",
    delaySeconds: 2,
    steps: [{ verdict: "retry", reason: "unknown-key", why: "key 7" }],
  },
  {
    ref: "7",
    action: "retry",
    delaySeconds: 0,
    steps: [{ verdict: "retry", reason: "out-of-time" }],
  },
  { ref: "5", action: "delete", steps: [{ verdict: "passed-on", reason: "probe" }] },
];

function setUpObserver() {
  const lines: object[] = [];
  const counts: (readonly [string, string, number])[] = [];
  return {
    lines,
    counts,
    told: createObserver({
      log: (level, message, fields) => void lines.push({ level, message, ...fields }),
      count: (...counted) => void counts.push(counted),
    }),
  };
}

describe("broker observer", () => {
  test("logs a refused event with its sender, and counts it", () => {
    const { told, lines, counts } = setUpObserver();
    told.controlled([
      { ref: "1", event: "command", verdict: "refused", why: "no", senderId: "AROA:shop" },
      { ref: "2", event: "command", verdict: "applied" },
    ]);
    expect(lines[0]).toMatchObject({
      level: "warn",
      message: "command refused",
      senderId: "AROA:shop",
    });
    expect(counts).toEqual([["refusedEvents", "none", 1]]);
  });

  test.for([
    { level: "INFO", lineCount: 7 },
    { level: "WARN", lineCount: 3 },
  ])("builds only the lines that the level $level keeps", ({ level, lineCount }) => {
    vi.stubEnv("POWERTOOLS_LOG_LEVEL", level);
    const source = { broker: brokerId("us"), metricOwner: { network: "n" } };
    const sinks = createPowertoolsSinks(source, "spanmq-dispatch");
    vi.unstubAllEnvs();
    const log = vi.fn();
    createObserver({ ...sinks, log, count() {} }).dispatched(outcomes);
    expect(log).toHaveBeenCalledTimes(lineCount);
    expect(log.mock.calls.filter(([logged]) => logged === "warn")).toHaveLength(3);
  });

  test("logs one line per outcome, with its reason", () => {
    const { told, lines } = setUpObserver();
    told.dispatched(outcomes);
    expect(lines).toMatchObject([
      {
        level: "info",
        message: "handed-over",
        messageId: "m1",
        reason: "local-consumers",
        destination: "queue://q",
        target: "queue",
      },
      {
        level: "info",
        message: "handed-over",
        messageId: "m2",
        reason: "network-demand",
        target: "us:us-eu",
      },
      {
        level: "info",
        message: "dropped",
        messageId: "m3",
        link: "eu:us-eu",
        reason: "crossed-in-vain",
      },
      { level: "warn", message: "rested", failing: ["a + 1 = 2"] },
      { level: "warn", message: "given-back", reason: "unknown-key", why: "key 7" },
      { level: "warn", message: "given-back", reason: "out-of-time" },
      { level: "info", message: "passed-on", reason: "probe" },
    ]);
  });

  test.for([
    { level: "warn", verdict: "handed-over", reason: "local-consumers", redelivered: true },
    { level: "warn", verdict: "handed-over", reason: "local-consumers", unsettled: true },
    { level: "warn", verdict: "parked", reason: "target-silent" },
    { level: "warn", verdict: "rested", reason: "target-refused" },
    { level: "warn", verdict: "set-aside", reason: "target-refused" },
    { level: "info", verdict: "parked", reason: "rate-limit" },
    { level: "info", verdict: "rested", reason: "no-consumer" },
  ] as const)("logs $verdict, $reason at the level $level (%#)", ({ level, ...step }) => {
    const { told, lines } = setUpObserver();
    told.dispatched([{ ref: "1", action: "delete", steps: [step] }]);
    expect(lines).toMatchObject([{ level }]);
  });

  const place = { to: "queue", destination: { kind: "queue", name: "q" } } as const;
  const pass = {
    queue: place,
    drainId: "p",
    counter: 1,
    viewRevision: 1,
    moved: 5,
    renewed: 0,
    left: 2,
    complete: true,
    heldByReason: { "already-visited": 2 },
  };
  test.for([
    {
      rule: "logs what a drain moved and why other messages stayed",
      result: pass,
      line: {
        level: "info",
        message: "pass",
        place: "queue://q",
        moved: 5,
        renewed: 0,
        left: 2,
        rests: { "already-visited": 2 },
        complete: true,
      },
      counted: [["moved", "none", 5]],
    },
    {
      rule: "logs a renewal as a warning and counts it",
      result: {
        ...pass,
        queue: { to: "undelivered", link: linkId(brokerId("us"), "us-eu") } as const,
        moved: 0,
        renewed: 3,
        olderThan: 9,
      },
      line: {
        level: "warn",
        message: "carry-over",
        place: "undelivered|us:us-eu",
        renewed: 3,
        olderThan: 9,
      },
      counted: [
        ["sent-anew", "us:us-eu", 3],
        ["carry-over", "us:us-eu", 1],
      ],
    },
  ])("$rule", ({ result, line, counted }) => {
    const { told, lines, counts } = setUpObserver();
    told.drained(result);
    expect([lines, counts]).toMatchObject([[line], counted]);
  });

  test("counts a batch once per verdict and link, excluding probes", () => {
    const { told, counts } = setUpObserver();
    told.dispatched(outcomes);
    expect(counts).toEqual([
      ["handed-over", "none", 2],
      ["dropped", "eu:us-eu", 1],
      ["crossedInVain", "eu:us-eu", 1],
      ["rested", "none", 1],
      ["selectorFailed", "none", 1],
      ["given-back", "none", 2],
      ["outOfTime", "none", 1],
    ]);
  });

  test("logs control events at debug level if they are applied without a warning", () => {
    const { told, lines } = setUpObserver();
    told.controlled([
      { ref: "1", event: "demand-changed", verdict: "applied" },
      { ref: "2", event: "sync-demand", verdict: "dropped", why: "the peer doesn't answer" },
      { ref: "3", event: "connection", verdict: "applied", why: "one filter policy too many" },
    ]);
    expect(lines).toMatchObject([
      { level: "debug", event: "hint" },
      {
        level: "warn",
        event: "compare",
        verdict: "dropped",
        why: "the peer doesn't answer",
        eventId: "2",
      },
      { level: "warn", event: "connection", verdict: "applied", why: "one filter policy too many" },
    ]);
  });
});

describe("Powertools output", () => {
  const streams = [process.stdout, process.stderr].map((stream) => ({
    stream,
    write: stream.write,
  }));
  let written = "";
  beforeEach(() => {
    written = "";
    for (const { stream } of streams) {
      stream.write = (text: string | Uint8Array) => {
        written += text;
        return true;
      };
    }
  });
  afterEach(() => {
    for (const { stream, write } of streams) stream.write = write;
  });

  const source = { broker: brokerId("a"), metricOwner: { network: "n" } };

  test.for([
    { level: "INFO", ids: ['"messageIds":["m1","m2"]'] },
    { level: "DEBUG", ids: ['"messageId":"m1"', '"messageId":"m2"'] },
  ])("logs the ids of sent messages at the level $level", ({ level, ids }) => {
    vi.stubEnv("POWERTOOLS_LOG_LEVEL", level);
    const observer = createObserver(createPowertoolsSinks(source, "spanmq-dispatch"));
    vi.unstubAllEnvs();
    const steps = [{ verdict: "handed-over", reason: "local-consumers" }] as const;
    observer.dispatched(
      ["m1", "m2"].map((ref) => ({ ref, messageId: ref, action: "delete" as const, steps })),
    );
    for (const text of ids) expect(written).toContain(text);
  });

  const secret = "hunter2";
  const text = (value: string) => ({ type: "String", value });
  const queue = "queue://orders";
  const records = [
    { ...fromProducer("m1", queue), body: secret },
    {
      ...fromProducer("m2", queue),
      attributes: { destination: text(queue), password: text(secret) },
    },
    {
      ...fromProducer("m3", queue),
      attributes: {
        destination: text(queue),
        SpanMQ: text(`{"v":1,"properties":{"password":"${secret}"}}`),
      },
    },
    { ...fromProducer("m4", queue), body: secret, attributes: { SpanMQ: text(secret) } },
    {
      ...fromProducer("m5", queue),
      attributes: { SpanMQ: text(`{"v":"${secret}","properties":{"password":["${secret}"]}}`) },
    },
    { ...fromProducer("m6", queue), body: secret, attributes: {} },
  ];

  test("writes JSON logs and metrics that contain no message body or property", async () => {
    const { ports } = createDispatchHarness([aView(queue, [localConsumers])]);
    const told = createObserver(createPowertoolsSinks(source, "spanmq-dispatch"));
    const handler = createDispatchHandler(
      {
        ...ports,
        freshViews: ports.views,
        standby: unusedStandby,
        redelivery: createRecordingScheduler(),
        resolveSource: async () => ({ kind: "ingress" }),
      },
      told,
      () => 0,
    );
    await handler(anSqsEvent(records), aContext());
    const lines = written
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
    const verdicts = ["handed-over", "dead-lettered", "dead-lettered", "dead-lettered"];
    expect(
      lines.filter(({ message }) => message).map(({ broker, verdict }) => [broker, verdict]),
    ).toEqual(verdicts.map((verdict) => ["a", verdict]));
    const metrics = lines.filter(({ _aws }) => _aws);
    expect(metrics).toMatchObject([
      { broker: "a", link: "none", "handed-over": 3 },
      { broker: "a", link: "none", "dead-lettered": 3 },
    ]);
    expect(written).not.toContain(secret);
  });
});

test("logs a retried control event with its released verdict", () => {
  const { told, lines } = setUpObserver();
  told.controlled([{ ref: "e1", event: "probe", verdict: "retry", why: "throttled" }]);
  expect(lines).toMatchObject([{ level: "warn", message: "probe again", verdict: "again" }]);
});
