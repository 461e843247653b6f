import { DeleteQueueCommand } from "@aws-sdk/client-sqs";
import { describe, expect, test, vi } from "vitest";
import { type Client, connect, type SendOptions } from "../../client/index.ts";
import { eventually } from "../support/eventually.ts";
import { twoRegions, useEmulatedNetwork } from "./test-network.ts";

// Keep the SDK from finding the developer's own credentials.
vi.stubEnv("AWS_ACCESS_KEY_ID", undefined);
vi.stubEnv("AWS_PROFILE", undefined);
vi.stubEnv("AWS_SHARED_CREDENTIALS_FILE", "/nowhere");
vi.stubEnv("AWS_CONFIG_FILE", "/nowhere");
vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");

const { clients, env, connectTo } = useEmulatedNetwork(
  twoRegions({ autoCreateDestinations: ["queue://orders.>", "topic://prices.>"] }),
  ["throttling"],
);

describe("connect explains", () => {
  test.for([
    {
      rule: "that no region is set",
      change: { AWS_REGION: "", AWS_DEFAULT_REGION: "" },
      says: "no AWS region: set AWS_REGION",
    },
    {
      rule: "that there are no credentials",
      change: { AWS_ACCESS_KEY_ID: undefined },
      says: "no AWS credentials: set AWS_ACCESS_KEY_ID",
    },
    {
      rule: "that nothing answers at an endpoint",
      change: { AWS_ENDPOINT_URL_DYNAMODB: "http://127.0.0.1:9" },
      says: "nothing answers at http://127.0.0.1:9",
    },
    {
      rule: "that an endpoint is not a URL",
      change: { AWS_ENDPOINT_URL_SQS: "localhost" },
      says: '"localhost" is not a URL',
    },
  ])("$rule", async ({ change, says }) => {
    await expect(
      connect({ network: "test", broker: "us", env: { ...env("us"), ...change } }),
    ).rejects.toThrow(says);
  });

  test.for([
    { rule: "another broker", network: "test", broker: "ap" },
    { rule: "another network", network: "other", broker: "us" },
  ])("that there is no such broker: $rule", async ({ network, broker }) => {
    await expect(connect({ network, broker, env: env("us") })).rejects.toThrow(
      `no broker ${broker} of network ${network} in us-east-1: check the three names, or deploy its stack`,
    );
  });
});

function sendWithProperties(properties: SendOptions["properties"] & object) {
  return (us: Client) => us.send("orders.new", "", { properties });
}

describe("a connection refuses", () => {
  test.for<{ rule: string; call: (us: Client) => Promise<unknown>; says: string }>([
    {
      rule: "to send to a topic",
      call: (us) => us.send("topic://prices", ""),
      says: "topic://prices is not a queue",
    },
    {
      rule: "to publish to a queue",
      call: (us) => us.publish("queue://orders", ""),
      says: "queue://orders is not a topic",
    },
    { rule: "no name at all", call: (us) => us.send("queue://", ""), says: "names no destination" },
    {
      rule: "an empty composite",
      call: (us) => us.send("queue://,", ""),
      says: "names no destination",
    },
    {
      rule: "to send to a pattern",
      call: (us) => us.send("queue://orders.>", ""),
      says: "queue://orders.> is a pattern",
    },
    {
      rule: "to publish to a pattern",
      call: (us) => us.publish("prices.a,prices.*", ""),
      says: "is a pattern",
    },
    {
      rule: "a priority out of range",
      call: (us) => us.send("orders.new", "", { priority: 10 }),
      says: "between 0 and 9",
    },
    {
      rule: "a fractional timeToLive",
      call: (us) => us.send("orders.new", "", { timeToLive: 0.5 }),
      says: "timeToLive 0.5",
    },
    {
      rule: "a negative timeToLive",
      call: (us) => us.send("orders.new", "", { timeToLive: -1 }),
      says: "timeToLive -1",
    },
    {
      rule: "a byte property out of range",
      call: sendWithProperties({ p: { type: "byte", value: 128 } }),
      says: "property p: 128 is not a valid byte",
    },
    {
      rule: "a fractional int property",
      call: sendWithProperties({ p: { type: "int", value: 0.5 } }),
      says: "property p: 0.5 is not a valid int",
    },
    {
      rule: "a bigint outside the range of a long",
      call: sendWithProperties({ p: 2n ** 63n }),
      says: "a signed 64-bit integer",
    },
    {
      rule: "a prefetchSize of 0",
      call: (us) => us.consume("orders.new", () => {}, { prefetchSize: 0 }),
      says: "prefetchSize 0",
    },
    {
      rule: "an invalid selector",
      call: (us) => us.consume("orders.new", () => {}, { selector: "amount >" }),
      says: 'selector "amount >": must be a selector: at column 9 a value is expected, not the end',
    },
    {
      rule: "a fractional consumer priority",
      call: (us) => us.consume("orders.new", () => {}, { priority: 0.5 }),
      says: "priority 0.5",
    },
    {
      rule: "a message over the queue size limit",
      call: (us) => us.send("orders.new", "x".repeat(1_016 * 1_024)),
      says: "queue is 1040384",
    },
    {
      rule: "a message over the topic size limit",
      call: (us) => us.publish("prices.x", "x".repeat(240 * 1_024)),
      says: "topic is 245760",
    },
    {
      rule: "a message that is too large for the topic in a composite",
      call: (us) => us.send("orders.new,topic://prices.x", "x".repeat(240 * 1_024)),
      says: "a topic is 245760",
    },
    {
      rule: "to send to a composite of FIFO and standard queues",
      call: (us) => us.send("orders.new,orders.fifo", "x"),
      says: "mixes FIFO and standard destinations",
    },
    {
      rule: "to publish to a composite of FIFO and standard topics",
      call: (us) => us.publish("prices.fifo,prices.x", "x"),
      says: "mixes FIFO and standard destinations",
    },
    {
      rule: "a FIFO queue that isn't declared",
      call: (us) => us.send("orders.fifo", "x"),
      says: "no queue://orders.fifo: FIFO destinations are not created on first use",
    },
    {
      rule: "a FIFO topic that isn't declared",
      call: (us) => us.publish("prices.fifo", "x"),
      says: "no topic://prices.fifo: FIFO destinations are not created on first use",
    },
    {
      rule: "a topic that autoCreateDestinations does not allow",
      call: (us) => us.publish("secret", "x"),
      says: 'declare it in "topics"',
    },
  ])("$rule", async ({ call, says }) => {
    await expect(call(await connectTo("us"))).rejects.toThrow(says);
  });

  test.for<{ rule: string; call: (us: Client) => Promise<unknown> }>([
    { rule: "to send", call: (us) => us.send("orders.new", "") },
    { rule: "to publish", call: (us) => us.publish("prices.x", "") },
    { rule: "to consume", call: (us) => us.consume("orders.new", () => {}) },
    { rule: "to subscribe", call: (us) => us.subscribe("prices.x", () => {}) },
    { rule: "to be ready", call: (us) => us.ready() },
  ])("$rule once it is closed", async ({ call }) => {
    const us = await connectTo("us");
    await us.close();
    await us.close();
    await expect(call(us)).rejects.toThrow("this connection is closed: connect again");
  });
});

test("discards a consumer that cannot be announced", async () => {
  const unreachable = { ...env("us"), AWS_ENDPOINT_URL_SQS: "http://127.0.0.1:9" };
  const us = await connect({
    network: "test",
    broker: "us",
    env: unreachable,
    onProblem: () => {},
  });
  await expect(us.consume("orders.new", () => {})).rejects.toThrow(
    "nothing answers at http://127.0.0.1:9",
  );
  await us.close();
});

describe("ready names what it waits for", () => {
  test("an undeclared destination, with the remedy", async () => {
    const us = await connectTo("us");
    await us.consume("queue://secret", () => {});
    const readReadyError = () =>
      us.ready({ timeout: 1_000 }).catch(({ message }: Error) => message);
    await eventually(readReadyError).toMatch(
      /not ready after 1 s.*\n {2}queue:\/\/secret the destination: declare it/,
    );
    await us.close();
  });

  test("an unreachable peer", async () => {
    await clients("us").sqs.send(
      new DeleteQueueCommand({ QueueUrl: "http://sqs/000000000000/spanmq-test-us-sys-control" }),
    );
    const eu = await connectTo("eu");
    await eu.consume("queue://orders.new", () => {});
    const readReadyError = () => eu.ready({ timeout: 500 }).catch(({ message }: Error) => message);
    await eventually(readReadyError).toContain(
      "waiting for:\n  queue://orders.new broker us to put the demand into effect (link us:us-eu)",
    );
  });
});
