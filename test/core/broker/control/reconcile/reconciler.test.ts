import { describe, expect, test } from "vitest";
import { handleDemandHint } from "../../../../../core/broker/control/demand/sync.ts";
import { reconcileDestination } from "../../../../../core/broker/control/reconcile/reconciler.ts";
import {
  getPresenceId,
  getPresenceScope,
} from "../../../../../core/broker/destinations/snapshot.ts";
import { destinationRows } from "../../../../../core/broker/state/rows.ts";
import { getDemandBucket, withBucketBumped } from "../../../../../core/demand/publish.ts";
import { toDestination } from "../../../../../core/destination/destination.ts";
import { type BrokerId, brokerId, linkId } from "../../../../../core/ids.ts";
import { createLinkRecord } from "../../../../../core/link/link.ts";
import type { ResourceManager } from "../../../../../core/ports/resources.ts";
import type { Subscriptions } from "../../../../../core/ports/subscriptions.ts";
import { aGroup, aLinkFrom } from "../../../../support/a-connector.ts";
import { createControlHarness } from "../../../../support/control-harness.ts";
import { sha256 } from "../../../../support/hash.ts";
import {
  createMemoryPeerDemand,
  createMemoryStateStore,
} from "../../../../support/memory/state-store.ts";

const [b, c] = [brokerId("b"), brokerId("c")];

/** Sets up broker a with demand from peers b and c. AWS calls listed in `refused` fail. */
async function setUpRemoteDemand(destination: string) {
  const world = await createControlHarness();
  const { stateStore, config } = world;
  const broker = {
    ...world.broker,
    config: { ...config, connectors: [...config.connectors, aLinkFrom("a", "c")] },
  };
  const bucket = getDemandBucket(destination, sha256);
  const peerStores = new Map([b, c].map((to) => [to, createMemoryStateStore(`table-${to}`)]));
  for (const [to, table] of peerStores) {
    const groups = [aGroup("", { origin: to })];
    await table.write(
      "demand",
      bucket,
      destination,
      { destination, version: 1, groups, announced: 1 },
      0,
    );
    await table.write("root", "", "root", withBucketBumped(undefined, bucket, `table-${to}`), 0);
    const link = linkId(brokerId("a"), `to-${to}`);
    await stateStore.write(
      "link",
      "",
      link,
      { ...createLinkRecord(link), state: "started", answeredAt: 1 },
      0,
    );
  }
  const refused = new Set<string>();
  const throwIfRejected = (what: string): void => {
    if (refused.has(what)) throw new Error("Rate exceeded");
  };
  const resources: ResourceManager = {
    ...world.ports.resources,
    make: async (created) => {
      throwIfRejected(created.kind);
      await world.ports.resources.make(created);
    },
  };
  const subscriptions: Subscriptions = {
    ...world.ports.subscriptions,
    subscribe: async ({ name }, target) => {
      if (target.to === "link") throwIfRejected(target.link);
      return { arn: `${name} ${target.to}` };
    },
    filter: async () => {},
  };
  const ports = {
    ...world.ports,
    resources,
    subscriptions,
    peers: createMemoryPeerDemand(peerStores),
  };
  const hint = (from: BrokerId) =>
    handleDemandHint(ports, broker, { event: "demand-changed", from, destination, version: 1 });
  const hintReconciles = async (from: BrokerId): Promise<boolean> =>
    (await hint(from)).destinations.includes(destination);
  for (const from of [b, c]) await hint(from);
  world.takeEvents();
  return {
    ...world,
    refused,
    judge: (now: number) => reconcileDestination(ports, broker, destination, false, now),
    isJudgedAgain: hintReconciles,
  };
}

describe("while creating one of a destination's resources fails", () => {
  test("a hint triggers reconciliation even for acknowledged demand", async () => {
    const queue = "queue://orders";
    const {
      stateStore,
      refused,
      judge,
      isJudgedAgain: hintReconciles,
    } = await setUpRemoteDemand(queue);
    const consumer = {
      destination: queue,
      holder: "conn/c1",
      priority: 0,
      count: 1,
      ownQueue: "conn.c1",
      leaseUntil: 90_000,
    };
    await stateStore.write(
      "presence",
      getPresenceScope(queue),
      getPresenceId(consumer),
      consumer,
      0,
    );
    refused.add("own-queue");
    for (const now of [0, 60_000]) {
      await expect(judge(now)).rejects.toThrow("Rate exceeded");
      expect(await hintReconciles(b)).toBe(true);
    }
    refused.clear();
    for (const now of [61_000, 80_000]) await judge(now);
    expect(await hintReconciles(b)).toBe(false);
  });

  test("only demand that took effect is acknowledged", async () => {
    const {
      refused,
      judge,
      takeEvents,
      isJudgedAgain: hintReconciles,
    } = await setUpRemoteDemand("topic://prices");
    refused.add("a:to-c");
    for (const now of [0, 60_000]) expect((await judge(now)).warning).toMatch("Rate exceeded");
    const events = takeEvents().filter(({ event }) => event.event === "demand-ack");
    expect(events).toMatchObject([
      { to: b, event: { event: "demand-ack", link: "a:to-b", version: 1 } },
    ]);
    refused.clear();
    for (const now of [61_000, 80_000]) await judge(now);
    const toC = takeEvents().filter(({ to }) => to === c);
    expect(toC).toMatchObject([{ event: { event: "demand-ack", link: "a:to-c", version: 1 } }]);
    expect([await hintReconciles(b), await hintReconciles(c)]).toEqual([false, false]);
  });
});

// CDK code can declare such names, with a warning. Each matches itself and the other.
test("reconciles a declared queue whose name is a pattern only once", async () => {
  const queues = ["orders.new", "orders.*", "orders.>"];
  const { ports, broker, stateStore } = await createControlHarness({ queues });
  for (const name of queues) {
    const key = `queue://${name}`;
    await destinationRows(stateStore).write(
      key,
      { destination: toDestination(key), owner: "declared", madeAt: 0 },
      undefined,
    );
  }
  const leased: string[] = [];
  const write: typeof stateStore.write = (kind, scope, id, value, revision) => {
    if (kind === "lease" && value !== undefined && leased.push(id) > 10)
      throw new Error(`endless reconciliation: ${leased}`);
    return stateStore.write(kind, scope, id, value, revision);
  };
  const counting = { ...ports, stateStore: { ...stateStore, write } };
  await reconcileDestination(counting, broker, "queue://orders.*", false, 1);
  expect(leased).toEqual(["queue://orders.*", "queue://orders.new"]);
});
