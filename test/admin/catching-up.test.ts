import { expect, test } from "vitest";
import { createAdmin } from "../../admin/connect.ts";
import { isCatchingUp, readInputQueues } from "../../admin/status/catching-up.ts";
import { formatVerdict } from "../../cli/admin/status.ts";
import { clearFault, reportFault } from "../../core/broker/health/faults.ts";
import { uptimeRow, viewRows } from "../../core/broker/state/rows.ts";
import { minuteMs } from "../support/durations.ts";
import { createFakeBroker, region, toNetwork } from "./fake-broker.ts";

function createBusyBroker(waiting: number, inFlight: number) {
  const Attributes = {
    ApproximateNumberOfMessages: String(waiting),
    ApproximateNumberOfMessagesNotVisible: String(inFlight),
  };
  const input = { network: "n", brokers: { us: { region } } };
  const broker = createFakeBroker(input, "us", ({ QueueUrl }: { QueueUrl: string }): object =>
    QueueUrl.endsWith(broker.addresses.own.ingressQueue) ? { Attributes } : {},
  );
  return broker;
}

test.for([
  { rule: "is merely busy", waiting: 20, inFlight: 5_000, expected: false },
  { rule: "has a burst to route", waiting: 50_000, expected: false },
  { rule: "has hidden messages after a fault", inFlight: 1, failed: 20, ago: 6, expected: true },
  { rule: "has no messages after a fault", failed: 20, ago: 1, expected: false },
  { rule: "is busy after the last retry", inFlight: 1, failed: 20, ago: 7, expected: false },
  { rule: "has a backlog after a fault", waiting: 1_000, failed: 60, ago: 30, expected: true },
  { rule: "has a burst long after a fault", waiting: 1_000, failed: 5, ago: 8, expected: false },
  { rule: "failed for over 12 hours", inFlight: 1, failed: 800, ago: 30, expected: true },
])("whether a broker that $rule is catching up", async (row) => {
  const { waiting = 0, inFlight = 0, failed = 0, ago = 0 } = row;
  const broker = createBusyBroker(waiting, inFlight);
  const fault = { id: "send|t", what: "cannot send", resource: "t", error: "down", since: 0 };
  await reportFault(broker.stateStore, fault, failed * minuteMs);
  await clearFault(broker.stateStore, fault.id);
  expect(
    await isCatchingUp(broker, await readInputQueues(broker), [], (failed + ago) * minuteMs),
  ).toBe(row.expected);
});

test("a broker is catching up while a consumer retries a message after a fault", async () => {
  const broker = createBusyBroker(0, 0);
  const fault = { id: "s3", what: "cannot call S3", resource: "bodies", error: "down", since: 0 };
  await reportFault(broker.stateStore, fault, 20 * minuteMs);
  await clearFault(broker.stateStore, fault.id);
  const queues = [{ destination: "queue://a", depth: { waiting: 0, inFlight: 1, delayed: 0 } }];
  expect(await isCatchingUp(broker, await readInputQueues(broker), [], 21 * minuteMs, queues)).toBe(
    true,
  );
  expect(await isCatchingUp(broker, await readInputQueues(broker), [], 27 * minuteMs, queues)).toBe(
    false,
  );
});

test.for([
  { queue: "without a consumer", candidates: [], expected: false },
  { queue: "with a consumer", candidates: [{}], expected: true },
])("whether a backlog $queue keeps a broker catching up", async ({ candidates, expected }) => {
  const broker = createBusyBroker(0, 0);
  const fault = { id: "s3", what: "cannot call S3", resource: "bodies", error: "down", since: 0 };
  await reportFault(broker.stateStore, fault, 20 * minuteMs);
  await clearFault(broker.stateStore, fault.id);
  await viewRows(broker.stateStore).write("queue://a", { candidates } as never, undefined);
  const queues = [{ destination: "queue://a", depth: { waiting: 2, inFlight: 0, delayed: 0 } }];
  expect(await isCatchingUp(broker, [], [], 21 * minuteMs, queues)).toBe(expected);
});

test("a broker that has handled no event since its deployment is catching up", async () => {
  const broker = createBusyBroker(0, 5);
  await uptimeRow(broker.stateStore).write({ handledUpTo: broker.record.version - 1 }, undefined);
  expect(await isCatchingUp(broker, await readInputQueues(broker), [], 60 * minuteMs)).toBe(true);
});

test.for([
  { downMs: 0, verdict: "Network n is healthy, with 1 warning." },
  { downMs: 20 * minuteMs, verdict: "Network n is catching up, with 1 warning." },
])("status says $verdict, with no problem that fails --strict", async ({ downMs, verdict }) => {
  const broker = createBusyBroker(5_000, 5);
  const now = Date.now();
  const ended = downMs > 0 && { downtime: { since: now - downMs, until: now } };
  await uptimeRow(broker.stateStore).write({ handledUpTo: now, ...ended }, undefined);
  const status = await createAdmin(toNetwork([broker])).status();
  expect(status.problems).toEqual([]);
  expect(formatVerdict(status)).toBe(verdict);
});

test("status fails while a broker without a standby handles no events", async () => {
  const broker = createBusyBroker(0, 0);
  await uptimeRow(broker.stateStore).write({ handledUpTo: Date.now() - 2 * minuteMs }, undefined);
  expect(await createAdmin(toNetwork([broker])).status()).toMatchObject({
    healthy: false,
    brokers: [{ state: "down" }],
    problems: [{ message: expect.stringContaining("Broker us is down") }],
  });
});

test.for([
  { waiting: 999, expected: [] },
  { waiting: 1_000, expected: [/^Routing at us is delayed: 1000 messages wait in \S+-ingress\./] },
])("status warns if a backlog delays routing: $waiting messages", async (row) => {
  const status = await createAdmin(toNetwork([createBusyBroker(row.waiting, 5_000)])).status();
  expect(status).toMatchObject({ healthy: true, problems: [] });
  expect((status.notices ?? []).map(({ message }) => message)).toEqual(
    row.expected.map((pattern) => expect.stringMatching(pattern)),
  );
});
