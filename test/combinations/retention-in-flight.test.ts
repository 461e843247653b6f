// Messages that no renewal sees, because a consumer takes them as soon as they are visible.

import { Duration } from "aws-cdk-lib";
import { expect, test } from "vitest";
import { createHandler, type SpanMqMessage } from "../../client/index.ts";
import { describeNetwork, startWorld } from "../sidecar/world.ts";
import { dayMs, hourMs } from "../support/durations.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { never } from "../support/virtual-aws/applications.ts";
import { createAwsError } from "../support/virtual-aws/messaging.ts";
import { skipTime, sleep } from "../support/virtual-aws/running-clock.ts";
import { addFunction, synthesiseBroker } from "./cdk-app.ts";
import { prepareNetwork } from "./enforced-account.ts";
import { prepareConsumers, startConsumers } from "./health/world.ts";
import { addRelays, isTargetCall, startRelays } from "./relay/world.ts";

type Queues = Awaited<ReturnType<typeof startRelays>>["aws"]["cloud"]["queues"];

function skipTo(time: number): void {
  skipTime(Math.max(0, time - Date.now()));
}

/** Skips from one delivery to the next, and returns the days until the queue is empty. */
async function countDaysUntilEmpty(queues: Queues, name: string): Promise<number> {
  const arn = queues.arns().find((each) => each.endsWith(`-us-q-${name}`)) ?? "";
  const startedAt = Date.now();
  for (await sleep(2_000); queues.peek(arn).length > 0; await sleep(2_000))
    skipTo((queues.nextVisibleAt([arn]) ?? 0) - 1_000);
  return (Date.now() - startedAt) / dayMs;
}

function countIn(queues: Queues, end: RegExp): number {
  return queues.arns().flatMap((arn) => (end.test(arn) ? queues.peek(arn) : [])).length;
}

const slowFunctions = prepareConsumers(["counting"], 900);

test("a slow function that cannot start leaves its messages to the dead-letter queues", async () => {
  const build = () => () => Promise.reject(new Error("Cannot find module"));
  const { aws, sendToAll } = await startConsumers(slowFunctions, async () => {}, build);
  await sendToAll(1);
  expect(await countDaysUntilEmpty(aws.cloud.queues, "counting")).toBeCloseTo(6.25, 0);
  await sleep(5_000);
  expect(countIn(aws.cloud.queues, /dead-letters/)).toBe(3);
});

test("a slow function's lower receive limit does not end its postponements sooner", async () => {
  const postpone = async () => ({ later: 1_000 });
  const build = (env: NodeJS.ProcessEnv) => createHandler(postpone, { env, onProblem() {} });
  const { aws, send } = await startConsumers(slowFunctions, postpone, build as never);
  await send("queue://counting");
  expect(await countDaysUntilEmpty(aws.cloud.queues, "counting")).toBeGreaterThan(12.4);
  await sleep(5_000);
  expect(countIn(aws.cloud.queues, /DLQ$/)).toBe(1);
});

test("a slow function saves the receives of a message that concurrency keeps returning", async () => {
  const started: string[] = [];
  const work = ({ text }: SpanMqMessage) => sleep(started.push(text) && 480_000);
  const build = (env: NodeJS.ProcessEnv) => createHandler(work, { env, concurrency: 1 });
  const batching = prepareConsumers(["counting"], 900, {}, 2);
  const { queues } = (await startConsumers(batching, never, build as never)).aws.cloud;
  const arn = queues.arns().find((each) => each.endsWith("-us-q-counting")) ?? "";
  for (const body of ["a", "b"]) queues.send(arn, { body, attributes: {} }, { receiveCount: 60 });
  await sleep(500_000);
  expect([started, queues.peek(arn)]).toMatchObject([["a"], [{ body: "b" }]]);
  skipTo(Date.now() + 2 * hourMs);
  await sleep(5_000);
  expect(started).toEqual(["a", "b"]);
});

test("a slow relay keeps a refused message for as long as SQS does", async () => {
  const stack = synthesiseBroker({ queues: [{ name: "orders", entry: true }] }, (stack) => {
    const target = addFunction(stack, "bill");
    addRelays(stack, { target, targetTimeout: Duration.minutes(10) }, { orders: {} });
  });
  const { aws, send } = await startRelays([stack]);
  const error = createAwsError("AccessDeniedException", "denied");
  aws.interfere((call) => {
    if (isTargetCall(call)) return error;
    // A renewal that wins the race with the relay would keep the message for another week.
    return call.operation === "ReceiveMessage" ? {} : undefined;
  });
  await send("orders", "a");
  await sleep(2_000);
  expect(await countDaysUntilEmpty(aws.cloud.queues, "orders")).toBeGreaterThan(13);
  await sleep(5_000);
  expect(countIn(aws.cloud.queues, /(DLQ|dead-letters)$/)).toBe(1);
});

test.for(["jobs", "jobs.fifo"])(
  "a sidecar without a retry limit dead-letters a job of %s that is never deleted",
  async (queue, { skip }) => {
    keepInCiIf(queue === "jobs.fifo", skip);
    const { defaults } = describeNetwork();
    const destinationPolicies = defaults.destinationPolicies.map((policy) => ({
      ...policy,
      redeliveryPolicy: { maximumRedeliveries: -1 },
    }));
    const network = prepareNetwork(
      describeNetwork({ defaults: { ...defaults, destinationPolicies } }),
    );
    const { startSidecar, takeDeadLetters } = await startWorld(network);
    const { send, receive } = await startSidecar();
    await send(queue, "poison");
    const startedAt = Date.now();
    while ((await receive(queue, { VisibilityTimeout: 11 * 3_600 })).length > 0)
      skipTo(Date.now() + 11 * hourMs - 2_000);
    expect((Date.now() - startedAt) / dayMs).toBeGreaterThan(13);
    expect(await takeDeadLetters()).toEqual(["poison"]);
  },
);
