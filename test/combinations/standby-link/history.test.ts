// Follows "Give a new subscriber the history" in docs/guides/topics.md, with IAM enforced.
import { expect, onTestFinished, test } from "vitest";
import { connect, type SendOptions, transactional } from "../../../client/index.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "../enforced-account.ts";
import { getAddresses, getTable, regions } from "../network.ts";
import type { Broker } from "../plan.ts";
import { pair } from "./new-standby.ts";

const brokers = ["us", "eu"] as const;

function describeNetwork(subscriptions: object) {
  return prepareNetwork({
    defaults: {
      topics: ["events", "events.fifo", "unread"],
      queues: ["payments", "payments.fifo", "static"],
      destinationPolicies: [{ destination: "queue://static", replayWhenNoConsumers: false }],
    },
    bestEffortFifoQueues: ["payments.fifo"],
    subscriptions: { ledger: { topic: "events" }, ...subscriptions },
    brokers: {
      us: { region: regions.us, largeMessages: true },
      eu: { region: regions.eu, largeMessages: true },
    },
    links: [
      { link: "us <-> eu", standby: "sync", staticallyIncludedDestinations: ["queue://static"] },
    ],
  });
}

const before = describeNetwork({});
const after = describeNetwork({
  mail: { topic: "events", selector: "optOut IS NULL" },
  stats: { topic: "events.fifo" },
  first: { topic: "unread" },
});

async function start({ enforcesNamedFunctions = true } = {}) {
  const options = { enforcesNamedFunctions, tables: brokers.map(getTable) };
  const world = await startEnforcedAccount(before, {}, {}, options);
  const since = Date.now() - minuteMs;
  const open = async (broker: Broker) => {
    const connection = await connect({
      network: "shop",
      ...world.aws.locate(broker),
      onProblem() {},
    });
    onTestFinished(() => connection.close());
    return connection;
  };
  const clients = { us: await open("us"), eu: await open("eu") };
  const openAdmin = () => world.grant("operator", { operate: true }).connectAdminToPair();
  return {
    ...world,
    clients,
    since,
    openAdmin,
    publish: (broker: Broker, text: string, sendOptions?: SendOptions) =>
      clients[broker].publish("events", text, sendOptions),
    deployAt: (broker: Broker) =>
      world.deploy({
        ...after,
        stacks: after.stacks.filter(({ region }) => region === regions[broker]),
      }),
    replay: async (request: object = {}) =>
      (await openAdmin()).replay({
        destination: "topic://events",
        subscription: { subscriptionName: "mail" },
        since,
        ...request,
      }),
    async collect(destination: string, at: readonly Broker[] = brokers) {
      const texts: string[] = [];
      const add = ({ text }: { text: string }) => void texts.push(text.slice(0, 20));
      for (const broker of at)
        if (destination.startsWith("topic:")) await clients[broker].subscribe(destination, add);
        else await clients[broker].consume(destination, add);
      return texts;
    },
  };
}

test("sends each broker's matching events once, and only to the new subscription", async () => {
  // The enforced account's denial for a missing body is not the one that S3 gives.
  const world = await start({ enforcesNamedFunctions: false });
  const { clients, publish, collect, deploy, replay, openAdmin, since } = world;
  // These subscribers make each event cross the link, so both journals have it.
  const [others, ledger] = [await collect("topic://events"), await collect("ledger")];
  await sleep(minuteMs);
  await publish("us", "at us");
  await publish("eu", "at eu");
  await publish("us", "large".padEnd(2_000_000));
  await publish("us", "opted out", { properties: { optOut: true } });
  await publish("us", "expired since", { timeToLive: 30_000 });
  await publish("eu", "due before", { delayMs: 20_000 });
  await publish("eu", "due after", { delayMs: 16 * minuteMs });
  const cancelled = await publish("us", "cancelled", { delayMs: 20_000 });
  await clients.us.cancelScheduled("topic://events", cancelled);
  await sleep(minuteMs);
  await (await openAdmin()).replay({ destination: "topic://events", from: "us", since });
  await deploy(after);
  const mail = await collect("mail");
  await sleep(16 * minuteMs);
  await publish("us", "live");
  await sleep(5_000);
  const counts = [others.length, ledger.length];

  expect(await replay({ dryRun: true })).toMatchObject({ total: 5, sent: 0 });
  const result = await replay();
  expect(result).toMatchObject({ from: "eu, us", total: 5, sent: 5 });
  expect(result.destinations).toMatchObject([
    { from: "eu", sent: 2 },
    { from: "us", sent: 3 },
  ]);
  expect(result.warning).toContain("can arrive twice");
  await sleep(minuteMs);

  expect(mail.map((text) => text.trim()).sort()).toEqual([
    "at eu",
    "at us",
    "due after",
    "due before",
    "expired since",
    "large",
    "live",
  ]);
  expect([others.length, ledger.length]).toEqual(counts);
});

test("leaves no gap when brokers deploy in turn, and the command follows at once", async () => {
  const { publish, collect, deployAt, replay } = await start();
  const sent: string[] = [];
  const timer = setInterval(() => {
    sent.push(`m${sent.length}`);
    void publish(sent.length % 2 ? "us" : "eu", sent.at(-1) as string);
  }, 9_000);
  onTestFinished(() => clearInterval(timer));
  await deployAt("us");
  await expect(replay()).rejects.toThrow("broker eu lacks subscription mail");
  await sleep(2 * minuteMs);
  const deployedAt = Date.now();
  await deployAt("eu");
  const waits = new Set<string>();
  const { until } = await replay({ onProgress: ({ waitingFor = "" }) => waits.add(waitingFor) });
  clearInterval(timer);
  const mail = await collect("mail");
  await sleep(minuteMs);

  expect(until).toBeGreaterThanOrEqual(deployedAt + 2 * minuteMs);
  expect([...waits].join()).toContain("every broker to fill");
  expect(new Set(mail)).toEqual(new Set(sent));
});

test("delivers a plain SNS event that nobody subscribed to, and again after a purge", async () => {
  const { aws, collect, deploy, replay, openAdmin } = await start();
  await sleep(minuteMs);
  const TopicArn = getAddresses("us").destinationArn({ kind: "topic", name: "unread" });
  const input = { TopicArn, Message: "plain" };
  aws.perform({ service: "sns", operation: "Publish", region: regions.us, input });
  await sleep(minuteMs);
  await deploy(after);
  const request = { destination: "topic://unread", subscription: { subscriptionName: "first" } };
  await replay(request);
  await sleep(minuteMs);
  const admin = await openAdmin();
  expect(await admin.purge({ broker: "eu", destination: "first" })).toMatchObject({ purged: 1 });
  await sleep(minuteMs);
  const first = await collect("first");
  await replay(request);
  await sleep(minuteMs);
  expect(first).toEqual(["plain"]);
});

test("waits for an until that is still within the overlap", async () => {
  const { deploy, replay } = await start();
  await deploy(after);
  const waits = new Set<string>();
  const onProgress = ({ waitingFor = "" }) => waits.add(waitingFor);
  await replay({ until: Date.now() + 10 * minuteMs, onProgress });
  expect([...waits].join()).toContain("every broker to fill");
});

test("waits for the copies that a standby has refused", async () => {
  const { aws, publish, collect, deploy, replay } = await start();
  aws.interfere(({ operation, input }) => {
    if (operation.startsWith("SendMessage") && /-eu-.*journal/.test(input.QueueUrl))
      throw new Error("SQS is unavailable");
  });
  await publish("us", "pending");
  await sleep(minuteMs);
  await deploy(after);
  await expect(replay({ timeoutMs: 10_000 })).rejects.toThrow("broker us to send its pending");
  aws.interfere();
  await replay();
  const mail = await collect("mail");
  await sleep(minuteMs);
  expect(mail).toEqual(["pending"]);
});

test("waits for the copies that a standby has not stored yet", async () => {
  const { aws, publish, collect, deploy, replay } = await start();
  aws.interfere(({ operation, region, input }) => {
    if (operation === "PutObject" && region === regions.eu && input.Key.includes("segment"))
      throw new Error("S3 is unavailable");
  });
  await publish("us", "unread");
  await sleep(minuteMs);
  await deploy(after);
  await expect(replay()).rejects.toThrow("broker eu to read its copies");
  aws.interfere();
  const mail = await collect("mail");
  await sleep(8 * minuteMs);
  expect(mail).toEqual(["unread"]);
});

test("names a hanging broker, and replays its events with from and until", async () => {
  const { aws, publish, collect, deploy, replay } = await start();
  await publish("us", "at us");
  await sleep(minuteMs);
  await deploy(after);
  const mail = await collect("mail", ["eu"]);
  aws.fail(regions.us, "hang");
  onTestFinished(() => void aws.restore(regions.us));
  await expect(replay()).rejects.toThrow("cannot read broker us, which keeps the events of eu");
  await expect(replay({ from: "us" })).rejects.toThrow("unknown when broker us adopted");
  const { warning } = await replay({ from: "us", until: Date.now() });
  await sleep(minuteMs);
  expect(warning).toContain("broker us does not answer");
  expect(mail).toEqual(["at us"]);
});

test("includes the event that a promotion published, and delivers during that promotion", async () => {
  const { aws, publish, collect, deploy, replay, openAdmin } = await start();
  await publish("us", "at us");
  await publish("us", "scheduled", { delayMs: 22 * minuteMs });
  await sleep(minuteMs);
  aws.fail(regions.us, "error");
  await (await openAdmin()).promote(pair);
  aws.restore(regions.us);
  await sleep(20 * minuteMs);
  await deploy(after);
  const mail = await collect("mail");
  await replay();
  await sleep(minuteMs);
  expect(mail.sort()).toEqual(["at us", "scheduled"]);
});

test("fills a FIFO topic's standard subscription, and obeys the selector with to", async () => {
  const { clients, publish, collect, deploy, replay, openAdmin, since } = await start();
  for (const broker of brokers)
    await clients[broker].publish("events.fifo", broker, { groupId: "g" });
  await publish("us", "wanted");
  await publish("us", "opted out", { properties: { optOut: true } });
  await sleep(minuteMs);
  await deploy(after);
  const [stats, mail] = [await collect("stats"), await collect("mail")];
  await replay({ destination: "topic://events.fifo", subscription: { subscriptionName: "stats" } });
  await (await openAdmin()).replay({
    destination: "topic://events",
    from: "us",
    since,
    to: "mail",
  });
  await sleep(minuteMs);
  expect([stats.sort(), mail]).toEqual([["eu", "us"], ["wanted"]]);
});

test.for([
  ["queue://payments", "payments", {}],
  ["queue://payments", "payments", { groupId: "g" }],
  ["queue://payments.fifo", "payments.fifo", { groupId: "g" }],
  ["topic://events", "ledger", {}],
] as const)(
  "a replay of %s commits nothing again at the standby (%s, %j)",
  async ([destination, queue, options], { skip }) => {
    keepInCiIf(queue !== "payments", skip);
    const { clients, openAdmin, since } = await start();
    const [arrivals, commits] = [[] as string[], [] as string[]];
    for (const broker of brokers) {
      const connection = clients[broker];
      const commit = transactional(async () => void commits.push(broker), {
        table: getTable(broker),
        connection,
      });
      await connection.consume(queue, (message) => {
        arrivals.push(broker);
        return commit(message);
      });
    }
    await sleep(minuteMs);
    await clients.us[destination.startsWith("topic") ? "publish" : "send"](
      destination,
      "paid",
      options,
    );
    await sleep(minuteMs);
    await (await openAdmin()).replay({ destination, from: "us", since });
    await sleep(minuteMs);
    expect([arrivals, commits]).toEqual([["us", "us"], ["us"]]);
  },
);

test.for([
  ["has no consumer", "payments"],
  ["has no consumer behind a static link", "static"],
  ["is behind a stopped link", "payments"],
  ["has paused the queue", "payments"],
] as const)("a replay reaches a consumer if the primary %s", async ([state, queue], { skip }) => {
  keepInCiIf(queue === "payments", skip);
  const { clients, collect, openAdmin, since } = await start();
  const admin = await openAdmin();
  const texts = await collect(queue, state.startsWith("has no") ? ["eu"] : ["us"]);
  await sleep(minuteMs);
  await clients.us.send(queue, "paid");
  await sleep(minuteMs);
  const atStandby = await collect(queue, state.startsWith("has no") ? [] : ["eu"]);
  const pause = { destination: queue, broker: "us" };
  if (state.includes("stopped")) await admin.stopLink("eu -> us");
  if (state.includes("paused")) await admin.pauseQueue(pause);
  await admin.replay({ destination: queue, from: "us", since });
  await sleep(minuteMs);
  if (state.includes("paused")) await admin.resumeQueue(pause);
  await sleep(minuteMs);
  expect([...texts, ...atStandby]).toEqual(["paid", "paid"]);
});
