// `npm run types` checks this file. Nothing runs it.

import middy from "@middy/core";
import { expectTypeOf } from "vitest";
import { z } from "zod";
import {
  type Client,
  connect,
  defineQueue,
  defineTopic,
  type Message,
  type MessageConsumer,
  memoryStore,
  once,
  transact,
  transactional,
  workerMiddleware,
} from "../../../client/index.ts";
import type { Broker, BrokerStack, IBroker } from "../../../infra/index.ts";
import { createFakeConnection, createQueueEvent, createTopicEvent } from "../../../local/index.ts";

const Order = z.object({ id: z.string(), total: z.string().transform(Number) });
type Order = z.output<typeof Order>;
const orders = defineQueue("orders.new", Order);
const paid = defineTopic("orders.paid", Order);
const order = { id: "o-1", total: "12" };
const output = { id: "o-1", total: 12 };

const client: Client = await connect();
const outbox = { table: "once", connection: client };
expectTypeOf(await connect({ network: "n", brokers: [] })).toEqualTypeOf<Client>();

// Producers
await client.send(orders, order);
await client.publish(paid, order, { type: "paid" });
await client.request(paid, order);
await client.send("orders.new", output);
// @ts-expect-error A send takes the schema's input.
await client.send(orders, output);
// @ts-expect-error A field is missing.
await client.publish(paid, { id: "o-1" });
// @ts-expect-error The schema has no such field.
await client.send(orders, { ...order, totl: 1 });
// @ts-expect-error A body is not text.
await client.request(orders, "text");
// @ts-expect-error A queue cannot be published to.
await client.publish(orders, order);
// @ts-expect-error A topic cannot be sent to.
await client.send(paid, order);

// Consumers
const consumer: MessageConsumer = await client.consume(orders, ({ data, signal }) => {
  expectTypeOf(data).toEqualTypeOf<Order>();
  signal.throwIfAborted();
});
await consumer.pause();
await client.consumeBatch(orders, ([{ data }]) => expectTypeOf(data).toEqualTypeOf<Order>());
await client.subscribe(paid, ({ data }) => expectTypeOf(data).toEqualTypeOf<Order>());
await client.subscribeDurable(paid, "s", ({ data }) => expectTypeOf(data).toEqualTypeOf<Order>());
await client.consume(
  orders,
  once(({ data }) => expectTypeOf(data).toEqualTypeOf<Order>(), {
    store: memoryStore(),
    handlerTimeout: 1,
  }),
);
const handleAny = (message: Message) => message.json();
const handleOrder = ({ data }: Message<Order>) => data.total;
await client.consume("orders.new", handleAny);
await client.consume(orders, handleAny);
await client.consume(orders, handleOrder);
await client.consume("orders.new", handleOrder, { schema: Order });
// @ts-expect-error Without a schema, a message has no data.
await client.consume("orders.new", handleOrder);
// @ts-expect-error The handler expects other data.
await client.consume(orders, ({ data }: Message<string>) => data);
// @ts-expect-error A topic cannot be consumed.
await client.consume(paid, handleAny);
// @ts-expect-error A queue cannot be subscribed to.
await client.subscribe(orders, handleAny);
// @ts-expect-error A definition already has a schema.
await client.consume(orders, handleAny, { schema: z.string() });

// A program may wrap a method, or choose it at run time. Overloads would prevent both.
const { send } = client;
client.send = (...args) => send(...args);
declare const isQueue: boolean;
await client[isQueue ? "send" : "publish"]("a", output);
await client[isQueue ? "consume" : "subscribe"]("a", ({ text }) => text);

// Transactions
await client.consume(
  orders,
  transactional(({ data }, tx) => {
    expectTypeOf(data).toEqualTypeOf<Order>();
    tx.publish(paid, order);
  }, outbox),
);
await transact((tx) => {
  tx.send(orders, order);
  // @ts-expect-error A send takes the schema's input.
  tx.send(orders, output);
  // @ts-expect-error A queue cannot be published to.
  tx.publish(orders, order);
}, outbox);

// Lambda
middy()
  .use(workerMiddleware(orders, { timeoutMarginMs: 100 }))
  .handler((event) => event.consume(({ data }) => expectTypeOf(data).toEqualTypeOf<Order>()));
middy()
  .use(workerMiddleware(paid))
  .handler((event) => event.consumeBatch(([first]) => handleOrder(first)));
middy()
  .use(workerMiddleware())
  .handler((event) => event.consume(handleAny));

// Tests
const fake = await createFakeConnection();
expectTypeOf(fake).toExtend<Client>();
await fake.deliver(orders, { body: order });
createQueueEvent(orders, [{ body: order }]);
// @ts-expect-error A test message has the schema's input.
await fake.deliver(orders, [{ body: output }]);
// @ts-expect-error A test message has the schema's input.
createTopicEvent(paid, { body: output });

// The CDK
declare const broker: BrokerStack | Broker;
declare const role: Parameters<IBroker["grantSend"]>[0];
broker.queue(orders);
broker.grantSend(role, orders, paid, "other");
// @ts-expect-error A topic is not a queue.
broker.queue(paid);
