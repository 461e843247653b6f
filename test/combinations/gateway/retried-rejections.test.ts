// `retryRejected`, which the importer sets for ActiveMQ's `redeliveryPlugin`.

import { expect, onTestFinished, test } from "vitest";
import { createGateway } from "../../../gateway/index.ts";
import { connectJms } from "../../gateway/jms/jms-client.ts";
import { connectOpenWire, type Received } from "../../support/openwire-client.ts";
import { connectStomp } from "../../support/stomp-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "../enforced-account.ts";

const delayMs = 15_000;
const limits = { maximumRedeliveries: 2, initialRedeliveryDelay: delayMs };
const redeliveryPolicy = { ...limits, useExponentialBackOff: false, retryRejected: true };
const { stacks } = prepareNetwork({
  defaults: {
    destinationPolicies: [{ destination: "queue://jobs.fifo", home: "us", redeliveryPolicy }],
  },
  brokers: {
    us: {
      region: "us-east-1",
      subscriptionGrace: 0,
      queues: ["jobs", "jobs.fifo", "lossy", "plain", "once", "endless"],
      topics: ["prices"],
      destinationPolicies: [
        { destination: "queue://jobs", redeliveryPolicy },
        { destination: "topic://prices", redeliveryPolicy },
        { destination: "queue://lossy", redeliveryPolicy, deadLetterStrategy: { discarding: {} } },
        { destination: "queue://plain", redeliveryPolicy: limits },
        {
          destination: "queue://once",
          redeliveryPolicy: { ...redeliveryPolicy, maximumRedeliveries: 0 },
        },
        {
          destination: "queue://endless",
          redeliveryPolicy: { ...redeliveryPolicy, maximumRedeliveries: -1 },
        },
      ],
    },
  },
});
const clientLimit =
  "Delivery[1] exceeds redelivery policy limit:RedeliveryPolicy, cause:no database";

async function start() {
  const aws = await startVirtualNetwork(stacks, { instantReads: true, settleMs: 5_000 });
  async function startGateway() {
    const ports = { port: 0, openwirePort: 0, stompPort: 0 };
    const options = { network: "shop", ...aws.locate("us"), drainTimeoutMs: 0, onProblem() {} };
    const gateway = await createGateway({ ...options, ...ports });
    onTestFinished(gateway.close);
    return { ...gateway, client: await connectOpenWire(Number(gateway.openwirePort)) };
  }
  const gateway = await startGateway();
  const deadLetters = await gateway.client.consume("ActiveMQ.DLQ");
  const listCauses = () =>
    deadLetters.received.map(({ properties }) => properties.dlqDeliveryFailureCause);
  return { ...gateway, startGateway, listCauses };
}

type Gateway = Awaited<ReturnType<typeof start>>;
type GiveUp = (gateway: Gateway, queue: string, onDelivery: () => void) => Promise<unknown>;

function giveUpInAmqp(outcome: "reject" | "undeliverable"): GiveUp {
  return async ({ port }, queue, onDelivery) => {
    const { receiver } = await (await connectJms(port)).createConsumer(queue);
    receiver.on("message", ({ delivery }) => {
      onDelivery();
      if (outcome === "reject")
        delivery.reject({ condition: "app:down", description: "no database" });
      else delivery.modified({ delivery_failed: true, undeliverable_here: true });
    });
  };
}

const ways = {
  "an OpenWire client's limit": ({ client }, queue, onDelivery) =>
    client.consume(queue, {
      onMessage(message, consumer) {
        onDelivery();
        consumer.reject(message, clientLimit);
      },
    }),
  "AMQP's rejected": giveUpInAmqp("reject"),
  "AMQP's undeliverable-here": giveUpInAmqp("undeliverable"),
  async "STOMP's NACK"({ stompPort }, queue, onDelivery) {
    const client = await connectStomp(Number(stompPort));
    await client.subscribe(`/queue/${queue}`, { ack: "client-individual" });
    client.events.on("frame", (frame) => {
      if (frame.command !== "MESSAGE") return;
      onDelivery();
      client.write("NACK", { id: frame.headers.ack });
    });
  },
  async "STOMP's NACK in a transaction"({ stompPort }, queue, onDelivery) {
    const client = await connectStomp(Number(stompPort));
    await client.subscribe(`/queue/${queue}`, { ack: "client-individual" });
    client.events.on("frame", (frame) => {
      if (frame.command !== "MESSAGE") return;
      onDelivery();
      const transaction = frame.headers.ack;
      client.write("BEGIN", { transaction });
      client.write("NACK", { id: frame.headers.ack, transaction });
      client.write("COMMIT", { transaction });
    });
  },
} satisfies Record<string, GiveUp>;

test.for([
  ["an OpenWire client's limit", "jobs", 3, /delivery 3 failed with .*Throwable: .*no database/],
  ["AMQP's rejected", "jobs", 3, /app:down: no database/],
  ["AMQP's undeliverable-here", "jobs", 3, /the consumer rejected the message/],
  ["STOMP's NACK", "jobs", 3, /the consumer rejected the message/],
  ["STOMP's NACK in a transaction", "jobs", 3, /the consumer rejected the message/],
  ["an OpenWire client's limit", "once", 1, /no database/],
  ["AMQP's undeliverable-here", "once", 1, /the consumer rejected the message/],
  ["STOMP's NACK", "lossy", 3, undefined],
  ["STOMP's NACK", "plain", 1, /the consumer rejected the message/],
] as const)("%s on queue %s ends after %i deliveries", async ([way, queue, count, cause]) => {
  const gateway = await start();
  const times: number[] = [];
  await ways[way](gateway, queue, () => times.push(Date.now()));
  await gateway.client.send(queue, "poison");
  await sleep(4 * delayMs);

  expect(times).toHaveLength(count);
  expect(Number(times.at(-1)) - Number(times[0])).toBeGreaterThanOrEqual((count - 1) * delayMs);
  expect(gateway.listCauses()).toMatchObject(
    cause ? [{ value: expect.stringMatching(cause) }] : [],
  );
});

test("a policy without a limit retries after each way of giving up", async () => {
  const gateway = await start();
  const times: number[] = [];
  for (const giveUp of Object.values(ways))
    await giveUp(gateway, "endless", () => times.push(Date.now()));
  await gateway.client.send("endless", "poison");
  await sleep(11.9 * delayMs);

  expect([times.length, gateway.listCauses()]).toEqual([12, []]);
});

test("Qpid JMS gets each retry with a count that its limit allows", async () => {
  const { port, client, listCauses } = await start();
  const { receiver } = await (await connectJms(port, "app", "QpidJMS")).createConsumer("jobs");
  let seenCount = 0;
  receiver.on("message", ({ delivery, message }) => {
    const isPastLimit = message.delivery_count > 0;
    if (!isPastLimit) seenCount += 1;
    delivery.modified({ delivery_failed: true, undeliverable_here: isPastLimit });
  });
  await client.send("jobs", "poison");
  await sleep(4 * delayMs);

  expect([seenCount, listCauses().length]).toEqual([3, 1]);
});

test.for([{}, { subscriptionName: "audit" }])(
  "only the subscriber %j that gives an event up gets it again",
  async (options) => {
    const { client, listCauses } = await start();
    const failing = await client.consume("topic://prices", options);
    const healthy = await client.consume("topic://prices");
    await client.send("topic://prices", "price");
    healthy.ack(await healthy.next());
    failing.reject(await failing.next(), clientLimit);
    failing.ack(await failing.next());
    await sleep(2 * delayMs);

    expect([failing.received.length, healthy.received.length, listCauses()]).toEqual([2, 1, []]);
  },
);

test("a FIFO group waits for the whole schedule, and other groups do not", async () => {
  const { client } = await start();
  const texts: unknown[] = [];
  await client.consume("jobs.fifo", {
    onMessage(message, consumer) {
      texts.push(message.text);
      if (message.text === "a1") consumer.reject(message, clientLimit);
      else consumer.ack(message);
    },
  });
  for (const text of ["a1", "a2", "b1"]) await client.send("jobs.fifo", text, { groupId: text[0] });
  await sleep(4 * delayMs);

  expect(texts).toEqual(["a1", "b1", "a1", "a1", "a2"]);
});

test("two gateways share the limit, and both mark a retry", async () => {
  const { client, startGateway, listCauses } = await start();
  const other = await startGateway();
  await client.send("jobs", "poison");
  const deliveries: Received[] = [];
  for (const each of [client, other.client, client]) {
    const consumer = await each.consume("jobs");
    deliveries.push(await consumer.next());
    consumer.reject(consumer.received[0] as Received, clientLimit);
    await consumer.close();
  }
  await sleep(delayMs);

  const retry = [true, { type: "long", value: String(delayMs) }];
  expect(
    deliveries.map(({ deliveryCount, properties }) => [
      deliveryCount > 1,
      properties.redeliveryDelay,
    ]),
  ).toEqual([[false, undefined], retry, retry]);
  expect(listCauses()).toHaveLength(1);
});
