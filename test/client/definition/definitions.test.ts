import { describe, expect, test } from "vitest";
import { z } from "zod";
import { toTransportRecord } from "../../../aws/transport/codec.ts";
import { withDefinitions } from "../../../client/connection/definitions.ts";
import {
  type Client,
  defineQueue,
  defineTopic,
  type StandardSchema,
  transact,
  transactional,
} from "../../../client/index.ts";
import { createFakeConnection } from "../../../local/index.ts";
import { readHeader } from "../../support/header.ts";
import { createRegions, settle } from "../failover/fake-regions.ts";
import { advance, FakeBroker, useFakeClock } from "../fake-broker.ts";

const Order = z.object({ id: z.string(), total: z.string().transform(Number) });
const orders = defineQueue("orders.new", Order);
const paid = defineTopic("topic://orders.paid", Order);
const order = { id: "o-1", total: "12" };
const wrong = { id: 1 } as never;
const write = { Put: { TableName: "orders", Item: { id: { S: "o-1" } } } };

/** Takes as many milliseconds as the body says, and refuses a negative one. */
const slowSchema: StandardSchema<number> = {
  "~standard": {
    async validate(value) {
      await new Promise((resolve) => setTimeout(resolve, Math.abs(Number(value))));
      return Number(value) < 0 ? { issues: [{ message: "negative" }] } : { value: Number(value) };
    },
  },
};

test.for([
  ["a topic's name", () => defineQueue("topic://a", Order), "is not a queue"],
  ["an empty name", () => defineTopic("", Order), "names no destination"],
  ["options", () => defineQueue("a?consumer.exclusive=true", Order), "cannot be defined"],
  ["a temporary queue", () => defineQueue("temp-queue://ID:eu:9f2c:1", Order), "cannot be defined"],
  ["no schema", () => defineQueue("a", undefined as never), "needs a schema"],
  ["another object", () => defineQueue("a", {} as never), "must be a Standard Schema"],
] as const)("a definition refuses %s", ([, define, message]) => {
  expect(define).toThrow(message);
});

describe("a send", () => {
  test("sends the input, and not the schema's output", async () => {
    const client = await createFakeConnection();
    await client.send(orders, { ...order, note: "dropped" } as typeof order, { type: "order" });
    await client.publish(paid, order);
    expect(client.sent).toMatchObject([
      { destination: "queue://orders.new", text: '{"id":"o-1","total":"12"}' },
      { destination: "topic://orders.paid", text: '{"id":"o-1","total":"12"}' },
    ]);
    expect(client.sent[0]?.options).toEqual({ type: "order" });
    expect(client.problems).toEqual([]);
  });

  test("validates the JSON form, which is what the consumer sees", async () => {
    const client = await createFakeConnection();
    const at = new Date(0);
    await expect(client.send(defineQueue("a", z.date()), at)).rejects.toThrow("expected date");
    await client.send(defineQueue("a", z.coerce.date()), at);
    await client.send(defineQueue("a", z.string()), "text");
    expect(client.sent.map((message) => message.json())).toEqual([at.toJSON(), "text"]);
  });

  test.for<[string, (client: Client) => Promise<unknown>, string, RegExp]>([
    [
      "a wrong body",
      (client) => client.send(orders, wrong),
      "INVALID_ARGUMENT",
      /orders.new.*id: /,
    ],
    ["a wrong publish", (client) => client.publish(paid, wrong), "INVALID_ARGUMENT", /id: /],
    ["a wrong request", (client) => client.request(orders, wrong), "INVALID_ARGUMENT", /id: /],
    [
      "bytes",
      (client) => client.send(orders, new Uint8Array() as never),
      "INVALID_ARGUMENT",
      /JSON/,
    ],
    [
      "a topic",
      (client) => client.send(paid as never, order),
      "INVALID_DESTINATION",
      /not a queue/,
    ],
    [
      "a queue",
      (client) => client.publish(orders as never, order),
      "INVALID_DESTINATION",
      /not a topic/,
    ],
  ])("refuses %s, and sends nothing", async ([, send, code, message]) => {
    const client = await createFakeConnection({ onRequest: () => "reply" });
    await expect(send(client)).rejects.toMatchObject({
      code,
      message: expect.stringMatching(message),
    });
    expect(client.sent).toEqual([]);
  });

  test("request, browse and cancelScheduled take a definition", async () => {
    const client = await createFakeConnection({ onRequest: ({ destination }) => destination });
    expect((await client.request(paid, order)).text).toBe("topic://orders.paid");
    expect(await client.browse(orders)).toEqual([]);
    const id = await client.send(orders, order, { delayMs: 1_000 });
    await client.cancelScheduled(orders, id);
    expect(client.cancelled).toEqual([{ destination: "queue://orders.new", id }]);
  });
});

describe.for([
  {
    name: "a plain connection",
    async open() {
      const broker = new FakeBroker();
      return { broker, client: withDefinitions({ ...broker.connection, broker: "a" }) };
    },
  },
  {
    name: "a failover connection",
    async open() {
      const { a, connect } = createRegions();
      return { broker: a, client: withDefinitions(await connect()) };
    },
  },
])("with an asynchronous schema, $name", ({ open }) => {
  useFakeClock();
  const fifo = defineQueue("a.fifo", slowSchema);

  test("keeps the order of a FIFO group, including sends by name", async () => {
    const { broker, client } = await open();
    const sends = [
      client.send(fifo, 300),
      client.send(fifo, -200),
      client.send(fifo, 100),
      client.send("a.fifo", "named"),
      client.send(fifo, 0),
    ];
    const results = await settle(Promise.allSettled(sends));
    expect(broker.sentBodies).toEqual(["300", "100", "named", "0"]);
    expect(results[1]).toMatchObject({ reason: { code: "INVALID_ARGUMENT" } });
  });

  test("keeps the order of a FIFO group's requests", async () => {
    const { broker, client } = await open();
    const options = { replyTo: "queue://replies", timeout: 1_000 };
    const requests = [
      client.request(fifo, 300, options),
      client.request(fifo, 100, options),
      client.request("a.fifo", { named: true }, options),
    ];
    await settle(Promise.allSettled(requests));
    expect(broker.sentBodies).toEqual(["300", "100", '{"named":true}']);
  });

  test("does not delay another group or a standard queue", async () => {
    const { broker, client } = await open();
    void client.send(fifo, 60_000, { groupId: "slow" });
    await settle(client.send(fifo, 1, { groupId: "other" }));
    await settle(client.send(defineQueue("q", slowSchema), 2));
    expect(broker.sentBodies).toEqual(["1", "2"]);
  });

  test("sends the bytes and properties that a waiting message had at the call", async () => {
    const { broker, client } = await open();
    const bytes = Buffer.from("first");
    const options = { properties: { tag: "first" } };
    const sends = [client.send(fifo, 100, options), client.send("a.fifo", bytes, options)];
    bytes.write("later");
    options.properties.tag = "later";
    await settle(Promise.all(sends));
    expect(broker.sentBodies).toEqual(["100", btoa("first")]);
    for (const entry of broker.sent) {
      const header = readHeader(toTransportRecord(entry as never).attributes);
      expect(JSON.stringify(header)).toContain("first");
    }
  });

  test("closes only after a send that is still being validated", async () => {
    const { broker, client } = await open();
    void client.send(fifo, 500);
    await settle(client.close());
    expect(broker.sentBodies).toEqual(["500"]);
  });

  test("ends the wait for a validation when the send's signal aborts", async () => {
    const { client } = await open();
    const controller = new AbortController();
    const result = client.send(fifo, 60_000, { signal: controller.signal }).catch((error) => error);
    await advance(10);
    controller.abort();
    expect(await result).toMatchObject({ code: "ABORTED" });
  });
});

describe("a failover connection", () => {
  useFakeClock();

  test("names its current broker, and validates once for all attempts", async () => {
    const { a, b, connect } = createRegions();
    const client = withDefinitions(await connect());
    let validations = 0;
    const counted = defineQueue(
      "q",
      z.number().refine(() => (validations += 1)),
    );
    a.isDown = true;
    await settle(client.send(counted, 1));
    expect([client.broker, b.sentBodies, validations]).toEqual(["b", ["1"], 1]);
  });
});

describe("a consumer", () => {
  type Start = (client: Client, handle: (message: { data: unknown }) => void) => Promise<unknown>;

  test.for<[string, typeof orders | typeof paid, Start]>([
    ["consume", orders, (client, handle) => client.consume(orders, handle)],
    [
      "consumeBatch",
      orders,
      (client, handle) => client.consumeBatch(orders, ([first]) => handle(first)),
    ],
    ["subscribe", paid, (client, handle) => client.subscribe(paid, handle)],
    ["subscribeDurable", paid, (client, handle) => client.subscribeDurable(paid, "s", handle)],
  ])("%s passes the output as data, and dead-letters a wrong body", async ([, target, start]) => {
    await using client = await createFakeConnection({ clientID: "app" });
    const received: unknown[] = [];
    await start(client, ({ data }) => void received.push(data));
    const results = await client.deliver(target, [{ body: wrong }, { body: order }]);
    expect(results).toMatchObject([{ outcome: "dead-lettered" }, { outcome: "acknowledged" }]);
    expect(received).toEqual([{ id: "o-1", total: 12 }]);
  });

  test("receives a string body as data", async () => {
    await using client = await createFakeConnection();
    const names = defineQueue("names", z.string());
    await client.consume(names, ({ data }) => client.send("copies", data));
    await client.deliver(names, { body: "Ada" });
    expect(client.sent).toMatchObject([{ text: "Ada" }]);
  });

  test("keeps its options, and refuses a second schema", async () => {
    await using client = await createFakeConnection();
    await client.consume(orders, () => {}, { selector: "urgent" });
    expect(await client.deliver(orders, { body: order })).toEqual({ outcome: "skipped" });
    const options = { schema: Order } as never;
    await expect(client.consume(orders, () => {}, options)).rejects.toThrow("has a schema");
  });

  test("retries its message if the handler sends a wrong body", async () => {
    await using client = await createFakeConnection();
    await client.consume(orders, () => client.publish(paid, wrong));
    expect(await client.deliver(orders, { body: order })).toMatchObject({ outcome: "retried" });
  });
});

describe("a transaction", () => {
  test("sends the input that a handler passed at the time of the call", async () => {
    await using connection = await createFakeConnection();
    await connection.consume(
      orders,
      transactional(
        ({ data }, tx) => {
          const body = { id: data.id, total: data.total.toFixed(2) };
          tx.publish(paid, body);
          body.id = "changed";
        },
        { table: "once", connection },
      ),
    );
    await connection.deliver(orders, { body: order });
    expect(connection.sent).toMatchObject([{ text: '{"id":"o-1","total":"12.00"}' }]);
  });

  test.for([false, true])(
    "commits nothing if a slow schema refuses an output (in a refusal: %s)",
    async (isRefusal) => {
      await using connection = await createFakeConnection({ failsCondition: () => true });
      const result = transact(
        (tx) => {
          const fill = (builder: typeof tx) => {
            builder.write(write);
            builder.send(orders, order);
            builder.send(defineQueue("q", slowSchema), -5);
          };
          if (!isRefusal) return fill(tx);
          tx.write({ Put: { ...write.Put, ConditionExpression: "attribute_exists(id)" } });
          tx.onConditionFailed(fill);
        },
        { table: "once", connection },
      );
      await expect(result).rejects.toMatchObject({
        code: "INVALID_ARGUMENT",
        message: expect.stringContaining("negative"),
      });
      expect([connection.writes, connection.sent]).toEqual([[], []]);
    },
  );
});
