import { describe, expect, test } from "vitest";
import { createAddressResolver } from "../../aws/addresses.ts";
import { withTopicFeeds } from "../../core/config/deployment/topic-feeds.ts";
import { readDepthLagMs, readEnvironment } from "../../functions/environment/broker.ts";
import { createSourceResolver } from "../../functions/wiring/dispatch.ts";
import { createLazy } from "../../functions/wiring/lazy.ts";
import { aBrokerConfig } from "../support/broker-config.ts";
import { sha256 } from "../support/hash.ts";
import { networkOf, pair } from "../support/simulator/topologies.ts";

const env = {
  AWS_REGION: "us-east-1",
  SPANMQ_NETWORK: "net",
  SPANMQ_BROKER: "us",
  SPANMQ_PLACES: '[{"id":"us","region":"us-east-1","account":"000000000000"}]',
  SPANMQ_TIMEOUT_SECONDS: "60",
};

describe("function environment", () => {
  test("parses all variables", () => {
    const deployed = readEnvironment(env);
    expect(deployed).toMatchObject({ network: "net", broker: "us", timeoutSeconds: 60 });
    expect(deployed.own.stateTable).toBe("spanmq-net-us-sys-brain");
  });

  test.for([
    { rule: "no region", change: { AWS_REGION: "" }, says: /AWS_REGION/ },
    {
      rule: "no broker",
      change: { SPANMQ_BROKER: undefined },
      says: /deploy the stack again[\s\S]*SPANMQ_BROKER/,
    },
    {
      rule: "a broker without a location",
      change: { SPANMQ_BROKER: "eu" },
      says: /SPANMQ_PLACES has no broker eu/,
    },
    {
      rule: "locations that are not JSON",
      change: { SPANMQ_PLACES: "us" },
      says: /deploy the stack again[\s\S]*not valid JSON[\s\S]*SPANMQ_PLACES/,
    },
    {
      rule: "a location without a region",
      change: { SPANMQ_PLACES: '[{"id":"us"}]' },
      says: /deploy the stack again[\s\S]*SPANMQ_PLACES\[0\]\.region/,
    },
    {
      rule: "a timeout that is not a number",
      change: { SPANMQ_TIMEOUT_SECONDS: "soon" },
      says: /SPANMQ_TIMEOUT_SECONDS/,
    },
  ])("names the variable in the error for $rule", ({ change, says }) => {
    expect(() => readEnvironment({ ...env, ...change })).toThrow(says);
  });

  test.for([
    { rule: "a minute", seconds: "60", ms: 60_000 },
    { rule: "zero on an emulator", seconds: "0", ms: 0 },
  ])("parses the depth lag: $rule", ({ seconds, ms }) => {
    expect(readDepthLagMs({ SPANMQ_DEPTH_LAG_SECONDS: seconds })).toBe(ms);
  });

  test.for([{ SPANMQ_DEPTH_LAG_SECONDS: "-1" }, { SPANMQ_DEPTH_LAG_SECONDS: "soon" }, {}])(
    "names the variable for an invalid depth lag: %o",
    (given) => {
      expect(() => readDepthLagMs(given)).toThrow(
        /deploy the stack again[\s\S]*SPANMQ_DEPTH_LAG_SECONDS/,
      );
    },
  );

  test.for(["dispatch", "control", "deployment", "transfer"])(
    "%s fails without a region and names the variable to set",
    async (name) => {
      const { create } = await import(`../../functions/${name}.entry.ts`);
      await expect(create({})).rejects.toThrow("set AWS_REGION");
    },
  );
});

describe("createSourceResolver", () => {
  const config = aBrokerConfig(networkOf(pair), "a");
  const where = createAddressResolver(config, sha256);
  const resolveSource = createSourceResolver(
    {
      broker: async () => ({ config, version: 1, keys: [], peerKeys: {} }),
      read: async () => new Map(),
    },
    async () => where,
  );
  const toUs = config.connectors.find(({ to }) => to === "a");
  const toThem = config.connectors.find(({ to }) => to === "b");

  test("identifies the ingress queue and the inbound queue of an incoming link", async () => {
    expect(await resolveSource(where.own.queueArn(where.own.ingressQueue))).toEqual({
      kind: "ingress",
    });
    expect(await resolveSource(where.inbound(toUs?.link as never)?.arn ?? "")).toEqual({
      kind: "inbound",
      link: toUs?.link,
    });
  });

  test("identifies FIFO ingress, inbound and feed queues", async () => {
    const fifo = withTopicFeeds(
      aBrokerConfig(networkOf(pair, {}, { brokers: { a: { topics: ["prices.fifo"] } } }), "a"),
    );
    const broker = async () => ({ config: fifo, version: 1, keys: [], peerKeys: {} });
    const ordered = createSourceResolver({ broker, read: async () => new Map() }, async () =>
      createAddressResolver(fifo, sha256),
    );
    const { own } = where;
    expect(await ordered(own.queueArn(own.ingressFifoQueue))).toEqual({ kind: "ingress" });
    expect(await ordered(own.queueArn(own.feedQueue(true)))).toEqual({ kind: "feed" });
    expect(await ordered(own.queueArn(own.topicFeedQueue("prices.fifo")))).toEqual({
      kind: "feed",
      isTopicFeed: true,
    });
    expect(await ordered(where.inbound(toUs?.link as never, true)?.arn ?? "")).toEqual({
      kind: "inbound",
      link: toUs?.link,
    });
  });

  test.for([
    {
      rule: "a queue that dispatch does not consume",
      arn: where.own.queueArn(where.own.controlQueue),
    },
    {
      rule: "the FIFO inbound queue of a link without FIFO",
      arn: where.inbound(toUs?.link as never, true)?.arn ?? "",
    },
    {
      rule: "the inbound queue of a link to another broker",
      arn: where.inbound(toThem?.link as never)?.arn ?? "",
    },
  ])("rejects $rule and gives the likely causes", async ({ arn }) => {
    await expect(resolveSource(arn)).rejects.toThrow(
      `${arn} is not a source queue of broker a: its entry or its connector was removed from the configuration`,
    );
  });
});

describe("createLazy", () => {
  test("caches the value and tries again after a failure", async () => {
    let attempts = 0;
    const made = createLazy(async () => {
      attempts += 1;
      if (attempts === 1) throw new Error("not yet");
      return attempts;
    });
    await expect(made()).rejects.toThrow("not yet");
    expect([await made(), await made()]).toEqual([2, 2]);
  });
});
