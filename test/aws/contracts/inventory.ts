import { describe, expect, test } from "vitest";
import { getQueueEndpoint } from "../../../aws/addresses.ts";
import type { Resource } from "../../../core/ports/resources.ts";
import type { BrokerInWorld, OpenWorld } from "../../support/worlds/world.ts";

const orders: Resource = { kind: "destination", destination: { kind: "queue", name: "orders" } };
const prices: Resource = { kind: "destination", destination: { kind: "topic", name: "prices" } };
const inbox: Resource = { kind: "own-queue", queue: "c1/1" };

export function inventoryContract(name: string, open: OpenWorld) {
  return describe(`ResourceInventory contract: ${name}`, () => {
    const setUpWorld = async () => {
      const world = await open();
      for (const resource of [orders, prices, inbox]) {
        await world.us.resources.make(resource);
        await world.eu.resources.make(resource);
      }
      return world;
    };
    const namesOf = async ({ inventory }: BrokerInWorld) =>
      (await inventory.list()).map(({ service, name: named }) => `${service} ${named}`).toSorted();
    const allOf = ({ where: { own } }: BrokerInWorld) =>
      [
        `sns ${own.topic("prices")}`,
        `sqs ${own.queue("orders")}`,
        `sqs ${own.clientQueue("c1/1")}`,
      ].toSorted();

    test("lists only the broker's own queues and topics", async () => {
      const { us, eu } = await setUpWorld();
      expect([await namesOf(us), await namesOf(eu)]).toEqual([allOf(us), allOf(eu)]);
    });

    test("omits system, declared and third-party resources with matching names", async () => {
      const { us, make } = await setUpWorld();
      const { own } = us.where;
      for (const queue of [own.ingressQueue, own.queue("declared"), own.clientQueue("by.hand")])
        await make(getQueueEndpoint(own, queue));
      await make(us.where.topicOf({ kind: "topic", name: "declared" }));
      expect(await namesOf(us)).toEqual(allOf(us));
    });

    test("omits a declared resource even after control tried to create it", async () => {
      const { us, make } = await open();
      await make(getQueueEndpoint(us.where.own, us.where.own.queue("orders")));
      await us.resources.make(orders);
      expect(await namesOf(us)).toEqual([]);
    });

    test("deletes only the given resource and its subscriptions, idempotently", async () => {
      const { us, eu } = await setUpWorld();
      await us.subscriptions.subscribe(
        { kind: "topic", name: "prices" },
        { to: "own-queue", queue: "c1/1" },
      );
      const things = await us.inventory.list();
      for (const thing of [...things, ...things]) await us.inventory.remove(thing);
      expect([await namesOf(us), await namesOf(eu)]).toEqual([[], allOf(eu)]);
    });
  });
}
