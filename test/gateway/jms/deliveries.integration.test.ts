import rhea from "rhea";
import { describe, expect, test, vi } from "vitest";
import { Refusal } from "../../../gateway/errors.ts";
import { type FakeBroker, numbered } from "../../client/fake-broker.ts";
import type { OpenWireConsumer } from "../../support/openwire-client.ts";
import { startOpenWire } from "../openwire/start.ts";
import { soon, startGateway } from "./fake-gateway.ts";
import { settle } from "./jms-client.ts";

const { wrap_described: described } = rhea.types;
const redeliveryPolicy = { maximumRedeliveries: 2, initialRedeliveryDelay: 0, redeliveryDelay: 0 };
const policyText = "RedeliveryPolicy {destination = null, maximumRedeliveries = 6}";

const take = (consumer: OpenWireConsumer, count: number) =>
  Promise.all(Array.from({ length: count }, () => consumer.next()));
const describeAll = ({ received }: OpenWireConsumer) =>
  received.map(({ text, deliveryCount }) => `${text}#${deliveryCount}`).toSorted();

/** As after another gateway has prefetched the message and returned it. */
function receiveElsewhere(broker: FakeBroker, id: string, times: number): void {
  broker.receiveCounts.set(id, (broker.receiveCounts.get(id) ?? 0) + times);
}

/** Returns the header of each dead letter that the gateway sent to the broker. */
function listReports(broker: FakeBroker): string[] {
  return broker.sent.map((input) => JSON.stringify(input));
}

describe("receives that the gateway did not witness", () => {
  test("raise the count to 2 at most, and each failure here raises it further", async () => {
    const { broker, client } = await startGateway();
    receiveElsewhere(broker, "one", 20);
    broker.enqueue(["one"]);
    const consumer = await client.createConsumer("orders");
    const first = await consumer.take(1);
    receiveElsewhere(broker, "one", 20);
    await settle(first, "fail");
    await consumer.take(2);
    expect(consumer.counts()).toEqual([2, 3]);
  });

  test("mark a message that this gateway had returned unseen", async () => {
    const { broker, client, counts } = await startGateway();
    broker.enqueue(["one"]);
    const first = await client.createConsumer("orders");
    await first.take(1);
    await first.close();
    await soon(() => broker.events.at(-1)).toMatchObject({ state: { closed: true } });
    receiveElsewhere(broker, "one", 20);
    // The other gateway has also recorded each of those receives as postponed.
    for (const [key, { deliveries, postponements }] of counts)
      counts.set(key, { deliveries: deliveries + 20, postponements: postponements + 20 });
    const second = await client.createConsumer("orders");
    await second.take(1);
    expect(second.counts()).toEqual([2]);
  });

  test("do not let an OpenWire client without redeliveries reject the message unseen", async () => {
    const { broker, client } = await startOpenWire();
    receiveElsewhere(broker, "one", 1);
    broker.enqueue(["one"]);
    const consumer = await client.consume("orders");
    const cause = `Dispatch[1] to ID:app:1:1 exceeds redelivery policy limit:${policyText}`;
    consumer.reject(await consumer.next(), cause);
    const again = await consumer.next();
    expect([again.deliveryCount, broker.sentBodies]).toEqual([1, []]);
    consumer.reject(again, cause);
    await soon(() => broker.sentBodies).toEqual(["one"]);
  });

  test("do not let Qpid JMS without redeliveries reject the message unseen", async () => {
    const { broker, connect } = await startGateway();
    receiveElsewhere(broker, "one", 1);
    broker.enqueue(["one"]);
    const consumer = await (await connect(undefined, "QpidJMS")).createConsumer("orders");
    const undeliverable = { delivery_failed: true, undeliverable_here: true };
    (await consumer.take(1)).delivery.modified(undeliverable);
    await settle(await consumer.take(2), "fail");
    (await consumer.take(3)).delivery.modified(undeliverable);
    await soon(() => broker.sentBodies).toEqual(["one"]);
    expect(consumer.counts()).toEqual([2, 1, 2]);
    expect(listReports(broker).join()).not.toContain("unrecoverable");
  });
});

describe("closing an OpenWire connection", () => {
  test("fails nothing of a consumer whose application received nothing", async () => {
    const { broker, client, connect } = await startOpenWire();
    broker.enqueue(numbered(2));
    await take(await client.consume("orders", { prefetchSize: 2 }), 2);
    const busy = await client.consume("orders");
    broker.enqueue(["newer"]);
    await client.close(await busy.next());
    const next = await (await connect()).consume("orders");
    await take(next, 3);
    expect(describeAll(next)).toEqual(["m0#1", "m1#1", "newer#2"]);
  });

  test("fails the messages up to the last one that the client has named", async () => {
    const { broker, client, connect } = await startOpenWire();
    broker.enqueue(numbered(3));
    const consumer = await client.consume("orders");
    const [, second] = await take(consumer, 3);
    consumer.ack(second ?? [], "individual");
    await client.close(second);
    const next = await (await connect()).consume("orders");
    await take(next, 2);
    expect(describeAll(next)).toEqual(["m0#2", "m2#1"]);
  });

  test("fails nothing that waited before a duplicate that the client refused", async () => {
    const { broker, client, connect } = await startOpenWire();
    broker.enqueue(numbered(2));
    const consumer = await client.consume("orders", { prefetchSize: 2 });
    await consumer.next();
    consumer.reject(await consumer.next(), "Suppressing duplicate delivery on connection");
    await client.close();
    const next = await (await connect()).consume("orders");
    await take(next, 2);
    expect(describeAll(next)).toEqual(["m0#1", "m1#1"]);
  });

  test("does not take a message that expired in the prefetch buffer for a received one", async () => {
    const { broker, client, connect } = await startOpenWire();
    broker.enqueue(numbered(2));
    const consumer = await client.consume("orders");
    const [, expired] = await take(consumer, 2);
    consumer.ack(expired ?? [], "expired");
    await client.close(expired);
    expect(await (await (await connect()).consume("orders")).next()).toMatchObject({
      text: "m0",
      deliveryCount: 1,
    });
  });
});

describe("a connection that its client did not close", () => {
  test("does not let a client without redeliveries reject its prefetched messages", async () => {
    const { broker, client, connect } = await startOpenWire();
    broker.enqueue(numbered(2));
    await take(await client.consume("orders"), 2);
    client.crash();
    const next = await (await connect()).consume("orders");
    const cause = `Dispatch[1] to ID:app:1:1 exceeds redelivery policy limit:${policyText}`;
    for (const received of await take(next, 2)) next.reject(received, cause);
    await soon(() => describeAll(next)).toEqual(["m0#2", "m1#1", "m1#2"]);
    await soon(() => broker.sentBodies).toEqual(["m0"]);
  });

  test("marks its messages as redelivered, and fails none, if the gateway closed it", async () => {
    const gateway = await startOpenWire({}, { redeliveryPolicy });
    const { broker, client, connect, service, countFailures } = gateway;
    broker.enqueue(numbered(2));
    await take(await client.consume("orders"), 2);
    const earlier = [...service.connections];
    // Without a consumer, the messages would soon return to SQS, and their next receive would count.
    const next = await (await connect()).consume("orders");
    for (const connection of earlier)
      connection.close(new Refusal("unavailable", "a send is in doubt"));
    await take(next, 2);
    expect([describeAll(next), countFailures()]).toEqual([["m0#2", "m1#2"], 0]);
  });
});

describe("a browse does not count as a delivery", () => {
  const browse = { address: "orders", distribution_mode: "copy" } as const;

  test("if a consumer gets the message before the browse has ended", async () => {
    const { broker, client, connect } = await startGateway();
    broker.enqueue(numbered(11));
    const lastRelease = Promise.withResolvers<void>();
    let releases = 0;
    broker.beforeCall = (action) =>
      action === "ChangeMessageVisibilityBatch" && ++releases === 2 && lastRelease.promise;
    const browser = client.createConsumer(browse);
    await vi.waitUntil(() => releases === 2, { timeout: 60_000 });
    const consumer = await (await connect()).createConsumer("orders");
    await consumer.take(1);
    lastRelease.resolve();
    await browser;
    await consumer.take(11);
    expect(consumer.counts()).toEqual(Array(11).fill(1));
  });

  test("if the browser's selector rejects the message", async () => {
    const { broker, client } = await startGateway();
    broker.enqueue(["one"]);
    const filter = rhea.filter.selector("n = 1");
    await (await client.createConsumer({ ...browse, filter })).drain();
    const consumer = await client.createConsumer("orders");
    await consumer.take(1);
    expect([broker.receiveCounts.get("one"), consumer.counts()]).toEqual([2, [1]]);
  });
});

test("a commit sends its messages after its session has browsed a queue", async () => {
  const { broker, client } = await startOpenWire();
  broker.enqueue(["waiting"]);
  const transactionId = client.begin();
  await client.send("out", "a", { transactionId });
  const browser = await client.consume("orders", { isBrowser: true });
  browser.ack(await browser.next(), "standard", transactionId);
  await client.commit(transactionId);
  expect([broker.sentBodies, [...broker.queue.keys()]]).toEqual([["a"], ["waiting"]]);
});

describe("a dead letter", () => {
  test("of a Java listener has the reason redelivery-limit and the listener's exception", async () => {
    const { broker, client, listProblems } = await startOpenWire();
    broker.enqueue(["one"]);
    const consumer = await client.consume("orders");
    const exception = "java.lang.IllegalArgumentException: no such customer";
    consumer.reject(
      await consumer.next(),
      `Delivery[7] exceeds redelivery policy limit:${policyText.replace("null", "x".repeat(300))}, cause:${exception}`,
    );
    await soon(() => broker.sentBodies).toEqual(["one"]);
    const [report] = listReports(broker);
    expect(report).toContain(
      `java.lang.Throwable: Delivery[7] exceeds redelivery policy limit:RedeliveryPolicy, cause:${exception}`,
    );
    expect(report).not.toMatch(/unrecoverable|prefetcher/);
    expect(listProblems()).toEqual([expect.stringMatching(/redelivery limit.*no such customer/)]);
  });

  test("of an AMQP consumer has its error, and no stack of the gateway", async () => {
    const { broker, client } = await startGateway();
    broker.enqueue(["one"]);
    const { delivery } = await (await client.createConsumer("orders")).take(1);
    delivery.reject({ condition: "shop:invalid", description: "no such customer" });
    await soon(() => broker.sentBodies).toEqual(["one"]);
    const [report] = listReports(broker);
    expect(report).toMatch(/shop:invalid: no such customer.*unrecoverable/);
    expect(report).not.toContain("prefetcher");
  });
});

describe("an AMQP link's default outcome", () => {
  const failing = { address: "orders", default_outcome: described([true], 0x27) };

  test.for(["link", "connection"] as const)(
    "fails the oldest unsettled message when the client closes the %s",
    async (closed) => {
      const { broker, connect, countFailures } = await startGateway({}, { redeliveryPolicy });
      broker.enqueue(["one"]);
      const counts: number[] = [];
      for (let round = 0; round < 3; round++) {
        const client = await connect();
        const consumer = await client.createConsumer(failing);
        await consumer.take(1);
        counts.push(...consumer.counts());
        await (closed === "link" ? consumer : client).close();
      }
      await soon(() => broker.sentBodies).toEqual(["one"]);
      expect([counts, countFailures()]).toEqual([[1, 2, 3], 3]);
    },
  );

  test("only marks the prefetched messages of a link that has accepted one", async () => {
    const { broker, client, countFailures } = await startGateway({}, { redeliveryPolicy });
    broker.enqueue(numbered(3));
    const first = await client.createConsumer(failing);
    await first.take(3);
    await settle(await first.take(1), "accept");
    // Without a consumer, the messages would soon return to SQS, and their next receive would count.
    const second = await client.createConsumer("orders");
    await first.close();
    await second.take(2);
    expect([second.counts(), countFailures()]).toEqual([[2, 2], 0]);
  });

  test("does not apply to Qpid JMS, which settles what its application received", async () => {
    const { broker, connect } = await startGateway();
    broker.enqueue(["one"]);
    const client = await connect(undefined, "QpidJMS");
    const first = await client.createConsumer(failing);
    await first.take(1);
    await first.close();
    const second = await client.createConsumer("orders");
    await second.take(1);
    expect(second.counts()).toEqual([1]);
  });

  test("does not apply when the gateway closes the connection", async () => {
    const { broker, client, connect, service } = await startGateway();
    broker.enqueue(["one"]);
    await (await client.createConsumer(failing)).take(1);
    for (const connection of service.connections) connection.end("closed");
    const second = await (await connect()).createConsumer("orders");
    await second.take(1);
    expect(second.counts()).toEqual([1]);
  });

  test.for([
    ["released", 0x26, [1, 1]],
    ["accepted", 0x24, [1]],
  ] as const)("of %s applies to a delivery settled without one", async ([, code, counts]) => {
    const { broker, client } = await startGateway();
    broker.enqueue(["one"]);
    const source = { address: "orders", default_outcome: described([], code) };
    const consumer = await client.createConsumer(source);
    (await consumer.take(1)).delivery.update(true);
    await soon(() => [consumer.counts(), broker.queue.size]).toEqual([counts, counts.length - 1]);
  });
});
