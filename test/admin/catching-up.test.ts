import { expect, test } from "vitest";
import { isCatchingUp } from "../../admin/status/catching-up.ts";
import { clearFault, reportFault } from "../../core/broker/health/faults.ts";
import { createFakeBroker, region } from "./fake-broker.ts";

const minuteMs = 60_000;

test.for([
  { rule: "is merely busy", waiting: 20, inFlight: 5_000, expected: false },
  { rule: "has a backlog", waiting: 1_000, expected: true },
  { rule: "has hidden messages after a fault", inFlight: 1, failed: 20, ago: 6, expected: true },
  { rule: "has no messages after a fault", failed: 20, ago: 1, expected: false },
  { rule: "is busy after the last retry", inFlight: 1, failed: 20, ago: 7, expected: false },
  { rule: "failed for over 12 hours", inFlight: 1, failed: 800, ago: 30, expected: true },
])("whether a broker that $rule is catching up", async (row) => {
  const { waiting = 0, inFlight = 0, failed = 0, ago = 0 } = row;
  const broker = createFakeBroker({ network: "n", brokers: { us: { region } } }, "us", () => ({
    Attributes: {
      ApproximateNumberOfMessages: String(waiting),
      ApproximateNumberOfMessagesNotVisible: String(inFlight),
    },
  }));
  const fault = { id: "send|t", what: "cannot send", resource: "t", error: "down", since: 0 };
  await reportFault(broker.stateStore, fault, failed * minuteMs);
  await clearFault(broker.stateStore, fault.id);
  expect(await isCatchingUp(broker, [], (failed + ago) * minuteMs)).toBe(row.expected);
});
