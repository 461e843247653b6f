import { expect, test } from "vitest";
import { readAttempts } from "../../admin/history/attempts.ts";
import { connectionRows } from "../../core/broker/state/rows.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { createFakeBroker, region } from "./fake-broker.ts";

const subject = { id: "m", shownId: "m", destination: toDestination("jobs"), signal: undefined };

function aBroker(
  [deliveries, postponements, unfinished]: readonly [number, number, number],
  sqsEndpoint = false,
) {
  const policy = { visibilityTimeoutSeconds: 30, redeliveryPolicy: { maximumRedeliveries: 3 } };
  const a = {
    region,
    consumers: [{ destination: "jobs", sqsEndpoint }],
    destinationPolicies: [{ destination: "queue://jobs", ...policy }],
  };
  return {
    ...createFakeBroker({ network: "n", brokers: { a } }, "a", () => ({})),
    readDeliveryCount: async () => ({ deliveries, postponements, unfinished, writtenAt: 0 }),
  };
}

// A gateway or sidecar stores the same counts whether its last delivery succeeds or fails.
test.for([
  [[1, 0, 0], 0, "1 failed (perhaps 0 at a gateway or sidecar)."],
  [[2, 0, 0], 1, "2 failed (perhaps 1 at a gateway or sidecar)."],
  [[2, 2, 0], 0, "2 postponed or interrupted."],
  [[1, 1, 1], 0, "1 without a recorded end (succeeded, running or crashed)."],
] as const)("claims only what the counts %j prove", async ([counts, minFailed, text]) => {
  const { findings } = await readAttempts(aBroker(counts, true), subject);
  expect(findings).toMatchObject([
    { attempts: { minFailed }, message: expect.stringContaining(`.000Z: ${text}`) },
  ]);
});

test("doubts a failure only at a broker with a gateway or sidecar", async () => {
  const broker = aBroker([2, 0, 0]);
  const read = async () => (await readAttempts(broker, subject)).findings[0]?.message;
  expect(await read()).toMatch(/: 2 failed\.$/);

  const gateway = {
    phase: "live",
    leaseUntil: Date.now() + 60_000,
    consumers: [],
    gatewayClients: {},
  };
  await connectionRows(broker.stateStore).write("c", gateway as never, undefined);
  expect(await read()).toMatch(/: 2 failed \(perhaps 1 at a gateway or sidecar\)\.$/);
});
