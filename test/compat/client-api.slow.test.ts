// A program written against the release. `tsc` checks its types, and the tests run it.
import type { SQSRecord } from "aws-lambda";
import { afterAll, assert, beforeAll, expect, expectTypeOf, test, vi } from "vitest";
import {
  type BrokerOptions,
  type BrowseOptions,
  type Client,
  type ConnectOptions,
  type ConsumeOptions,
  connect,
  type DynamoStoreOptions,
  dynamoStore,
  type Handler,
  type Identified,
  type MessageConsumer,
  memoryStore,
  type Once,
  type OnceInLambdaOptions,
  type OnceOptions,
  type OnceStore,
  once,
  onceInLambda,
  type PropertyInput,
  type ReadyOptions,
  SpanMqError,
  type SpanMqMessage,
  type SubscribeOptions,
} from "../../client/index.ts";
import { type LocalNetwork, type NetworkOptions, startNetwork } from "../../local/network.ts";
import { type Runtime, type RuntimeOptions, startRuntime } from "../../local/runtime.ts";
import { account, physicalName, resourceArn, toLambdaRecord } from "./support/queues.ts";
import { everyHeader } from "./support/write-scenario.ts";

vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

const region = "us-east-1";
const patience = { timeout: 120_000, interval: 200 };
const progress: string[] = [];
let network: LocalNetwork;
let broker: BrokerOptions;
let connection: Client;

beforeAll(async () => {
  const us = { region, subscriptionGrace: 0, queues: ["orders", "held"], topics: ["prices"] };
  const options: NetworkOptions = {
    progress: (line) => progress.push(line),
    timeoutSeconds: 30,
    port: 0,
    tick: true,
  };
  network = await startNetwork({ network: "compat", brokers: { us } }, options);
  broker = { network: "compat", broker: "us", region, env: network.environmentFor(region) };
  const connectOptions: ConnectOptions = {
    ...broker,
    clientID: "app",
    onProblem: (_problem: Error) => {},
  };
  connection = await connect(connectOptions);
});

afterAll(async () => {
  await connection?.close();
  await network?.stop();
});

test("the embedded network exposes its brokers, endpoints and clients", async () => {
  expectTypeOf(startNetwork).toBeCallableWith("network.jsonc");
  expect(progress).not.toEqual([]);
  expect(network.brokers).toMatchObject([{ id: "us", region, account }]);
  for (const service of ["sqs", "sns", "dynamodb", "ssm", "lambda"] as const) {
    expect(broker.env?.[`AWS_ENDPOINT_URL_${service.toUpperCase()}`]).toBe(
      network.endpoints[service],
    );
    expect(await network.clientsFor(region)[service].config.region()).toBe(region);
  }
  await network.tickNow("us");
  expect(network.failures().map((failure) => [failure.function, failure.error])).toEqual([]);
});

test("startRuntime calls its hooks", async () => {
  const stack = { name: "empty", region, template: { Resources: {} } };
  const options: RuntimeOptions = {
    before: vi.fn(async (endpoints) => endpoints),
    onStack: vi.fn(),
  };
  const runtime: Runtime = await startRuntime([stack], options);
  await runtime.tickNow("empty").finally(() => runtime.stop());
  expect(options.before).toHaveBeenCalledWith(runtime.endpoints);
  expect(options.onStack).toHaveBeenCalledWith(stack);
});

test("a consumer receives every field of a message", async () => {
  const handler = vi.fn<Handler>();
  const options: ConsumeOptions = { priority: 1, prefetchSize: 2, selector: "kind = 'fx'" };
  const consumer: MessageConsumer = await connection.consume("queue://orders", handler, options);
  await connection.ready({ timeout: patience.timeout } satisfies ReadyOptions);
  const id = await connection.send("queue://orders", "hello", everyHeader);
  await vi.waitFor(() => expect(handler).toHaveBeenCalled(), patience);
  await consumer.close();
  const message = handler.mock.calls[0]?.[0];
  assert(message);
  const expected: SpanMqMessage = {
    id,
    destination: "queue://orders",
    text: "hello",
    bytes: new TextEncoder().encode("hello"),
    properties: { kind: "fx", size: 3, flag: true, nothing: null, long: 9_007_199_254_740_993n },
    brokerPath: [],
    deliveryCount: expect.any(Number),
    redelivered: message.deliveryCount > 1,
    timestamp: expect.any(Number),
    expiration: expect.any(Number),
    priority: 7,
    deliveryMode: "NON_PERSISTENT",
    correlationId: 'say "hello"',
    replyTo: "queue://replies",
    type: "order",
    groupId: "group",
    groupSequence: 3,
    userId: "ann",
  };
  expect(message).toMatchObject(expected);
  expect(message.expiration).toBeGreaterThan(message.timestamp);
  expect(message.burial).toBeUndefined();
  expect(connection.id).toEqual(expect.any(String));
});

test("browse applies its selector and its limit option", async () => {
  const size: PropertyInput = { type: "int", value: 2 };
  await connection.send("held", "small");
  await connection.send("held", "large", { properties: { size } });
  const options: BrowseOptions = { selector: "size = 2", most: 10 };
  await expect
    .poll(() => connection.browse("held", options), patience)
    .toMatchObject([{ text: "large" }]);
  await expect(connection.browse("held", { most: 0 })).rejects.toThrow(SpanMqError);
});

test("a durable subscriber receives a publish that a noLocal subscriber skips", async () => {
  const [skipping, receiving] = [vi.fn<Handler>(), vi.fn<Handler>()];
  const subscriber = await connection.subscribe("prices", skipping, { noLocal: true });
  const options: SubscribeOptions = { priority: 1, selector: "kind = 'fx'" };
  const durable = await connection.subscribeDurable("prices", "fx", receiving, options);
  await connection.ready();
  await connection.publish("topic://prices", Uint8Array.of(1), everyHeader);
  await vi.waitFor(() => expect(receiving).toHaveBeenCalledOnce(), patience);
  await expect.poll(() => subscriber.passedOver(), patience).toBe(1);
  expect(skipping).not.toHaveBeenCalled();
  await durable.close();
  await vi.waitFor(() => connection.unsubscribe("fx"), patience);
});

test("SpanMqError keeps its name and constructor", () => {
  const { name, message, cause } = new SpanMqError("text", { cause: 1 });
  expect({ name, message, cause }).toEqual({ name: "SpanMqError", message: "text", cause: 1 });
});

test("once reports a run, a run in progress and a duplicate", async () => {
  const options: OnceOptions = {
    store: memoryStore(),
    handlerTimeout: 1_000,
    scope: "billing",
    now: () => 1,
  };
  const message: Identified = { id: "1", burial: "copy", destination: "topic://prices" };
  const second = once(() => "unused", options);
  const first = once(() => second(message), options);
  const ran: Once<Once<string>> = { ran: true, settled: true, value: { later: 6_000 } };
  expect(await first(message)).toMatchObject(ran);
  expect(await second(message)).toMatchObject({ skipped: "duplicate" } satisfies Once<string>);
});

test("onceInLambda reports a failure, and uses a store that the application wrote", async () => {
  const store: OnceStore = {
    claim: async (claims) =>
      claims.map(({ key }) =>
        key.endsWith("|unreachable") ? { answer: "unknown", why: "test" } : { answer: "granted" },
      ),
    takeOver: async () => "lost",
    progress: async () => {},
    settle: async (claims) => claims.map(() => "unsettled"),
    release: async (claims) => claims.map(() => "unreleased"),
  };
  const options: OnceInLambdaOptions = {
    store,
    handlerTimeout: 1_000,
    signedBy: broker,
    onProblem: vi.fn(),
  };
  const Records = ["handled", "unreachable"].map((MessageId) => {
    const message = { MessageId, Body: "text", Attributes: { SentTimestamp: "1" } };
    return toLambdaRecord(message, resourceArn("sqs", "us", "q-orders")) as SQSRecord;
  });
  const handler = vi.fn<(record: SQSRecord) => void>();
  const { batchItemFailures } = await onceInLambda(handler, options)({ Records });
  expect(batchItemFailures).toEqual([{ itemIdentifier: "unreachable" }]);
  expect(handler).toHaveBeenCalledOnce();
  expect(options.onProblem).toHaveBeenCalledOnce();
});

test.each(["memory", "DynamoDB"])("the %s store keeps its methods and results", async (kind) => {
  const options: DynamoStoreOptions = {
    table: physicalName("us", "sys-audit"),
    region,
    env: network.environmentFor(region),
  };
  const store = kind === "memory" ? memoryStore() : dynamoStore(options);
  const first = { key: "key", owner: "owner", attempt: "first", plan: null };
  const second = { ...first, attempt: "second" };
  const record = {
    owner: "owner",
    attempt: "first",
    claimedAt: 1,
    plan: null,
    state: "claimed",
  } as const;
  expect(await store.claim([first], 1)).toMatchObject([{ answer: "granted" }]);
  expect(await store.claim([second], 2)).toMatchObject([{ answer: "found", record }]);
  await store.progress([{ key: "key", attempt: "first", left: null }]);
  expect(await store.claim([second], 2)).toMatchObject([{ record: { state: "open" } }]);
  expect(await store.takeOver(second, { ...record, state: "open" }, 3)).toBe("granted");
  expect(await store.release([second])).toEqual(["released"]);
  expect(await store.claim([first], 4)).toMatchObject([{ answer: "granted" }]);
  expect(await store.settle([{ key: "key" }], 5)).toEqual(["settled"]);
  expect(await store.claim([second], 6)).toMatchObject([{ record: { state: "done" } }]);
});
