import { describe, expect, test } from "vitest";
import { emptyBucket } from "../../../../core/broker/lifecycle/empty-bucket.ts";
import { tearDownBroker } from "../../../../core/broker/lifecycle/teardown.ts";
import { updateBroker } from "../../../../core/broker/lifecycle/update.ts";
import { readBrokerRecord } from "../../../../core/broker/state/rows.ts";
import { getBrokerAddresses } from "../../../../core/destination/addresses.ts";
import { aBrokerConfig } from "../../../support/broker-config.ts";
import { sha256 } from "../../../support/hash.ts";
import { createMemoryCancellations } from "../../../support/memory/cancellations.ts";
import { createMemoryStateStore } from "../../../support/memory/state-store.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";

const start = 10_000_000;
const longAgo = start - 600_000;

interface Variation {
  readonly protects?: readonly string[];
  /** The filters of policies without a standby. */
  readonly exempts?: readonly string[];
  readonly removalPolicy?: "retain" | "destroy";
  readonly isReturnLinkRemoved?: boolean;
}

/** ap forwards to us, whose standby is eu. */
function buildConfig(broker: string, variation: Variation = {}) {
  const { protects = ["orders", "bills"], exempts = [], removalPolicy = "retain" } = variation;
  const destinationPolicies = [
    ...protects.map((destination) => ({
      destination,
      standby: { broker: "eu", mode: "async" as const },
    })),
    ...exempts.map((destination) => ({ destination, standby: false as const })),
  ];
  const brokers = { us: { destinationPolicies, removalPolicy }, eu: { removalPolicy } };
  const connectors = { "eu us": { removed: variation.isReturnLinkRemoved ?? false } };
  return aBrokerConfig(networkOf("us <-> eu, ap -> us", {}, { brokers, connectors }), broker);
}

interface State extends Variation {
  readonly promotion?: object;
  /** The last probe from us. */
  readonly hello?: { readonly heardAt: number; readonly stopped?: true };
  readonly link?: readonly [id: string, record: object];
  readonly summary?: { readonly open: number; readonly updatedAt?: number };
  /** A finished promotion job. */
  readonly job?: { readonly startedAt: number; readonly isDryRun?: true; readonly failed?: number };
  /** The end of the name of the only queue that has messages. */
  readonly nonEmpty?: string;
}

async function setUp(broker: string, state: State) {
  const { promotion, hello, link, summary, job, nonEmpty } = state;
  const config = buildConfig(broker, state);
  const stateStore = createMemoryStateStore();
  const put = (kind: string, id: string, value: object) =>
    stateStore.write(kind as never, "", id, value as never, 0);
  const promotions = promotion && [{ from: "us", to: "eu", epoch: 1, ...promotion }];
  await put("broker", "broker", { config, version: 1, keys: [], peerKeys: {}, promotions });
  if (hello) await put("hello", "us:to-eu", { ...hello, hello: { from: "us", ...hello } });
  if (link) await put("link", ...link);
  if (summary) await put("journal", "us", { updatedAt: start, ...summary, queues: [summary] });
  const request = { job: "promote", from: "us", ...job };
  if (job) await put("job", "1", { request, phase: "done", destinations: [job], ...job });
  let now = start;
  const ports = {
    stateStore,
    cancellations: createMemoryCancellations(),
    inventory: { list: async () => [], remove: async () => {} },
    depths: { messagesIn: async (queue: string) => (nonEmpty && queue.endsWith(nonEmpty) ? 3 : 0) },
    events: { send: async () => ({ dropped: 0 }) },
    existingTopics: { unsubscribeAll: async () => {} },
    countPendingCommits: async () => 0,
    protection: { lift: async () => {} },
    key: { ensure: async () => ({ kid: "k", key: "" }), remove: async () => {} },
    clock: () => now,
    sleep: async (ms: number) => {
      now += ms;
    },
    depthLag: 120_000,
    handlerTimeoutMs: 0,
    hash: sha256,
    countByArn: async () => 0,
  };
  const location = config.brokers.find(({ id }) => id === broker) ?? expect.fail("no broker");
  const own = getBrokerAddresses("test", location, sha256);
  return {
    readRecord: () => readBrokerRecord(stateStore),
    deploy: async (next: Variation) =>
      (await updateBroker(ports, buildConfig(broker, { ...state, ...next }), own)) ?? "allowed",
    destroy: () =>
      tearDownBroker(ports, config, own).then(
        (queues) => queues.map(({ queue }) => queue).join() || "allowed",
        (error) => error.message,
      ),
  };
}

const running = { heardAt: start - 60_000 };
const silent = { heardAt: longAgo };
const lost = { hello: silent, summary: { open: 1 } };
const onlyCopies = /only copies.*spanmq promote --from us --to eu"/;
const activePromotion = /promotion from us to eu is active.*--end/;

describe.for(["destroyed", "removed from the policies"])("a standby that is %s", (change) => {
  test.for<[string, State, RegExp]>([
    ["open copies of a silent primary", lost, onlyCopies],
    [
      "unwritten records of a silent primary",
      { hello: silent, summary: { open: 0 }, nonEmpty: "journal-client-us" },
      onlyCopies,
    ],
    [
      "a count from before the primary fell silent",
      { hello: silent, summary: { open: 0, updatedAt: longAgo - 1 } },
      onlyCopies,
    ],
    ["copies that a promotion has left out", { ...lost, job: { startedAt: start } }, /^allowed/],
    [
      "copies that could not be sent",
      { ...lost, job: { startedAt: start, failed: 1 } },
      onlyCopies,
    ],
    ["only a dry run", { ...lost, job: { startedAt: start, isDryRun: true } }, onlyCopies],
    ["a promotion in an earlier outage", { ...lost, job: { startedAt: longAgo - 1 } }, onlyCopies],
    ["an active promotion", { hello: running, promotion: {} }, activePromotion],
    ["an ended promotion", { hello: running, promotion: { isEnded: true } }, /^allowed/],
    [
      "copies of a running primary",
      { hello: running, summary: { open: 1 }, nonEmpty: "journal-broker-us" },
      /^allowed/,
    ],
    [
      "copies of a destroyed primary",
      { hello: { ...silent, stopped: true }, summary: { open: 1 } },
      /^allowed/,
    ],
    ["an empty journal of a silent primary", { hello: silent, summary: { open: 0 } }, /^allowed/],
    ["a primary that was never deployed", {}, /^allowed/],
    [
      "removalPolicy destroy",
      { hello: silent, summary: { open: 1 }, promotion: {}, removalPolicy: "destroy" },
      /^allowed/,
    ],
  ])("with %s", async ([, state, expected]) => {
    const { deploy, destroy, readRecord } = await setUp("eu", state);
    const result = await (change === "destroyed" ? destroy() : deploy({ protects: [] }));
    expect(result).toMatch(expected);
    if (result === "allowed") return;
    const record = await readRecord();
    expect(record?.closing).toBeUndefined();
    expect(record?.config.primaries).toHaveLength(1);
  });
});

describe("during a promotion", () => {
  test.for(["us", "eu"])("%s refuses to lose one of its policies", async (broker) => {
    const { deploy } = await setUp(broker, { hello: running, promotion: {} });
    expect(await deploy({ protects: ["orders"] })).toMatch(activePromotion);
  });

  describe.for(["us", "eu"])("at %s", (broker) => {
    const both = { protects: ["a.>", "a.b.*"] };
    const wide = { protects: ["a.>"] };
    test.for<[string, Variation, Variation, boolean]>([
      ["deleting a policy within a wider one", both, wide, true],
      ["replacing a policy with a wider one", { protects: ["a.b.*"] }, wide, true],
      [
        "deleting a policy around an exemption that stays",
        { ...both, exempts: ["a.b.c"] },
        { ...wide, exempts: ["a.b.c"] },
        true,
      ],
      ["deleting the wider policy", both, { protects: ["a.b.*"] }, false],
      ["turning a policy into an exemption", both, { ...wide, exempts: ["a.b.*"] }, false],
      [
        "replacing a policy with a narrower exemption",
        both,
        { ...wide, exempts: ["a.b.c"] },
        false,
      ],
      [
        "deleting a policy within an exemption",
        { ...both, exempts: ["a.b.>"] },
        { ...wide, exempts: ["a.b.>"] },
        false,
      ],
    ])("%s", async ([, before, after, isAllowed]) => {
      const { deploy, readRecord } = await setUp(broker, { ...before, promotion: {} });
      expect(await deploy(after)).toMatch(isAllowed ? /^allowed/ : activePromotion);
      expect((await readRecord())?.promotions).toHaveLength(1);
    });
  });

  test("the link that moves the work back cannot be removed", async () => {
    const { deploy } = await setUp("eu", { promotion: { from: "eu", to: "us", isPlanned: true } });
    expect(await deploy({ isReturnLinkRemoved: true })).toMatch(/from eu to us is active/);
  });

  test("another deployment keeps the decision, even while the primary is silent", async () => {
    const state = { hello: silent, summary: { open: 1 }, promotion: {} };
    const { deploy, readRecord } = await setUp("eu", state);
    expect(await deploy({ protects: ["orders", "bills", "more"] })).toBe("allowed");
    expect((await readRecord())?.promotions).toHaveLength(1);
  });

  test("a forced removal forgets the decision", async () => {
    const { deploy, readRecord } = await setUp("us", { promotion: {} });
    expect(await deploy({ protects: [], removalPolicy: "destroy" })).toBe("allowed");
    expect((await readRecord())?.promotions).toBeUndefined();
  });
});

describe("pending copies", () => {
  const nonEmpty = "pending-copies";

  test.for<[string, object, RegExp]>([
    ["block a destroy while their standby exists", { answeredAt: longAgo }, /pending-copies/],
    ["do not block a destroy after their standby's", { closedAt: longAgo }, /^allowed/],
  ])("%s", async ([, record, expected]) => {
    const { destroy } = await setUp("us", { nonEmpty, link: ["us:to-eu", record] });
    expect(await destroy()).toMatch(expected);
  });

  test.for<[string, string, number, RegExp]>([
    ["of the broker's own messages go with the policy", "us", longAgo, /^allowed/],
    ["for a running receiver go with the policy", "ap", start, /^allowed/],
    ["for a silent receiver block the policy's removal", "ap", longAgo, /pending-copies \(3\)/],
  ])("%s", async ([, broker, answeredAt, expected]) => {
    const { deploy } = await setUp(broker, { nonEmpty, link: ["ap:to-us", { answeredAt }] });
    expect(await deploy({ protects: [] })).toMatch(expected);
  });
});

describe("emptying the bucket", () => {
  function aBucket(count: number, fails: (call: number) => boolean = () => false) {
    const keys = new Set(Array.from({ length: count }, (_, index) => `key-${index}`));
    let [now, calls] = [0, 0];
    const objects = {
      list: async () => {
        now += 60_000;
        const page = [...keys].slice(0, 10).map((key) => ({ key, bytes: 1 }));
        return { objects: page, isTruncated: keys.size > 10 };
      },
      async deleteMany(page: readonly string[]) {
        for (const key of page) if (!fails(calls++)) keys.delete(key);
        return page.filter((key) => keys.has(key)).map(() => "SlowDown");
      },
    };
    const sleep = async () => void keys.add("written-while-waiting");
    return { keys, ports: { objects, clock: () => now, sleep, depthLag: 1 } };
  }

  test("deletes every page, late writes and throttled objects", async () => {
    const { keys, ports } = aBucket(35, (call) => call % 4 === 0 && call < 30);
    await emptyBucket(ports, "bucket");
    expect(keys.size).toBe(0);
  });

  test("reports a denial, and says how to continue when time runs out", async () => {
    await expect(emptyBucket(aBucket(5, () => true).ports, "b")).rejects.toThrow("SlowDown");
    await expect(emptyBucket(aBucket(500).ports, "b")).rejects.toThrow("destroy the stack again");
  });

  test("succeeds if the bucket is already gone", async () => {
    const { ports } = aBucket(0);
    ports.objects.list = () => Promise.reject(Object.assign(new Error(), { name: "NoSuchBucket" }));
    await expect(emptyBucket(ports, "bucket")).resolves.toBeUndefined();
  });
});
