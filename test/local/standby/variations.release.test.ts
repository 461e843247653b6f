import middy from "@middy/core";
import { expect, test } from "vitest";
import { connectAdmin } from "../../../admin/index.ts";
import { createOperations } from "../../../cli/console/operations.ts";
import { UnrecoverableError, type WorkerEvent, workerMiddleware } from "../../../client/index.ts";
import { createPolledQueue } from "../../../local/lambda/polled-queue.ts";
import { toSqsEvent } from "../../../local/lambda/sqs-event.ts";
import { runCli } from "../../cli/run-cli.ts";
import { eventually } from "../../support/eventually.ts";
import {
  collect,
  ledger,
  orders,
  regions,
  sendOrders,
  sortByGroup,
  sortByNumber,
  startShop,
} from "./shop.ts";

const usToEu = { from: "us", to: "eu" };

test("does not recover the messages of a deleted queue", async () => {
  const { admin, connectTo, waitForCopies } = await startShop();
  const queue = { broker: "us", destination: "orders.tpyo" };
  await sendOrders(await connectTo("us"), queue.destination, 1, 2);
  await waitForCopies("us", 2);
  await eventually(() => admin.deleteDestination({ ...queue, dryRun: true })).toMatchObject({
    messages: 2,
  });
  await admin.deleteDestination({ ...queue, maxMessages: 2 });
  await waitForCopies("us", 0);
});

test("recovers nothing that was consumed or purged while the standby was down", async () => {
  const { network, admin, at, problems, connectTo, waitForCopies } = await startShop();
  const atUs = await connectAdmin(at("us"));
  const us = await connectTo("us");
  await sendOrders(us, orders, 1, 3);
  await us.send("orders.stale", "delayed", { delayMs: 1_000 });
  await sendOrders(us, "orders.stale", 1, 11);
  await sendOrders(us, ledger, 1, 25);
  await waitForCopies("us", 40);
  await eventually(() =>
    atUs.getDepth({ broker: "us", destination: "orders.stale" }),
  ).toMatchObject({
    waiting: 12,
  });
  network.fail("eu", { mode: "hang" });
  const { messages } = await collect(us, orders);
  await eventually(() => messages).toHaveLength(3);
  await us.close();
  expect(await atUs.purge({ broker: "us", destination: ledger })).toEqual({
    purged: 25,
    note: expect.stringContaining("16 days"),
  });
  expect(await atUs.purge({ broker: "us", destination: "orders.stale" })).toEqual({
    purged: 12,
    note: expect.stringContaining("16 days"),
  });
  network.restore("eu");
  await waitForCopies("us", 0);
  network.fail("us");
  expect([(await admin.promote(usToEu)).total, problems]).toEqual([0, []]);
});

test("recovers no dead letter that was deleted or purged, even after a redrive", async () => {
  const { admin, connectTo, waitForCopies } = await startShop();
  const us = await connectTo("us");
  const dlq = { broker: "us", queue: "ActiveMQ.DLQ" };
  const dlqRef = { broker: "us", destination: dlq.queue };
  let failures = 0;
  await us.consume(orders, () => {
    failures += 1;
    throw new UnrecoverableError("invalid");
  });
  async function waitForDeadLetters(failed: number, waiting: number): Promise<void> {
    await eventually(() => failures).toBe(failed);
    await eventually(() => admin.getDepth(dlqRef).catch(String)).toMatchObject({ waiting });
    await waitForCopies("us", waiting);
  }
  const ids = (await sendOrders(us, orders, 1, 4)).map(({ id }) => id);
  await waitForDeadLetters(4, 4);
  await admin.deleteDeadLetters({ ...dlq, ids: ids.slice(0, 1) });
  await waitForDeadLetters(4, 3);
  for (const failed of [6, 8]) {
    await admin.redrive({ ...dlq, ids: ids.slice(2) });
    await waitForDeadLetters(failed, 3);
  }
  expect(await admin.purgeDeadLetters(dlq)).toEqual({
    purged: 3,
    note: expect.stringContaining("16 days"),
  });
  await waitForDeadLetters(8, 0);
  await sendOrders(us, orders, 5, 5);
  await waitForDeadLetters(9, 1);
  await admin.purge(dlqRef);
  await waitForDeadLetters(9, 0);
});

test("recovers sync sends that the primary's dispatch never saw", async () => {
  const { network, admin, connectTo, waitForCopies } = await startShop({ mode: "sync" });
  const [us, eu] = await Promise.all([connectTo("us"), connectTo("eu")]);
  const copied = await sendOrders(us, ledger, 1, 4);
  await eventually(() => admin.getDepth({ broker: "us", destination: ledger })).toMatchObject({
    waiting: 4,
  });
  // This also lets dispatch finish. An interrupted invocation would hold its group for a minute.
  await waitForCopies("us", 4);
  network.fail("us", { service: "lambda" });
  const unseen = await sendOrders(us, ledger, 5, 10);
  network.fail("us", { mode: "hang" });

  expect(await admin.promote(usToEu)).toMatchObject({ total: 10, sent: 10 });
  const { messages } = await collect(eu, ledger);
  await eventually(() => sortByGroup(messages)).toMatchObject(sortByGroup([...copied, ...unseen]));

  network.restore("us");
  const later = await sendOrders(us, ledger, 11, 12);
  await eventually(() => sortByNumber(messages.slice(10))).toMatchObject(later);
});

test("reports a sync send as unprotected while the standby is down, and catches up", async () => {
  const { network, admin, connectTo, waitForCopies } = await startShop({ mode: "sync" });
  const us = await connectTo("us");
  const { messages } = await collect(us, ledger);
  await us.ready();
  network.fail("eu");
  await expect(us.send(orders, "1")).rejects.toMatchObject({ code: "UNPROTECTED" });
  await expect(us.send(ledger, "2")).rejects.toMatchObject({ code: "UNPROTECTED" });
  await eventually(() => messages).toMatchObject([{ text: "2" }]);

  // A tool that reported a failure would be run again.
  const warning = expect.stringContaining("is accepted, but unprotected");
  const flags = ["--network", admin.network, "--broker", "us"];
  const env = network.environmentFor("us-east-1");
  const sent = await runCli(["send", ledger, "3", "--count", "2", ...flags], { env });
  expect(sent).toMatchObject({ code: 0, stderr: warning });
  const { send } = createOperations(admin, { readOnly: false, local: true });
  const request = { broker: "us", destination: ledger, body: "4", options: {} };
  expect(await send.run(request, new AbortController().signal)).toMatchObject({ warning });
  await eventually(() => messages.map(({ text }) => text)).toEqual(["2", "3", "3", "4"]);
  network.restore("eu");
  await waitForCopies("us", 1);
});

test.for(["s3", "dynamodb", "lambda", "sqs"] as const)(
  "loses no copy while %s fails at the standby",
  async (service) => {
    const { network, admin, connectTo, waitForCopies } = await startShop();
    const us = await connectTo("us");
    network.fail("eu", { service });
    const sent = await sendOrders(us, orders, 1, 10);
    await eventually(() => admin.getDepth({ broker: "us", destination: orders })).toMatchObject({
      waiting: 10,
    });
    // The standby function has a batching window of one second.
    await new Promise((resolve) => setTimeout(resolve, 3_000));
    network.restore("eu");
    await waitForCopies("us", 10);
    network.fail("us");
    await admin.promote(usToEu);
    const { messages } = await collect(await connectTo("eu"), orders);
    await eventually(() => sortByNumber(messages)).toMatchObject(sent);
  },
);

test("recovers what a stalled peer accepted, and routes around it", async () => {
  const { network, admin, connectTo } = await startShop();
  const [us, eu] = await Promise.all([connectTo("us"), connectTo("eu")]);
  const inUs = await collect(us, orders);
  await us.ready();
  network.fail("us", { service: "lambda" });
  const sent = await sendOrders(eu, orders, 1, 10);
  const listInterrupted = async () =>
    (await admin.listLinks({ broker: "eu" })).items.filter(({ state }) => state === "interrupted");
  await expect.poll(listInterrupted, { timeout: 200_000, interval: 1_000 }).toHaveLength(1);

  const inEu = await collect(eu, orders);
  const later = await sendOrders(eu, orders, 11, 14);
  await eventually(() => sortByNumber(inEu.messages)).toMatchObject(later);
  await admin.promote(usToEu);
  await eventually(() => sortByNumber(inEu.messages)).toMatchObject([...sent, ...later]);
  expect(inUs.messages).toEqual([]);
});

test("does not recover what a function behind the middleware has handled", async () => {
  const { network, admin, at, connectTo, waitForCopies } = await startShop();
  const sent = await sendOrders(await connectTo("us"), orders, 1, 6);
  await waitForCopies("us", 6);
  const handler = middy<WorkerEvent>({ timeoutEarlyInMillis: 0 })
    .use(workerMiddleware({ ...at("us"), onProblem() {} }))
    .handler((event) =>
      event.consume(({ text }) => {
        if (Number(text) > 4) throw new Error("not now");
      }),
    );
  const arn = `arn:aws:sqs:${regions.us}:000000000000:spanmq-shop-us-q-orders-new`;
  const queue = createPolledQueue(network.endpoints.sqs, arn);
  const event = toSqsEvent(await queue.receive(10, 1, new AbortController().signal), arn);
  queue.close();
  await handler(event as never, { getRemainingTimeInMillis: () => 30_000 } as never);

  network.fail("us");
  expect(await admin.promote(usToEu)).toMatchObject({ total: 2 });
  const { messages } = await collect(await connectTo("eu"), orders);
  await eventually(() => sortByNumber(messages)).toMatchObject(sent.slice(4));
});
