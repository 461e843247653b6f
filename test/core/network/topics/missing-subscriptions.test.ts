import { describe, expect, test, vi } from "vitest";
import { describeLink } from "../../../../admin/links/list.ts";
import { type BrokerReport, findProblems } from "../../../../admin/status/problems.ts";
import { findReadinessBlockers } from "../../../../core/broker/destinations/readiness.ts";
import { isLasting } from "../../../../core/broker/health/faults.ts";
import { faultRows, linkRows, subscriptionRows } from "../../../../core/broker/state/rows.ts";
import type { NetworkInput } from "../../../../core/config/define-network.ts";
import { isInterrupted } from "../../../../core/link/reported-state.ts";
import { minuteMs } from "../../../support/durations.ts";
import { sha256 } from "../../../support/hash.ts";
import { keepInCiIf } from "../../../support/release-only.ts";
import type { SimulatedClient } from "../../../support/simulator/client.ts";
import { nativeSubscriber } from "../../../support/simulator/native.ts";
import { type SimulatedNetwork, simulate } from "../../../support/simulator/network.ts";
import { consume } from "../../../support/simulator/shortcuts.ts";

function pair(topics: string[], connector: object = {}): NetworkInput {
  const networkConnectors = [{ name: "out", to: "b", ...connector }];
  return {
    network: "test",
    brokers: {
      a: { region: "us-east-1", topics, networkConnectors },
      b: { region: "eu-west-1", topics },
    },
  };
}

async function listFaults(net: SimulatedNetwork): Promise<string[]> {
  return (await faultRows(net.broker("a").stateStore).list())
    .filter(({ value }) => isLasting(value, net.now()))
    .map(({ value }) => `${value.what} (${value.resource}): ${value.error}`);
}

async function listBlockers(net: SimulatedNetwork, { broker, connection }: SimulatedClient) {
  const { stateStore } = net.broker(broker);
  const blockers = await findReadinessBlockers(stateStore, sha256, connection, 1, net.now());
  return blockers.map((blocker) => blocker.for);
}

async function readLink(net: SimulatedNetwork) {
  const stored = await linkRows(net.broker("a").stateStore).read("a:out");
  if (!stored) throw new Error("the link has no row");
  return stored.value;
}

async function listLinkProblems(net: SimulatedNetwork) {
  const record = await readLink(net);
  const links = net.broker("a").config.connectors.map((each) => describeLink(each, record));
  const status = { broker: "a", state: "running", unreadQueues: 0 };
  const empty = { bridges: [], consumers: [], queues: [], deadLetters: [], faults: [] };
  return findProblems([{ status, links, ...empty } as unknown as BrokerReport], [], net.now());
}

/** Fails broker a's Subscribe calls for one topic, until the returned spy is restored. */
function refuseSubscribe(net: SimulatedNetwork, topic: string, result?: "pending") {
  const { subscriptions } = net.broker("a").control;
  const { subscribe } = subscriptions;
  return vi.spyOn(subscriptions, "subscribe").mockImplementation(async (destination, target) => {
    if (destination.name !== topic || target.to === "own-queue")
      return subscribe(destination, target);
    if (result) return result;
    throw new Error("denied");
  });
}

describe("a FIFO topic at its quota of 100 subscriptions", () => {
  const topic = "topic://t.fifo";

  /** Leaves room for two subscriptions. */
  async function fillTopic() {
    const net = await simulate(pair(["t.fifo"]));
    const plain = Array.from({ length: 98 }, (_, index) =>
      nativeSubscriber(net, "a", topic, `plain${index}`),
    );
    const holders = [await consume(net, "a", topic), await consume(net, "a", topic)] as const;
    return { net, plain, holders };
  }

  test("gives the slots of departed subscribers to the waiting ones at once", async () => {
    const { net, holders } = await fillTopic();
    const waiting = [await consume(net, "a", topic), await consume(net, "a", topic)];
    for (const holder of holders) await holder.close();
    await net.run(20_000);
    net.publishInOrder("a", topic, ["g-1"]);
    await net.run();
    expect(waiting.map((client) => client.bodies())).toEqual([["g-1"], ["g-1"]]);
    expect(await listFaults(net)).toEqual([]);
  });

  test("reports the quota to the waiting subscriber and as a fault", async () => {
    const { net, holders } = await fillTopic();
    const waiting = await consume(net, "a", topic);
    expect(await listBlockers(net, waiting)).toEqual([expect.stringMatching(/quota/)]);
    expect(await listBlockers(net, holders[0])).toEqual([]);
    expect(await listFaults(net)).toEqual([expect.stringMatching(/t\.fifo.*quota/)]);
  });

  test("takes a slot that a plain subscriber frees hours later, without piling up retries", async () => {
    const { net, plain } = await fillTopic();
    const waiting = await consume(net, "a", topic);
    await net.run(120 * minuteMs);
    const subscribe = vi.spyOn(net.broker("a").control.subscriptions, "subscribe");
    await net.run(5 * minuteMs);
    expect(subscribe).toHaveBeenCalledTimes(5);
    expect(await listFaults(net)).toHaveLength(1);

    plain[0]?.leave();
    await net.run(80_000);
    expect([await listBlockers(net, waiting), await listFaults(net)]).toEqual([[], []]);
    net.publishInOrder("a", topic, ["g-1"]);
    await net.run();
    expect(waiting.bodies()).toEqual(["g-1"]);
  });

  test("keeps a remote subscriber from being ready while the feed has no slot", async () => {
    const { net } = await fillTopic();
    const remote = await consume(net, "b", topic);
    expect(await listBlockers(net, remote)).toEqual([expect.stringMatching(/broker a/)]);
    expect(await readLink(net)).toMatchObject({ missingSubscriptions: [topic] });
  });
});

describe("a failed SNS call", () => {
  test("for one subscriber does not hold up the others", async () => {
    const net = await simulate(pair(["t"]));
    const { subscriptions } = net.broker("a").control;
    const { subscribe } = subscriptions;
    vi.spyOn(subscriptions, "subscribe").mockImplementation(async (topic, target) => {
      if (target.to === "own-queue" && target.queue.includes("bad")) throw new Error("denied");
      return subscribe(topic, target);
    });
    for (let count = 0; count < 8; count++) await net.connect("a", "bad").consume("topic://t");
    const others = [await consume(net, "a", "topic://t"), await consume(net, "b", "topic://t")];
    for (const client of others) expect(await listBlockers(net, client)).toEqual([]);
    net.publish("a", "topic://t", ["m"]);
    await net.run();
    expect(others.map((client) => client.bodies())).toEqual([["m"], ["m"]]);
  });

  test("to unsubscribe does not hold up a new subscriber", async () => {
    const net = await simulate(pair(["t"]));
    const departed = await consume(net, "a", "topic://t");
    vi.spyOn(net.broker("a").control.subscriptions, "unsubscribe").mockRejectedValue(
      new Error("denied"),
    );
    await departed.close();
    const subscriber = await consume(net, "a", "topic://t");
    net.publish("a", "topic://t", ["m"]);
    await net.run();
    expect(subscriber.bodies()).toEqual(["m"]);
  });
});

describe("a link that lacks a subscription", () => {
  const cases = ["t", "t.fifo"].flatMap((name) =>
    [
      { when: "before its broker is deployed", absent: ["a"], waitMs: 0 },
      { when: "before the peer is deployed", absent: ["b"], waitMs: 0 },
      { when: "just after it has started", absent: [], waitMs: 0 },
      { when: "an hour later", absent: [], waitMs: 60 * minuteMs },
    ].map((timing) => ({ name, ...timing })),
  );

  test.for(cases)(
    "reports topic $name if SNS refuses $when",
    async ({ name, absent, waitMs }, { skip }) => {
      keepInCiIf(name === "t" || waitMs > 0, skip);
      const topic = `topic://${name}`;
      const net = await simulate(pair([name]), { absent, startupMs: waitMs });
      const refusal = refuseSubscribe(net, name);
      for (const broker of absent) await net.deploy(broker);
      const subscriber = net.connect("b");
      await subscriber.consume(topic);
      for (const ms of [2 * minuteMs, 30 * minuteMs]) {
        await net.run(ms);
        const { state, missingSubscriptions } = await readLink(net);
        expect(["starting", "interrupted"]).toContain(state);
        expect(missingSubscriptions).toEqual([topic]);
        expect(await listFaults(net)).toEqual([expect.stringMatching(/a:out.*denied/)]);
        expect(await listLinkProblems(net)).toMatchObject([
          { severity: "error", message: expect.stringContaining(topic) },
        ]);
      }

      refusal.mockRestore();
      await net.run(3 * minuteMs);
      expect(await readLink(net)).not.toHaveProperty("missingSubscriptions");
      expect([(await readLink(net)).state, await listFaults(net)]).toEqual(["started", []]);
      expect(await listBlockers(net, subscriber)).toEqual([]);
      (name.endsWith(".fifo") ? net.publishInOrder : net.publish)("a", topic, ["m"]);
      await net.run();
      expect(subscriber.bodies()).toEqual(["m"]);
    },
  );

  test("still carries its other topics and its queues", async () => {
    const staticallyIncludedDestinations = ["topic://t", "topic://u"];
    const net = await simulate(pair(["t", "u"], { staticallyIncludedDestinations }), {
      absent: ["a"],
    });
    refuseSubscribe(net, "t");
    await net.deploy("a");
    const clients = [await consume(net, "b", "topic://u"), await consume(net, "b", "queue://q")];
    net.publish("a", "topic://u", ["m"]);
    net.send("a", "queue://q", ["m"]);
    await net.run();
    expect(clients.map((client) => client.bodies())).toEqual([["m"], ["m"]]);
  });

  test("does not count as failing for other destinations, and recovers when demand ends", async () => {
    const net = await simulate(pair(["t"]));
    refuseSubscribe(net, "t");
    const subscriber = await consume(net, "b", "topic://t");
    expect((await readLink(net)).state).toBe("interrupted");
    expect(isInterrupted(await readLink(net), {}, { fifo: false })).toBe(false);
    await subscriber.close();
    await net.run(1_000);
    expect([(await readLink(net)).state, await listFaults(net)]).toEqual(["started", []]);
  });

  test("reports a subscription that another account has not confirmed after a minute", async () => {
    const net = await simulate(pair(["t"]));
    const refusal = refuseSubscribe(net, "t", "pending");
    await net.connect("b").consume("topic://t");
    await net.run(45_000);
    expect((await readLink(net)).state).toBe("started");
    await net.run(45_000);
    expect((await readLink(net)).state).toBe("interrupted");
    expect(await listFaults(net)).toEqual([expect.stringMatching(/not confirmed/)]);
    refusal.mockRestore();
    await net.run(minuteMs);
    expect((await readLink(net)).state).toBe("started");
  });
});

describe("a subscription that someone deletes", () => {
  const getTopicArn = (net: SimulatedNetwork, name: string) =>
    net.broker("a").where.topicOf({ kind: "topic", name }).arn;

  function deleteSubscriptions(net: SimulatedNetwork, name: string): void {
    const { topics } = net.cloud;
    for (const { arn } of topics.subscriptions(getTopicArn(net, name))) topics.unsubscribe(arn);
  }

  const cases = [
    { name: "t", at: "b", subscriber: "link a:out" },
    { name: "t.fifo", at: "b", subscriber: "its feed queue" },
    { name: "t", at: "a", subscriber: "1 client" },
  ].flatMap((row) => [30_000, 63 * minuteMs].map((ageMs) => ({ ...row, ageMs })));

  test.for(cases)("is restored for $subscriber after $ageMs ms, and reported", async (row) => {
    const topic = `topic://${row.name}`;
    const net = await simulate(pair([row.name]));
    const subscriber = await consume(net, row.at, topic);
    await net.run(row.ageMs);
    deleteSubscriptions(net, row.name);
    await net.run(2 * minuteMs);
    (row.name.endsWith(".fifo") ? net.publishInOrder : net.publish)("a", topic, ["m"]);
    await net.run(10 * minuteMs);
    expect(subscriber.bodies()).toEqual(["m"]);
    expect(await listFaults(net)).toEqual([
      expect.stringMatching(`lost the SNS subscription of ${row.subscriber}.*${topic}.*missed`),
    ]);
    await net.run(10 * minuteMs);
    expect(await listFaults(net)).toEqual([]);
  });

  test("is restored if it is newer than the topic's last listing", async () => {
    const net = await simulate(pair(["t"]));
    await consume(net, "a", "topic://t");
    await net.run(63 * minuteMs);
    const before = net.cloud.topics.subscriptions(getTopicArn(net, "t")).length;
    await consume(net, "b", "topic://t");
    net.cloud.topics.unsubscribe(
      net.cloud.topics.subscriptions(getTopicArn(net, "t"))[before]?.arn ?? "",
    );
    await net.run(2 * minuteMs);
    expect(await listFaults(net)).toEqual([expect.stringMatching(/lost.*link a:out/)]);
  });

  test("is reported if a change of its filter finds it gone before the tick does", async () => {
    const net = await simulate(pair(["t"], {}));
    await consume(net, "b", "topic://t");
    await net.run(63 * minuteMs);
    const { stateStore, control } = net.broker("a");
    const rows = subscriptionRows(stateStore, "topic://t");
    const stored = (await rows.read("link|a:out")) ?? expect.fail("no subscription");
    // An outdated policy makes the next reconciliation change it.
    await rows.write(
      stored.id,
      { ...stored.value, filter: { policy: "{}", combinations: 1 } as never },
      stored,
    );
    deleteSubscriptions(net, "t");
    vi.spyOn(control.subscriptions, "filter").mockRejectedValueOnce(new Error("NotFound"));
    await control.events.send([
      { to: control.identity.self, event: { event: "reconcile", destination: "topic://t" } },
    ]);
    await net.run(3 * minuteMs);
    expect(await listFaults(net)).toEqual([expect.stringMatching(/lost.*link a:out/)]);
  });

  test("is not suspected after a restore, if control removed it since the backup", async () => {
    const net = await simulate(pair(["t"]));
    const subscriber = await consume(net, "b", "topic://t");
    await net.run(20 * minuteMs);
    const restore = net.backUp("a");
    await subscriber.close();
    await net.run(5 * minuteMs);
    restore();
    const findUnlisted = vi.spyOn(net.broker("a").control.foreign, "findUnlisted");
    net.skip(minuteMs);
    await net.broker("a").tick();
    const lookupsBeforeRecovery = findUnlisted.mock.calls.length;
    await net.run(5 * minuteMs);
    expect([lookupsBeforeRecovery, await listFaults(net)]).toEqual([0, []]);
  });

  test("is looked for only after the tick has sent its other events", async () => {
    const net = await simulate(pair(["t"]));
    await consume(net, "b", "topic://t");
    await net.run(5 * minuteMs);
    const { foreign, events } = net.broker("a").control;
    const [send, findUnlisted] = [vi.spyOn(events, "send"), vi.spyOn(foreign, "findUnlisted")];
    net.skip(minuteMs);
    await net.broker("a").tick();
    expect(send).toHaveBeenCalledBefore(findUnlisted);
  });

  test("is restored even if the region's subscriptions cannot be listed", async () => {
    const net = await simulate(pair(["t"]));
    const subscriber = await consume(net, "b", "topic://t");
    await net.run(63 * minuteMs);
    vi.spyOn(net.broker("a").control.foreign, "findUnlisted").mockRejectedValue(new Error("no"));
    deleteSubscriptions(net, "t");
    await net.run(2 * minuteMs);
    net.publish("a", "topic://t", ["m"]);
    await net.run();
    expect(subscriber.bodies()).toEqual(["m"]);
  });

  test("takes one listing a minute to look for, and none without subscribers", async () => {
    const net = await simulate(pair(["t", "u"]));
    const findUnlisted = vi.spyOn(net.broker("a").control.foreign, "findUnlisted");
    await net.run(5 * minuteMs);
    expect(findUnlisted).not.toHaveBeenCalled();
    for (const topic of ["topic://t", "topic://u"]) await consume(net, "b", topic);
    await net.run(60 * minuteMs);
    findUnlisted.mockClear();
    const list = vi.spyOn(net.broker("a").control.foreign, "list");
    const query = vi.spyOn(net.broker("a").stateStore, "list");
    await net.run(20 * minuteMs);
    expect(query.mock.calls.filter(([kind]) => kind === "subscription").length).toBeLessThan(10);
    expect(findUnlisted).toHaveBeenCalledTimes(20);
    expect(list.mock.calls.length).toBeLessThanOrEqual(4);
  });
});
