import { expect, test } from "vitest";
import { processControlBatch } from "../../../../../core/broker/control/batch.ts";
import type { DurableKey } from "../../../../../core/destination/durable-queue.ts";
import { connectionId } from "../../../../../core/ids.ts";
import type { ControlEvent } from "../../../../../core/model/events.ts";
import { buildClientPresence } from "../../../../../core/presence/consumers.ts";
import {
  createControlHarness,
  declareDestination,
  withApprovals,
} from "../../../../support/control-harness.ts";

const topic = "topic://prices";
const destination = { kind: "topic", name: "prices" } as const;
const durableKey: DurableKey = { clientID: "", subscriptionName: "workers" };

function report(durable: DurableKey, by: string, closed = false): ControlEvent {
  const consumers = [{ id: "c1", destination: topic, priority: 0, durable, shared: true } as const];
  const state = { connection: connectionId(by), counter: closed ? 2 : 1, consumers, closed };
  return { event: "connection", state };
}

/** A broker whose control events can be interrupted by another one, and are retried as by SQS. */
async function createBroker() {
  const { ports, stateStore } = await createControlHarness({ spanmqTopics: ["prices"] });
  await ports.resources.make({ kind: "destination", destination });
  await declareDestination(stateStore, topic);
  const pending: ControlEvent[] = [];
  const removed: string[] = [];
  let now = 0;

  async function run(event: ControlEvent, beforeWrite?: () => Promise<void>): Promise<void> {
    const observed: typeof ports = {
      ...ports,
      stateStore: {
        ...stateStore,
        write: async (...args) => {
          await beforeWrite?.();
          return stateStore.write(...args);
        },
      },
      events: {
        send: async (events) => {
          for (const sent of events)
            if (sent.event.event === "unsubscribe") pending.push(sent.event);
          return { dropped: 0 };
        },
      },
      resources: {
        ...ports.resources,
        remove: async (resource) => {
          if (resource.kind === "own-queue") removed.push(resource.queue);
        },
      },
    };
    const record = { ref: "r", event: await withApprovals(stateStore, event, now), sentAt: now };
    const [outcome] = await processControlBatch(observed, [record], now);
    if (outcome?.verdict === "retry") pending.push(event);
  }

  async function settle(...events: ControlEvent[]): Promise<void> {
    pending.push(...events);
    for (let event = pending.shift(); event; event = pending.shift()) {
      now += 1_000;
      expect(now, "the events keep being retried").toBeLessThan(60_000);
      await run(event);
    }
  }

  return { stateStore, removed, run, settle };
}

const races = [durableKey, { ...durableKey, transient: true } as const].flatMap((key) => {
  const [joins, closes] = [report(key, "old"), report(key, "old", true)];
  const removal: ControlEvent = { event: "unsubscribe", durable: key, madeAt: 1_000 };
  return [
    { rival: "another first member", before: [], event: joins, members: ["new", "old"] },
    { rival: "the last member's close", before: [joins], event: closes, members: ["new"] },
    { rival: "a removal", before: [joins, closes], event: removal, members: ["new"] },
  ].flatMap((race) =>
    [true, false].map((joinsFirst) => ({ ...race, key, joinsFirst, transient: !!key.transient })),
  );
});

test.for(races)(
  "a member that races with $rival gets the subscribed queue (transient $transient, first $joinsFirst)",
  async ({ key, before, event, members, joinsFirst }) => {
    const [outer, inner] = joinsFirst ? [report(key, "new"), event] : [event, report(key, "new")];
    // The inner event runs before each of the outer one's writes in turn, and finally after all.
    for (let point = 1, writes = 1; point <= writes + 1; point++) {
      const { stateStore, removed, run, settle } = await createBroker();
      await settle(...before);
      writes = 0;
      await run(outer, async () => {
        writes += 1;
        if (writes === point) await run(inner);
      });
      await settle(...(writes < point ? [inner] : []));

      const subscribed = await stateStore.list("subscription", topic);
      expect(subscribed, `write ${point}`).toMatchObject([{ value: { state: "subscribed" } }]);
      expect(await stateStore.list("durable", "")).toHaveLength(1);
      for (const member of members) {
        const stored = await stateStore.read("connection", "", member);
        const [presence] = stored ? buildClientPresence(stored.value, 0) : [];
        expect(subscribed[0]?.id, `write ${point}`).toBe(`own|${presence?.ownQueue}`);
        // Only an unsubscribe that wins deletes a queue whose name is then used again.
        if (key.transient || event.event !== "unsubscribe")
          expect(removed).not.toContain(presence?.ownQueue);
      }
    }
  },
);
