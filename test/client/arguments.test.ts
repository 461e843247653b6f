import { describe, expect, test } from "vitest";
import { withDefinitions } from "../../client/connection/definitions.ts";
import {
  connect,
  createHandler,
  dynamoStore,
  once,
  onceInLambda,
  workerMiddleware,
} from "../../client/index.ts";
import { toProducerMessage } from "../../client/message/outgoing.ts";
import { createFakeConnection } from "../../local/fake/connection.ts";
import { createRegions, settle } from "./failover/fake-regions.ts";
import { useFakeClock } from "./fake-broker.ts";

useFakeClock();

const none = null as never;

describe.for(["single", "failover"])("a %s connection", (kind) => {
  async function open() {
    const regions = createRegions();
    const broker = regions.a;
    if (kind === "single")
      return { broker, connection: broker.connection, problems: broker.problems };
    const connection = withDefinitions(await regions.connect());
    return { broker, connection, problems: regions.problems };
  }

  test("sends and replies with JSON as it was at the call, and refuses other values", async () => {
    const { broker, connection } = await open();
    const order = { id: 1 };
    const sends = [connection.send("q", order), connection.reply({ id: "r", replyTo: "q" }, order)];
    order.id = 2;
    await settle(Promise.all(sends));
    expect(broker.sentBodies).toEqual(['{"id":1}', '{"id":1}']);
    for (const method of ["send", "publish", "request"] as const)
      await expect(connection[method]("q", new Map())).rejects.toThrow("cannot be sent as JSON");
  });

  test.for(["qeue://x", "queue:/x", "arn:aws:sqs:us-east-1:123456789012:x", "a, topic:b"])(
    "sends to %s and warns once",
    async (name) => {
      const { broker, connection, problems } = await open();
      for (const body of "ab")
        expect(await settle(connection.send(name, body))).toBe(broker.idOf(body));
      expect(problems).toMatchObject([{ code: "SUSPICIOUS_DESTINATION" }]);
    },
  );

  test.for([
    ["consume", "ActiveMQ.Advisory.>", ["call subscribe()"]],
    ["consume", "queue://ActiveMQ.Advisory.Queue", []],
    ["subscribe", "ActiveMQ.Advisory.Consumer.orders.new", ["Consumer.Queue.orders.new"]],
    ["subscribe", "topic://ActiveMQ.Advisory.Expired.*", ["Expired.Queue.*"]],
    ["subscribe", "ActiveMQ.Advisory.Expired.*.orders", []],
    ["subscribe", "ActiveMQ.Advisory.MessageDLQd.>", []],
  ] as const)("%s of %s warns %j", async ([method, name, hints]) => {
    const { connection, problems } = await open();
    await settle(connection[method](name, () => {}));
    expect(problems).toMatchObject(
      hints.map((hint) => ({ message: expect.stringContaining(hint) })),
    );
  });

  test("warns about a consumer's destination", async () => {
    const { connection, problems } = await open();
    await settle(connection.consume("qeue://x", () => {}));
    expect(problems).toMatchObject([{ code: "SUSPICIOUS_DESTINATION" }]);
  });

  test.for(["Queue://x", "tenant:7", "a,topic://b", "queue://qeue://x"])(
    "does not warn about %s",
    async (name) => {
      const { connection, problems } = await open();
      await settle(connection.send(name, "m"));
      expect(problems).toEqual([]);
    },
  );

  test("treats null options as omitted", async () => {
    const { broker, connection } = await open();
    await settle(connection.ready(none));
    expect(await settle(connection.send("x", "m", none))).toBe(broker.idOf("m"));
    expect(await settle(connection.publish("x", "p", none))).toBe(broker.idOf("p"));
    await settle(connection.consume("x", () => {}, none));
    await settle(connection.subscribe("x", () => {}, none));
  });

  test("explains a destination that is not a string", async () => {
    const { connection } = await open();
    await expect(settle(connection.send(none, "m"))).rejects.toMatchObject({
      code: "INVALID_DESTINATION",
    });
  });
});

test.for(
  Object.entries({
    connect: async () => connect(none),
    once: async () => once(() => {}, none),
    onceInLambda: async () => onceInLambda(() => {}, none),
    dynamoStore: async () => dynamoStore(none),
  }),
)("%s explains that it needs options", async ([, call]) => {
  await expect(call()).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
});

test("connect refuses both broker and brokers, of which it could obey only one", async () => {
  const options = { network: "test", broker: "a", brokers: [{ broker: "b" }] };
  await expect(connect(options)).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
    message: expect.stringContaining("not both"),
  });
});

test("reads properties from a Map", () => {
  expect(buildMessage({ properties: new Map([["n", 1]]) }).properties).toEqual({
    n: { type: "int", value: 1 },
  });
});

test.for(["properties", "priority", "timeToLive"])("treats a null %s as omitted", (name) => {
  expect(buildMessage({ [name]: null })).toEqual(buildMessage({}));
});

test.for(["priority", "timeToLive"])("quotes a string passed as %s", (name) => {
  expect(() => buildMessage({ [name]: "2" })).toThrow(`${name} '2' must be`);
});

function buildMessage(options: object) {
  return toProducerMessage({ kind: "queue", name: "x" }, "m", options, 0);
}

test.for<[string, (options: never) => unknown]>([
  ["connect", (typo) => connect({ network: "a", broker: "a", ...(typo as object) })],
  ["createHandler", (typo) => createHandler(() => {}, typo)],
  ["workerMiddleware", (typo) => workerMiddleware(typo)],
  ["once", (typo) => once(() => {}, typo)],
  ["onceInLambda", (typo) => onceInLambda(() => {}, typo)],
  ["dynamoStore", dynamoStore],
  ["createFakeConnection", createFakeConnection],
])("%s refuses an unknown option", async ([name, call]) => {
  const env = { AWS_ENDPOINT_URL: "http://127.0.0.1:1" };
  await expect(async () => call({ typo: 1, env } as never)).rejects.toThrow(
    `unknown ${name} option "typo"`,
  );
});
