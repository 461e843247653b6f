import { describe, expect, it } from "vitest";
import { createAddressResolver } from "../../../../aws/addresses.ts";
import { listConfirmedSubscriptions } from "../../../../aws/sns/health.ts";
import { checkHealth } from "../../../../core/broker/health/check.ts";
import {
  listIncompleteChecks,
  watchSubscriptions,
} from "../../../../core/broker/health/subscriptions.ts";
import { listWatchedSubscriptions } from "../../../../core/config/watched-subscriptions.ts";
import { aBrokerConfig } from "../../../support/broker-config.ts";
import { sha256 } from "../../../support/hash.ts";
import { createMemoryStateStore } from "../../../support/memory/state-store.ts";
import type { Input } from "../../../support/virtual-aws/tables.ts";

const network = { network: "n", brokers: { us: { region: "us-east-1" } } };
const base = aBrokerConfig(network, "us");
const { own } = createAddressResolver(base, sha256);

const aConsumer = (topic: string, functionPath?: string) => ({
  destination: `topic://${topic}`,
  count: 1,
  priority: 0,
  ...(functionPath && { functionPath }),
});
const aSubscription = (
  topic: string,
  service = "lambda",
  SubscriptionArn = "arn:subscription",
) => ({
  TopicArn: own.topicArn(own.topic(topic)),
  Endpoint: `arn:aws:${service}:us-east-1:000000000000:x`,
  SubscriptionArn,
});

type Listing = ReturnType<typeof aSubscription>[];

/** Runs a tick for each listing. SNS returns one subscription per page. */
async function runTicks(config: object, listings: Listing[], accountListing?: Listing) {
  const stateStore = createMemoryStateStore();
  const watched = listWatchedSubscriptions({ ...base, ...config }, own);
  const listedTopics: (string | undefined)[] = [];
  for (const [minute, listing] of listings.entries()) {
    const send = async ({ input: { TopicArn, NextToken = 0 } }: { input: Input }) => {
      if (NextToken === 0) listedTopics.push(TopicArn);
      const all = TopicArn
        ? listing.filter((each) => each.TopicArn === TopicArn)
        : (accountListing ?? listing);
      const next = NextToken + 1;
      return { Subscriptions: all.slice(NextToken, next), NextToken: next < all.length && next };
    };
    const listSubscriptions = (arn?: string) => listConfirmedSubscriptions({ send } as never, arn);
    await watchSubscriptions({ stateStore, listSubscriptions }, watched, minute * 60_000);
  }
  return {
    faults: await checkHealth({ stateStore }, (listings.length - 1) * 60_000),
    listedTopics,
  };
}

const one = [aSubscription("a", "sqs"), aSubscription("a")];
const both = [...one, aSubscription("a")];
const marked = [...one, aSubscription("a", "lambda", "Deleted")];

it.each([
  ["both are subscribed", [both, both], 0],
  ["one is unlisted at one tick", [both, one], 0],
  ["one is unlisted at two ticks", [one, one], 1],
  ["SNS lists one as deleted", [marked, marked], 1],
  ["one is subscribed again", [one, one, both, both], 0],
])("checks a topic's two Lambda consumers when %s", async (_, listings, count) => {
  const consumers = [aConsumer("a", "Shop/One"), aConsumer("a", "Shop/Two")];
  const { faults } = await runTicks({ consumers }, listings);
  expect(faults.map(({ what, error }) => `${what}: ${error}`)).toEqual(
    Array(count).fill(expect.stringMatching(/^lacks.*--protocol lambda.*Shop\/One, Shop\/Two/)),
  );
});

const declare = (consumer: object) =>
  aBrokerConfig(
    { ...network, brokers: { us: { ...network.brokers.us, consumers: [consumer] } } } as never,
    "us",
  );

it("reports the missing subscription of a function that the network file names", async () => {
  const config = declare({ destination: "topic://a", function: "Billing/Ticker" });
  expect((await runTicks(config, [one, one])).faults).toEqual([]);
  expect((await runTicks(config, [[], []])).faults).toMatchObject([
    { error: expect.stringContaining("Billing/Ticker") },
  ]);
});

it.each([
  { destination: "queue://a" },
  { destination: "topic://a.fifo" },
  { destination: "topic://a", clientID: "c", subscriptionName: "s" },
])("refuses to watch a function that SNS cannot invoke: %o", (consumer) => {
  expect(() => declare({ ...consumer, function: "Fn" })).toThrow("subscribes to a standard topic");
});

describe("a broker with many topics", () => {
  const topics = Array.from({ length: 25 }, (_, index) => `t${index}`);
  const consumers = topics.map((topic) => aConsumer(topic, "Shop/One"));
  const all = topics.map((topic) => aSubscription(topic));
  const without = (index: number) => all.toSpliced(index, 1);

  it("lists at most ten of them in a tick, and each within three ticks", async () => {
    const { listedTopics: first } = await runTicks({ consumers }, [all]);
    expect(first.filter(Boolean).length).toBeLessThanOrEqual(10);
    const { listedTopics } = await runTicks({ consumers }, [all, all, all]);
    expect(listedTopics.filter(Boolean).sort()).toEqual(all.map(({ TopicArn }) => TopicArn).sort());
  });

  it("reports a deleted subscription before its topic's turn", async () => {
    const { faults } = await runTicks({ consumers }, [without(2), without(2)]);
    expect(faults.map(({ resource }) => resource)).toEqual([all[2]?.TopicArn]);
  });

  it.each([4, 5, 6])("reports a recreated topic at tick %i", async (ticks) => {
    const { faults } = await runTicks({ consumers }, Array(ticks).fill(without(2)), all);
    expect(faults.map(({ resource }) => resource)).toEqual([all[2]?.TopicArn]);
  });
});

describe("a bridge from another account's topic", () => {
  const topicArn = "arn:aws:sns:us-east-1:222222222222:source";
  const queueArn = "arn:aws:sqs:us-east-1:111111111111:input";
  const watched = [{ topicArn, queueArn, bridge: "b" }];
  const day = 24 * 60;

  /** Each step is the topic's answer, and the minute of the first of two ticks. */
  it.each<[string, [string, number][], RegExp | undefined, boolean]>([
    ["has the subscription", [["listed", 0]], undefined, false],
    ["was created again", [["empty", 0]], /^lacks/, false],
    ["never allowed its listing", [["denied", 0]], undefined, true],
    ["was deleted", [["missing", 0]], /^cannot check.*NotFound/, false],
    [
      "was created again without its policy",
      [
        ["listed", 0],
        ["listed", 10 * day],
        ["denied", 20 * day],
      ],
      /^cannot check.*created again/,
      false,
    ],
    [
      "withdrew the permission long ago",
      [
        ["listed", 0],
        ["denied", 15 * day],
      ],
      undefined,
      true,
    ],
    [
      "has allowed its listing since",
      [
        ["denied", 0],
        ["listed", 2],
      ],
      undefined,
      false,
    ],
  ])("is judged by the topic, which %s", async (_, steps, fault, isIncomplete) => {
    const stateStore = createMemoryStateStore();
    let now = 0;
    for (const [answer, minute] of steps) {
      const name = { denied: "AuthorizationErrorException", missing: "NotFoundException" }[answer];
      async function* listSubscriptions(arn?: string) {
        if (arn && name) throw Object.assign(new Error("no"), { name });
        if (!arn || answer === "listed") yield { topicArn, endpoint: queueArn };
      }
      for (now of [minute * 60_000, (minute + 1) * 60_000])
        await watchSubscriptions({ stateStore, listSubscriptions }, watched, now);
    }
    const faults = await checkHealth({ stateStore }, now);
    expect(faults.map(({ what, error }) => `${what}: ${error}`)).toEqual(
      fault ? [expect.stringMatching(fault)] : [],
    );
    expect(await listIncompleteChecks(stateStore, watched, now)).toHaveLength(Number(isIncomplete));
  });
});

it("calls nothing for other consumers, or for a bridge that is removed or reads a queue", async () => {
  const common = {
    target: { broker: "us", destination: "queue://target" },
    qualityOfServiceMode: "DUPLICATES_OK" as const,
  };
  const jmsBridges = [
    {
      ...common,
      name: "removed",
      source: { broker: "us", destination: "topic://a" },
      removed: true,
    },
    {
      ...common,
      name: "queue",
      source: { broker: "us", destination: "queue://a" },
      selector: "x = 1",
    },
  ];
  const config = {
    ...aBrokerConfig({ ...network, jmsBridges }, "us"),
    consumers: [aConsumer("a")],
  };
  expect(await runTicks(config, [[], []])).toEqual({ faults: [], listedTopics: [] });
});
