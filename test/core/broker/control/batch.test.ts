import { describe, expect, test } from "vitest";
import { processControlBatch } from "../../../../core/broker/control/batch.ts";
import { createSubscriptionRecord } from "../../../../core/broker/control/subscriptions/diff.ts";
import type { ControlPorts } from "../../../../core/broker/control-ports.ts";
import { findReadinessBlockers } from "../../../../core/broker/destinations/readiness.ts";
import { getSubscriptionId } from "../../../../core/broker/destinations/subscriptions.ts";
import { acquireLease } from "../../../../core/broker/state/lease.ts";
import { brokerId, connectionId, linkId } from "../../../../core/ids.ts";
import type { ControlEvent } from "../../../../core/model/events.ts";
import type { StateStore } from "../../../../core/model/state-store.ts";
import { createControlHarness, withApprovals } from "../../../support/control-harness.ts";
import { sha256 } from "../../../support/hash.ts";
import {
  createMemoryStateStore,
  type MemoryStateStore,
} from "../../../support/memory/state-store.ts";

const link = linkId(brokerId("a"), "to-b");
const queue = "queue://orders";

function records(events: readonly ControlEvent[]) {
  return events.map((event, index) => ({ ref: `r${index}`, event, sentAt: 0 }));
}

async function approvedRecords(stateStore: StateStore, events: readonly ControlEvent[]) {
  return records(await Promise.all(events.map((event) => withApprovals(stateStore, event, 0))));
}

function connectionEvent(connection: string, destination: string): ControlEvent {
  return {
    event: "connection",
    state: {
      connection: connectionId(connection),
      counter: 1,
      consumers: [{ id: "c1", destination, priority: 0 }],
      closed: false,
    },
  };
}

/** Returns a store that throws on every call after the given number of writes. */
function crashAfterWrites(writes: number, stateStore: MemoryStateStore): MemoryStateStore {
  let left = writes;
  const withCrash =
    <A extends readonly unknown[], R>(call: (...args: A) => Promise<R>) =>
    async (...args: A): Promise<R> => {
      if (left === 0) throw new Error("control died");
      return call(...args);
    };
  const write: MemoryStateStore["write"] = async (...args) => {
    const answer = await withCrash(stateStore.write)(...args);
    left -= 1;
    return answer as never;
  };
  return {
    ...stateStore,
    write,
    read: withCrash(stateStore.read) as typeof stateStore.read,
    list: withCrash(stateStore.list) as typeof stateStore.list,
  };
}

describe("a batch of control events", () => {
  test("is retried until the deployment has written the configuration", async () => {
    const { ports } = await createControlHarness();
    const outcomes = await processControlBatch(
      { ...ports, stateStore: createMemoryStateStore() },
      records([{ event: "probe", link }]),
      0,
    );
    expect(outcomes).toMatchObject([
      { ref: "r0", verdict: "retry", why: expect.stringContaining("deployment") },
    ]);
  });

  test("N05 is retried until a restored table has been recovered", async () => {
    const { ports } = await createControlHarness();
    const deployed: ControlEvent = { event: "deployed", version: 1 };
    await processControlBatch(ports, records([deployed]), 0);
    const restored = { ...ports, table: { tableId: async () => "restored" } };
    const outcomes = await processControlBatch(
      restored,
      await approvedRecords(ports.stateStore, [connectionEvent("x", queue), deployed]),
      0,
    );
    expect(outcomes.map(({ ref, verdict, why }) => [ref, verdict, why]).toSorted()).toEqual([
      ["r0", "retry", "the table was restored and recovery has not finished"],
      ["r1", "applied", undefined],
    ]);
    expect(
      await processControlBatch(
        restored,
        await approvedRecords(ports.stateStore, [connectionEvent("x", queue)]),
        0,
      ),
    ).toMatchObject([{ verdict: "applied" }]);
  });

  test("reports when a topic's SNS filter policy quota is exhausted", async () => {
    const { ports, stateStore } = await createControlHarness({ spanmqTopics: ["prices"] });
    const topic = "topic://prices";
    const filter = { selectors: ["kind = 'x'"], policy: "{}" };
    for (let n = 0; n < 200; n += 1) {
      const target = { to: "own-queue", queue: `x.${n}` } as const;
      const row = {
        ...createSubscriptionRecord(topic, { target }),
        state: "subscribed",
        arn: `arn ${n}`,
        filter,
      } as const;
      await stateStore.write("subscription", topic, getSubscriptionId(target), row, 0);
      const holder = {
        holder: `x/${n}`,
        destination: topic,
        priority: 0,
        count: 1,
        ownQueue: `x.${n}`,
        selector: "kind = 'x'",
      };
      await stateStore.write("presence", topic, `${topic}|x/${n}`, holder, 0);
    }
    const filteredConsumer: ControlEvent = {
      event: "connection",
      state: {
        connection: connectionId("y"),
        counter: 1,
        consumers: [{ id: "c1", destination: topic, priority: 0, selector: "kind = 'y'" }],
        closed: false,
      },
    };
    expect(
      await processControlBatch(
        ports,
        await approvedRecords(ports.stateStore, [filteredConsumer]),
        0,
      ),
    ).toEqual([
      {
        ref: "r0",
        event: "connection",
        verdict: "applied",
        why: expect.stringMatching(/^topic:\/\/prices has 200 filter policies.*: 1 more/),
      },
    ]);
  });

  test("reconciles a destination once, however many events refer to it", async () => {
    const { ports, cloud } = await createControlHarness();
    const created: string[] = [];
    const resources = {
      ...ports.resources,
      make: async (resource: object) => void created.push(JSON.stringify(resource)),
    };
    await processControlBatch(
      { ...ports, resources },
      await approvedRecords(ports.stateStore, [
        connectionEvent("x", queue),
        connectionEvent("y", queue),
        { event: "reconcile", destination: queue },
      ]),
      0,
    );
    expect([created.length, cloud.queues.arns()]).toEqual([1, []]);
  });

  test("retries a failed event with its reason and applies the others", async () => {
    const { ports, stateStore } = await createControlHarness();
    const probes = { send: () => Promise.reject(new Error("no credentials")) };
    const outcomes = await processControlBatch(
      { ...ports, probes },
      await approvedRecords(ports.stateStore, [
        connectionEvent("x", queue),
        { event: "probe", link },
        connectionEvent("y", queue),
      ]),
      0,
    );
    expect(outcomes.map(({ verdict, why }) => [verdict, why])).toEqual([
      ["applied", undefined],
      ["retry", "Error: no credentials"],
      ["applied", undefined],
    ]);
    expect(await stateStore.list("connection", "")).toHaveLength(2);
  });

  test("retries only the events whose destination failed to reconcile", async () => {
    const { ports } = await createControlHarness();
    const make = async ({ destination }: { readonly destination?: { readonly name: string } }) => {
      if (destination?.name === "orders") throw new Error("throttled");
    };
    const events = [
      connectionEvent("x", queue),
      connectionEvent("y", "queue://other"),
      connectionEvent("z", queue),
    ];
    const outcomes = await processControlBatch(
      { ...ports, resources: { ...ports.resources, make: (resource) => make(resource as never) } },
      await approvedRecords(ports.stateStore, events),
      0,
    );
    expect(outcomes.map(({ verdict }) => verdict)).toEqual(["retry", "applied", "retry"]);
  });

  test("drops a comparison when the peer does not respond, leaving it to the next tick", async () => {
    const { ports, stateStore } = await createControlHarness();
    await stateStore.write(
      "link",
      "",
      link,
      { link, state: "started", probedAt: 0, answeredAt: 1, lag: 0 },
      0,
    );
    const peers = { ...ports.peers, root: () => Promise.reject(new Error("timed out")) };
    const outcomes = await processControlBatch(
      { ...ports, peers },
      records([{ event: "sync-demand", link }]),
      0,
    );
    expect(outcomes).toMatchObject([
      { verdict: "dropped", why: expect.stringContaining("timed out") },
    ]);
  });

  test("keeps the highest version of duplicated or reordered acknowledgements", async () => {
    const { ports, stateStore } = await createControlHarness();
    const effective = (version: number): ControlEvent => ({
      event: "demand-ack",
      link,
      destination: queue,
      version,
    });
    await processControlBatch(
      ports,
      records([effective(5), effective(7), effective(7), effective(6)]),
      0,
    );
    expect((await stateStore.read("effective", queue, link))?.value).toEqual({ link, version: 7 });
  });
});

test("a consumer is not ready while another invocation holds its destination's lease", async () => {
  const { ports, stateStore } = await createControlHarness();
  const [event] = await approvedRecords(ports.stateStore, [connectionEvent("x", queue)]);
  const applyEvent = async (): Promise<unknown> =>
    (await processControlBatch(ports, event ? [event] : [], 0))[0]?.verdict;
  const waits = async () =>
    (await findReadinessBlockers(stateStore, sha256, connectionId("x"), 1, 60_000)).map(
      (wait) => wait.for,
    );
  const unprocessed = "control to process this connection";
  const lease = await acquireLease(stateStore, queue, 0);
  expect([await applyEvent(), await waits()]).toEqual(["retry", [unprocessed]]);
  await lease?.release();
  expect([await applyEvent(), await waits()]).toEqual([
    "applied",
    expect.not.arrayContaining([unprocessed]),
  ]);
});

describe("cleanup after a subscriber", () => {
  const topic = "topic://prices";
  const consumers = [{ id: "c1", destination: topic, priority: 0 }];
  const state = { connection: connectionId("x"), counter: 1, consumers, closed: false };

  test.for([
    { rule: "its connection closed", left: { ...state, counter: 2, closed: true } },
    {
      rule: "its connection closed without listing consumers",
      left: { ...state, counter: 2, closed: true, consumers: [] },
    },
    { rule: "it closed on an open connection", left: { ...state, counter: 2, consumers: [] } },
  ])("is complete wherever control crashed during registration: $rule", async ({ left }) => {
    for (let writes = 1; writes <= 6; writes += 1) {
      const { ports, stateStore, cloud } = await createControlHarness();
      const applyEvent = async (of: typeof state, at: number, to: ControlPorts = ports) =>
        processControlBatch(
          to,
          await approvedRecords(stateStore, [{ event: "connection", state: of }]),
          at,
        );
      await applyEvent(state, 0, { ...ports, stateStore: crashAfterWrites(writes, stateStore) });
      await applyEvent(left, 11_000); // The crashed invocation's lease has expired.
      await processControlBatch(
        ports,
        records([{ event: "reconcile", destination: topic }]),
        12_000,
      );
      await processControlBatch(ports, records([{ event: "expire", connection: "x" }]), 22_000);
      await processControlBatch(
        ports,
        records([{ event: "reconcile", destination: topic }]),
        80_000,
      );
      const remaining = [
        await stateStore.list("presence", topic),
        await stateStore.list("subscription", topic),
        cloud.queues.arns(),
      ];
      expect({ lives: writes, standing: remaining }).toEqual({
        lives: writes,
        standing: [[], [], []],
      });
    }
  });

  test("deletes the queues in its close event even if the restored table has no record of them", async () => {
    const { ports, cloud } = await createControlHarness();
    await ports.resources.make({ kind: "own-queue", queue: "x.c1.topic" });
    await processControlBatch(
      ports,
      await approvedRecords(ports.stateStore, [
        { event: "connection", state: { ...state, counter: 2, closed: true } },
      ]),
      0,
    );
    await processControlBatch(ports, records([{ event: "expire", connection: "x" }]), 12_000);
    expect(cloud.queues.arns()).toEqual([]);
  });
});

describe("a probe response", () => {
  const answer: ControlEvent = { event: "probe-reply", link, counter: 5, digest: "d" };

  test("triggers a demand comparison only when it starts the link", async () => {
    const { ports, takeEvents } = await createControlHarness();
    await processControlBatch(ports, records([answer]), 10);
    expect(takeEvents()).toEqual([{ to: "a", event: { event: "sync-demand", link } }]);
    await processControlBatch(ports, records([{ ...answer, counter: 6 }]), 11);
    expect(takeEvents()).toEqual([]);
  });

  test("is ignored for another broker's link", async () => {
    const { ports, stateStore, takeEvents } = await createControlHarness();
    await processControlBatch(
      ports,
      records([{ ...answer, link: linkId(brokerId("z"), "to-a") }]),
      10,
    );
    expect([await stateStore.list("link", ""), takeEvents()]).toEqual([[], []]);
  });
});
