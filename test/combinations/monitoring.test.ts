import { expect, onTestFinished, test } from "vitest";
import { createHandler } from "../../client/index.ts";
import { localCounts, type PublishedCount } from "../../functions/telemetry/local-counts.ts";
import { evaluateAlarm } from "../support/template/alarms.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { addFunction, synthesiseBroker } from "./cdk-app.ts";
import { describeNetwork, startWorld } from "./declared/world.ts";
import { getAddresses } from "./network.ts";

const stack = synthesiseBroker({ deployment: { alarmTopic: "on-call" } }, (broker) =>
  broker.queue("orders").addConsumer(addFunction(broker, "bill"), { countsFailures: true }),
);
const [, alarm] =
  Object.entries(stack.template.Resources).find(([id]) => id.includes("Stalled")) ?? [];

/** Sends an order each minute. Billing is down for the first 20 of 25 minutes. */
async function runOutage(whileDown: () => unknown, orders = Number.POSITIVE_INFINITY) {
  const addresses = getAddresses("us");
  const queueArn = addresses.queueArn(addresses.queue("orders"));
  let minute = 0;
  const handle = () => (minute < 20 ? whileDown() : undefined);
  const create = (env: NodeJS.ProcessEnv) =>
    createHandler(handle as never, { env, onProblem() {} });
  const applications = { bill: { create: create as never } };
  const aws = await startVirtualNetwork([stack], { applications, instantCalls: true, settleMs: 0 });
  const { queues } = aws.cloud;
  const producer = await aws.connect("us");
  const inFlight: number[] = [];
  const deleted: number[] = [];
  const { remove } = queues;
  queues.remove = (arn, receiptHandle) => {
    if (arn === queueArn) deleted[minute] = (deleted[minute] ?? 0) + 1;
    remove(arn, receiptHandle);
  };
  for (; minute < 25; minute++) {
    if (minute < orders) await producer.send("orders", "order");
    await sleep(59_000);
    inFlight.push(queues.depth(queueArn)?.inFlight ?? 0);
    await sleep(1_000);
  }
  const metrics: Record<string, number[]> = {
    [`ApproximateNumberOfMessagesNotVisible ${addresses.queue("orders")}`]: inFlight,
    [`NumberOfMessagesDeleted ${addresses.queue("orders")}`]: deleted,
  };
  const states = evaluateAlarm(
    alarm?.Properties,
    (name, queue) => metrics[`${name} ${queue}`] ?? [],
  );
  return states.flatMap((isOn, index) => (isOn ? [index + 1] : []));
}

test("Stalled is on while a function postpones every message, and clears when it finishes one", async () => {
  // The second order is in flight from minute 2, and the default retries take 14 minutes.
  expect(await runOutage(() => ({ later: 60_000 }))).toEqual([15, 16, 17, 18, 19, 20]);
});

test("Stalled stays off while two messages use up their ordinary retries", async () => {
  expect(await runOutage(() => Promise.reject(new Error("declined")), 2)).toEqual([]);
});

test.for([
  ["a declared subscription", { declared: { old: {} } }],
  ["a network subscription", { ledger: ["us", "eu"] }],
] as const)(
  "a protected topic with %s counts no healthy event as dropped",
  async ([, variation]) => {
    const world = await startWorld(describeNetwork({ ...variation, isProtected: true }));
    const counts: Record<string, number> = {};
    function count(message: unknown): void {
      const { name, value } = message as PublishedCount;
      counts[name] = (counts[name] ?? 0) + value;
    }
    localCounts.subscribe(count);
    onTestFinished(() => void localCounts.unsubscribe(count));
    const traffic = await world.startTraffic();
    await sleep(10_000);
    await traffic.stop();
    expect(world.listHandled()).toEqual(traffic.sent.toSorted());
    expect(counts["handed-over"]).toBeGreaterThan(0);
    expect(counts).not.toHaveProperty("dropped");
  },
);
