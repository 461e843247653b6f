// Network subscriptions with the real stacks, functions and clients, under their IAM policies.
import { expect, onTestFinished, test } from "vitest";
import * as z from "zod";
import {
  createHandler,
  defineTopic,
  type SpanMqMessage,
  UnrecoverableError,
} from "../../client/index.ts";
import type { HandlerModule } from "../../local/resources/resource-type.ts";
import { numbered } from "../client/fake-broker.ts";
import { minuteMs } from "../support/durations.ts";
import { aFunction } from "../support/virtual-aws/applications.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { brokers, regions } from "./network.ts";
import { watchPermissions } from "./permissions.ts";
import type { Broker } from "./plan.ts";

const toEu = { from: "us", to: "eu" };
const payments = defineTopic("payments", z.object({ id: z.string(), text: z.string().optional() }));
const paid = { properties: { kind: "paid" } };
const refund = { properties: { kind: "refund" } };

function describeBroker(broker: Broker, peer: Broker) {
  const standby = { broker: peer, mode: "sync", onFailure: "fail" };
  return {
    region: regions[broker],
    largeMessages: true,
    destinationPolicies: [
      { destination: "topic://>", standby },
      { destination: "queue://>", standby },
      { destination: "queue://steps.fifo", standby, home: "us" },
      {
        destination: "topic://changes.fifo",
        standby,
        deadLetterStrategy: { discarding: {} },
        redeliveryPolicy: { maximumRedeliveries: 5 },
      },
    ],
  };
}

const network = prepareNetwork(
  {
    defaults: { topics: ["payments", "changes.fifo"] },
    subscriptions: {
      ledger: { topic: "payments", selector: "kind = 'paid'" },
      mail: { topic: "payments" },
      "steps.fifo": { topic: "changes.fifo" },
      audit: { topic: "changes.fifo", selector: "kind = 'paid'" },
    },
    brokers: { us: describeBroker("us", "eu"), eu: describeBroker("eu", "us") },
    links: [{ link: "us <-> eu", decreaseNetworkConsumerPriority: true }],
  },
  brokers.map((broker) => aFunction(broker, `ledger-${broker}`, "ledger")),
);

async function start() {
  const booked: string[] = [];
  const rejected = new Set<string>();
  const createLedger = (broker: Broker): HandlerModule => ({
    create: (env) =>
      createHandler(
        payments,
        ({ data }) => {
          if (rejected.delete(data.id)) throw new UnrecoverableError("invalid");
          booked.push(`${data.id} at ${broker}`);
        },
        { env: { ...env, AWS_SESSION_TOKEN: ledger.token }, onProblem: () => {} },
      ) as never,
  });
  const modules = { "ledger-us": createLedger("us"), "ledger-eu": createLedger("eu") };
  const permissions = watchPermissions(network.stacks);
  const { aws, grant, calls, principals } = await startEnforcedAccount(network, {}, modules);
  onTestFinished(() => {
    for (const call of calls) if (!principals.has(call.caller)) permissions.check(call);
    expect(permissions.listDenials()).toEqual([]);
  });
  const ledger = grant("ledger", { lambda: ["queue://ledger"] });
  const publisher = grant("publisher", { send: ["topic://payments", "topic://changes.fifo"] });
  const worker = grant("worker", {
    consume: ["queue://mail", "queue://steps.fifo", "queue://audit"],
  });
  const openAdmin = grant("operator", { operate: true }).connectAdminToPair;

  async function open(role: typeof publisher, broker: Broker) {
    const connection = await role.connect(broker);
    onTestFinished(() => connection.close());
    return connection;
  }
  async function collect(broker: Broker, queue: string, received: string[] = []) {
    const record = ({ text }: SpanMqMessage) =>
      void received.push(queue === "mail" ? JSON.parse(text).id : text);
    const connection = await open(worker, broker);
    await connection.consume(queue, record);
    return received;
  }
  const [us, eu] = [await open(publisher, "us"), await open(publisher, "eu")];
  return { aws, us, eu, publisher, worker, open, booked, rejected, collect, openAdmin };
}

test("handles each event once in its own region, and redrives to one subscription", async () => {
  const { us, eu, booked, rejected, collect, openAdmin } = await start();
  const mailed = await collect("eu", "mail");
  await sleep(minuteMs);
  rejected.add("bad");
  await us.publish(payments, { id: "a" }, paid);
  await eu.publish(payments, { id: "b" }, paid);
  await us.publish(payments, { id: "c" }, refund);
  await us.publish(payments, { id: "delayed" }, { ...paid, delayMs: 5_000 });
  await us.publish(payments, { id: "bad" }, paid);
  await sleep(minuteMs);
  expect(booked.toSorted()).toEqual(["a at us", "b at eu", "delayed at us"]);

  const admin = await openAdmin();
  expect(await admin.redrive({ broker: "us" })).toMatchObject({ redriven: 1 });
  await sleep(minuteMs);
  expect(booked.slice(3)).toEqual(["bad at us"]);
  expect(mailed.toSorted()).toEqual(["a", "b", "bad", "c", "delayed"]);

  const why = await admin.why({ destination: "topic://payments", from: "us" });
  expect(why.flows).toBe(true);
  expect(why.routes.map(({ subscription, to }) => `${subscription} ${to}`)).toEqual([
    "queue://ledger us",
    "queue://ledger eu",
    "queue://mail eu",
  ]);
  const { items } = await admin.listDestinations({ filter: "ledger", broker: "us" });
  expect(items).toMatchObject([
    { subscription: { topic: "topic://payments", selector: "kind = 'paid'" } },
  ]);
});

test("recovers the sync publishes that their broker never routed, and repeats none", async () => {
  const { aws, us, publisher, booked, collect, openAdmin } = await start();
  const repeated = (id: string) => [{ id }, { ...paid, deduplicationId: id }] as const;
  await us.publish(payments, ...repeated("handled"));
  await sleep(10_000);
  await us.publish(payments, ...repeated("handled"));
  await sleep(minuteMs);

  aws.failService(regions.us, "lambda-polling");
  await us.publish(payments, { id: "small" }, paid);
  await us.publish(payments, { id: "large", text: "x".repeat(1_200_000) }, paid);
  await us.publish(payments, { id: "refund" }, refund);
  await us.publish(payments, { id: "delayed" }, { ...paid, delayMs: 2 * minuteMs });
  await us.publish(payments, ...repeated("twice"));
  await us.publish(payments, ...repeated("twice"));
  expect(publisher.problems).toEqual([]);
  aws.fail(regions.us, "error");
  await (await openAdmin()).promote(toEu);
  const mailed = await collect("eu", "mail");
  await sleep(3 * minuteMs);

  const recovered = ["delayed", "large", "small", "twice"];
  const check = () => {
    expect(booked.toSorted()).toEqual(
      ["handled at us", ...recovered.map((id) => `${id} at eu`)].sort(),
    );
    expect(mailed.toSorted()).toEqual(["handled", "refund", ...recovered].sort());
  };
  check();
  aws.restore(regions.us);
  await sleep(17 * minuteMs);
  await (await openAdmin()).endPromotion(toEu);
  await sleep(2 * minuteMs);
  check();
});

/** Makes the standby refuse the journal records that have a copy for `mail`, and accept the others. */
function refuseMailCopies(aws: Awaited<ReturnType<typeof start>>["aws"]): void {
  aws.interfere((call) => {
    const { operation, input } = call;
    if (operation !== "SendMessageBatch" || !input.QueueUrl.includes("journal")) return undefined;
    const entries: { Id: string; MessageBody: string }[] = input.Entries;
    const failed = entries.filter(({ MessageBody }) => MessageBody.includes("queue://mail"));
    if (failed.length === 0) return undefined;
    const Successful = entries.filter((entry) => !failed.includes(entry));
    if (Successful.length > 0) aws.perform({ ...call, input: { ...input, Entries: Successful } });
    return {
      Successful,
      Failed: failed.map(({ Id }) => ({ Id, SenderFault: true, Code: "AccessDenied" })),
    };
  });
}

test("reports UNPROTECTED if only a subscription's copy fails", async () => {
  const { aws, us } = await start();
  refuseMailCopies(aws);
  // Two copies of this size need separate records.
  const event = { id: "a", text: "x".repeat(600_000) };
  await expect(us.publish(payments, event)).rejects.toMatchObject({ code: "UNPROTECTED" });
});

test("recovers due scheduled events whose subscription's copy has failed", async () => {
  const { aws, us, collect, openAdmin } = await start();
  const events = numbered(3).map((id) => ({ id, text: "x".repeat(40_000) }));
  await Promise.all(events.map((event) => us.publish(payments, event, { delayMs: minuteMs })));
  await sleep(30_000);
  refuseMailCopies(aws);
  await sleep(minuteMs);
  aws.fail(regions.us, "error");
  aws.interfere();

  await (await openAdmin()).promote(toEu);
  const mailed = await collect("eu", "mail");
  await sleep(3 * minuteMs);
  expect(mailed.toSorted()).toEqual(numbered(3));
});

test("does not recover an event that expired before it entered its subscriptions", async () => {
  const { aws, us, openAdmin } = await start();
  aws.failService(regions.us, "lambda-polling");
  await us.publish(payments, { id: "dead letter" }, { ...paid, timeToLive: 5_000 });
  await us.publish("changes.fifo", "discarded", { groupId: "g", timeToLive: 5_000 });
  await sleep(10_000);
  aws.restore(regions.us);
  await sleep(minuteMs);
  aws.fail(regions.us, "error");

  const { destinations } = await (await openAdmin()).promote(toEu);
  expect(destinations).toMatchObject([{ destination: "queue://ActiveMQ.DLQ", total: 1 }]);
});

test("keeps a FIFO group's order through a promotion", async () => {
  const { aws, us, eu, collect, openAdmin } = await start();
  const steps = numbered(40);
  const publish = (at: typeof us, text: string) =>
    at.publish("changes.fifo", text, { groupId: "g" });
  for (const text of steps.slice(0, 5)) await publish(us, text);
  await sleep(10_000);
  aws.failService(regions.us, "lambda-polling");
  for (const text of steps.slice(5, 10)) await publish(us, text);
  // These share a timestamp, so only the topic's sequence orders them.
  await Promise.all(steps.slice(10, 20).map((text) => publish(us, text)));
  aws.fail(regions.us, "error");

  const promotion = (await openAdmin()).promote(toEu);
  for (const text of steps.slice(20)) {
    // The standby of eu is down.
    await publish(eu, text).catch((error) => expect(error.code).toBe("UNPROTECTED"));
    await sleep(10_000);
  }
  await promotion;
  const received = await collect("eu", "steps.fifo");
  await sleep(3 * minuteMs);
  expect(received).toEqual(steps);
});

test("feeds a standard subscription from a FIFO topic, with its own dead letters", async () => {
  const { us, worker, open, collect, openAdmin } = await start();
  const steps = await collect("us", "steps.fifo");
  const audited: string[] = [];
  let isBroken = true;
  await (await open(worker, "eu")).consume("audit", ({ text, groupId }) => {
    if (text === "bad" && isBroken) throw new UnrecoverableError("invalid");
    audited.push(`${text} of ${groupId}`);
  });
  await sleep(minuteMs);
  await us.publish("changes.fifo", "bad", { ...paid, groupId: "g" });
  await us.publish("changes.fifo", "refund", { ...refund, groupId: "g" });
  await us.publish("changes.fifo", "good", { ...paid, groupId: "g" });
  await sleep(minuteMs);
  expect(audited).toEqual(["good of g"]);

  isBroken = false;
  expect(await (await openAdmin()).redrive({ broker: "eu" })).toMatchObject({ redriven: 1 });
  await sleep(minuteMs);
  expect(audited).toEqual(["good of g", "bad of g"]);
  expect(steps).toEqual(["bad", "refund", "good"]);
});

test("recovers a FIFO topic's standard subscription, and repeats no event", async () => {
  const { aws, us, collect, openAdmin } = await start();
  const publish = (text: string, kind = paid) =>
    us.publish("changes.fifo", text, { ...kind, groupId: "g" });
  await publish("queued");
  await sleep(10_000);
  aws.failService(regions.us, "lambda-polling");
  await publish("refund", refund);
  await publish("unrouted");
  aws.fail(regions.us, "error");

  await (await openAdmin()).promote(toEu);
  const audited = await collect("eu", "audit");
  await sleep(3 * minuteMs);
  expect(audited.toSorted()).toEqual(["queued", "unrouted"]);
  aws.restore(regions.us);
  await sleep(5 * minuteMs);
  expect(audited).toHaveLength(2);
});

test("keeps a backlog through two promotions in a row", async () => {
  const { aws, us, collect, openAdmin } = await start();
  aws.failService(regions.us, "lambda-polling");
  for (const id of numbered(5)) await us.publish(payments, { id });
  aws.fail(regions.us, "error");
  await (await openAdmin()).promote(toEu);
  aws.restore(regions.us);
  await sleep(5 * minuteMs);

  aws.fail(regions.eu, "error");
  await (await openAdmin()).promote({ from: "eu", to: "us" });
  const mailed = await collect("us", "mail");
  await sleep(3 * minuteMs);
  expect(mailed.toSorted()).toEqual(numbered(5));
  aws.restore(regions.eu);
  await sleep(5 * minuteMs);
  expect(mailed.toSorted()).toEqual(numbered(5));
});
