// Cancels while one broker of a pair is down, with AWS's timing and every role's real permissions.
import { expect, onTestFinished, test } from "vitest";
import { toQueueFields } from "../../aws/transport/codec.ts";
import { connect } from "../../client/index.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { brokerId } from "../../core/ids.ts";
import { decodePendingMarker, encodePendingMarker } from "../../core/standby/via-ingress-format.ts";
import { minuteMs } from "../support/durations.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { createAwsError } from "../support/virtual-aws/messaging.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { getAddresses, regions } from "./network.ts";
import type { Broker } from "./plan.ts";

const timeouts = "queue://timeouts";
const strict = "queue://strict";
const pair = { from: "us", to: "eu" };
const defaults = { queues: ["timeouts", "strict"] };
const mutual = prepareNetwork({
  defaults,
  brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
  links: [{ link: "us <-> eu", standby: "sync" }],
});
const destinationPolicies = [
  { destination: timeouts, standby: { broker: "eu" } },
  { destination: strict, standby: { broker: "eu", onFailure: "fail" } },
];
const oneWay = prepareNetwork({
  defaults,
  brokers: { us: { region: regions.us, destinationPolicies }, eu: { region: regions.eu } },
  links: ["us <-> eu"],
});

async function start(network = mutual) {
  const account = await startEnforcedAccount(network, {}, {}, { enforcesNamedFunctions: true });
  const { aws, grant } = account;
  const admin = await grant("operator", { operate: true }).connectAdminToPair();
  const sender = grant("sender", { send: [timeouts, strict] });
  const [us, eu] = [await sender.connect("us"), await sender.connect("eu")];
  onTestFinished(async () => void (await Promise.all([us.close(), eu.close()])));

  /** Returns what a consumer at the broker gets in this time. */
  async function receive(broker: Broker, minutes: number): Promise<string[]> {
    const texts: string[] = [];
    const consumer = await aws.connect(broker);
    await consumer.consume(timeouts, ({ text }) => void texts.push(text));
    await sleep(minutes * minuteMs);
    return texts.toSorted();
  }

  async function loseAndPromote(from: Broker, to: Broker): Promise<void> {
    aws.fail(regions[from], "error");
    await admin.promote({ from, to });
  }

  function hasMarker(broker: Broker, id: string): boolean {
    const Key = { claim: { S: `cancelled|${timeouts}|${id}` } };
    const input = { TableName: getAddresses(broker).auditTable, Key };
    const read = { service: "dynamodb", operation: "GetItem", region: regions[broker], input };
    return Boolean((aws.perform(read) as { Item?: object }).Item);
  }

  const listFaults = async (broker: Broker): Promise<string> =>
    (await admin.status({ broker })).problems.map(({ message }) => message).join("\n");
  return { ...account, admin, sender, us, eu, receive, loseAndPromote, hasMarker, listFaults };
}

const after = (minutes: number) => ({ delayMs: minutes * minuteMs });

test.for(["error", "hang"] as const)(
  "a promotion fires only the wanted timeouts after the standby's %s of 20 minutes",
  async (mode, { skip }) => {
    keepInCiIf(mode === "hang", skip);
    const { aws, sender, us, receive, loseAndPromote, listFaults, admin } = await start();
    const again = { ...after(26), deduplicationId: "o-2" };
    const ids = [await us.send(timeouts, "paid", after(26)), await us.send(timeouts, "old", again)];
    await us.send(timeouts, "unpaid", after(26));
    await sleep(20_000);

    aws.fail(regions.eu, mode);
    const startedAt = Date.now();
    for (const id of ids) await us.cancelScheduled(timeouts, id);
    expect(Date.now() - startedAt).toBeLessThan(2_000);
    const warning = { code: "UNPROTECTED", message: expect.stringMatching(/eu was not.*retries/) };
    expect(sender.problems).toMatchObject([warning, warning]);
    expect(await us.send(timeouts, "scheduled again", again)).toBe(ids[1]);
    // An open connection's probes would repeat its last write.
    await us.close();
    await sleep(20 * minuteMs);
    expect(await listFaults("us")).toContain("cannot tell broker eu of cancelled messages");
    expect((await admin.status({ broker: "us" })).brokers).toMatchObject([{ unrouted: 0 }]);

    aws.restore(regions.eu);
    await sleep(2 * minuteMs);
    await loseAndPromote("us", "eu");
    expect(await receive("eu", 5)).toEqual(["scheduled again", "unpaid"]);
  },
);

test("a failover connection cancels without its standby, and after it has moved there", async () => {
  const { aws, sender, receive, hasMarker } = await start(oneWay);
  const brokers = [sender.at("us"), sender.at("eu")];
  await using client = await connect({ ...sender.options, brokers });
  const first = await client.send(timeouts, "first", after(8));
  const second = await client.send(timeouts, "second", after(8));
  await client.send(timeouts, "unpaid", after(8));
  const strictId = await client.send(strict, "strict", after(8));
  await sleep(20_000);

  aws.fail(regions.eu, "error");
  await client.cancelScheduled(timeouts, first);
  aws.restore(regions.eu);
  aws.fail(regions.us, "hang");
  await sleep(2 * minuteMs);
  expect(client.broker).toBe("eu");
  await client.cancelScheduled(timeouts, second);
  await expect(client.cancelScheduled(strict, strictId)).rejects.toMatchObject({
    code: "UNPROTECTED",
  });

  await client.close();
  await sleep(minuteMs);
  expect(hasMarker("us", second)).toBe(false);

  aws.restore(regions.us);
  await sleep(3 * minuteMs);
  expect([hasMarker("eu", first), hasMarker("us", second)]).toEqual([true, true]);
  expect(await receive("us", 3)).toEqual(["unpaid"]);
});

test.for(["error", "hang"] as const)(
  "a failover connection moves to cancel after its primary's %s",
  async (mode) => {
    const { aws, sender, hasMarker } = await start();
    const brokers = [sender.at("us"), sender.at("eu")];
    await using client = await connect({ ...sender.options, brokers });
    const id = await client.send(timeouts, "paid", after(30));
    aws.fail(regions.us, mode);
    await client.cancelScheduled(timeouts, id);
    expect([client.broker, hasMarker("eu", id)]).toEqual(["eu", true]);
  },
);

test("a failover connection cancels a name without a scheme while its standby hangs", async () => {
  const { aws, sender, hasMarker } = await start();
  const brokers = [sender.at("us"), sender.at("eu")];
  await using client = await connect({ ...sender.options, brokers });
  const id = await client.send("timeouts", "paid", after(30));
  aws.fail(regions.eu, "hang");
  await client.cancelScheduled("timeouts", id);
  expect(hasMarker("us", id)).toBe(true);
});

test("a promoted broker tells the lost one, which may be promoted later", async () => {
  const { aws, admin, eu, receive, loseAndPromote } = await start();
  const id = await eu.send(timeouts, "paid", after(20));
  await eu.send(timeouts, "unpaid", after(20));
  const dueAt = Date.now() + 20 * minuteMs;
  await sleep(20_000);
  await loseAndPromote("us", "eu");
  await eu.cancelScheduled(timeouts, id);
  await eu.close();
  await sleep(minuteMs);

  aws.restore(regions.us);
  await sleep(2 * minuteMs);
  await admin.endPromotion(pair);
  await loseAndPromote("eu", "us");
  expect(dueAt).toBeGreaterThan(Date.now());
  expect(await receive("us", (dueAt - Date.now()) / minuteMs + 1)).toEqual(["unpaid"]);
});

test("a cancellation that is pending through a promotion and its end spares a later send", async () => {
  const { aws, admin, us, eu, receive, loseAndPromote, listFaults } = await start(oneWay);
  const again = { ...after(20), deduplicationId: "o-2" };
  const ids = [await us.send(timeouts, "paid", after(12)), await us.send(timeouts, "old", again)];
  await us.send(timeouts, "unpaid", after(20));
  await sleep(20_000);
  await loseAndPromote("us", "eu");
  for (const id of ids) await eu.cancelScheduled(timeouts, id);
  await eu.send(timeouts, "scheduled again", again);
  await eu.close();
  await sleep(2 * minuteMs);

  aws.restore(regions.us);
  await admin.endPromotion(pair);
  expect(await receive("us", 22)).toEqual(["scheduled again", "unpaid"]);
  expect(await listFaults("eu")).not.toContain("cancelled");
});

test("rejects under fail, or if SQS refuses too, and loses no accepted cancellation", async () => {
  const { aws, sender, us, hasMarker } = await start(oneWay);
  const id = await us.send(timeouts, "paid", after(30));
  const refuse = (queue: string) =>
    aws.interfere(({ operation, input }) =>
      operation.startsWith("SendMessage") && input.QueueUrl.endsWith(queue)
        ? Promise.reject(createAwsError("AccessDeniedException", "refused"))
        : undefined,
    );
  const { ingressQueue, pendingCopiesQueue } = getAddresses("us");
  await sleep(20_000);
  aws.failService(regions.eu, "dynamodb");
  for (const name of [strict, `${timeouts},${strict}`])
    await expect(us.cancelScheduled(name, id)).rejects.toMatchObject({ code: "UNPROTECTED" });
  refuse(ingressQueue);
  await expect(us.cancelScheduled(timeouts, id)).rejects.toMatchObject({
    code: "UNPROTECTED",
    message: expect.stringMatching(/us cannot retry.*refused.*cancel again/),
  });
  expect(sender.problems).toEqual([]);

  refuse(pendingCopiesQueue);
  await us.cancelScheduled(timeouts, id);
  await us.close();
  await sleep(20_000);
  aws.interfere();
  aws.restore(regions.eu);
  await sleep(minuteMs);
  expect(hasMarker("eu", id)).toBe(true);
});

test("a batch of pending cancellations reports its fault once", async () => {
  const { aws, calls, us } = await start(oneWay);
  aws.failService(regions.eu, "dynamodb");
  const ids = Array.from({ length: 10 }, (_, index) => `dedup-${String(index).repeat(32)}`);
  await Promise.all(ids.map((id) => us.cancelScheduled(timeouts, id)));
  await us.close();
  calls.length = 0;
  await sleep(3 * minuteMs);
  const count = (operation: RegExp, text: string): number =>
    calls.filter(
      (call) => operation.test(call.operation) && JSON.stringify(call.input).includes(text),
    ).length;
  const reports = count(/GetItem/, "cancellations|eu");
  expect(reports).toBeGreaterThan(0);
  expect(reports).toBeLessThanOrEqual(count(/BatchGetItem/, "cancelled|"));
});

test("a queued request without a marker cancels nothing", async () => {
  const { aws, us, receive, hasMarker } = await start(oneWay);
  const id = await us.send(timeouts, "unpaid", after(1));
  const { queueUrl, ingressQueue } = getAddresses("us");
  const pending = { partner: brokerId("eu"), id, destination: toDestination(timeouts) };
  const fields = toQueueFields(encodePendingMarker(pending));
  const input = { QueueUrl: queueUrl(ingressQueue), ...fields };
  aws.perform({ service: "sqs", operation: "SendMessage", region: regions.us, input });
  expect(await receive("us", 2)).toEqual(["unpaid"]);
  expect(hasMarker("eu", id)).toBe(false);
});

test("a queued request names no composite, whose key could fail the reads of its whole batch", () => {
  const destination = toDestination(`${timeouts},${strict}`);
  const wire = encodePendingMarker({ partner: brokerId("eu"), id: "m", destination });
  expect(decodePendingMarker(wire)).toBeUndefined();
});
