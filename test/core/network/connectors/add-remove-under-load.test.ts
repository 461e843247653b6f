import * as fc from "fast-check";
import { expect, test } from "vitest";
import { minuteMs } from "../../../support/durations.ts";
import { runsReleaseTests } from "../../../support/release-only.ts";
import { bodies, simulate } from "../../../support/simulator/network.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";

const orders = "queue://orders";
const brokers = { a: { queues: ["orders"] }, b: { queues: ["orders"] } };
const local = networkOf(
  "a -> b",
  {},
  { brokers: { ...brokers, a: { ...brokers.a, networkConnectors: [] } } },
);
const networked = networkOf("a -> b", {}, { brokers });
const removed = networkOf("a -> b", { removed: true }, { brokers });

/** Milliseconds to wait before deploying a configuration to a, and then to b. */
const pauses = fc.array(fc.integer({ min: 1, max: 5 * minuteMs }), { minLength: 2, maxLength: 2 });

test("adding and removing a connector under load keeps the queue's address and delivers each message once", async () => {
  await fc.assert(
    fc.property(pauses, pauses, fc.boolean(), async (addDelays, removeDelays, isConsumedHere) => {
      const net = await simulate(local);
      const address = net
        .broker("a")
        .where.queueOf({ to: "queue", destination: { kind: "queue", name: "orders" } }).arn;
      const localClient = net.connect("a");
      await localClient.consume(orders);
      const remoteClient = net.connect("b");
      await remoteClient.consume(orders);
      await net.run();
      const sent: string[] = [];
      const load = async (ms: number) => {
        for (let round = 0; round < 4; round += 1) {
          const [routed, direct] = [
            bodies(`routed${sent.length}`, 3),
            bodies(`direct${sent.length}`, 3),
          ];
          net.send("a", orders, routed);
          net.sendDirect("a", orders, direct);
          sent.push(...routed, ...direct);
          await net.run(Math.ceil(ms / 4));
        }
      };
      const deploy = async (input: typeof local, [first = 1, second = 1]: readonly number[]) => {
        await load(first);
        expect(await net.redeploy("a", input)).toBeUndefined();
        await load(second);
        expect(await net.redeploy("b", input)).toBeUndefined();
      };
      await load(minuteMs);
      expect([localClient.received.length, remoteClient.received.length]).toEqual([sent.length, 0]);
      if (!isConsumedHere) await localClient.close();
      await deploy(networked, addDelays);
      await load(5 * minuteMs);
      expect(remoteClient.received.length).toBeGreaterThan(0);
      await deploy(removed, removeDelays);
      await net.run(15 * minuteMs);
      await load(minuteMs);
      const crossed = remoteClient.received.length;
      await deploy(local, removeDelays);
      await load(5 * minuteMs);
      expect(remoteClient.received.length).toBe(crossed);
      const last = net.connect("a");
      await last.consume(orders);
      await net.run(5 * minuteMs);
      expect(
        net
          .broker("a")
          .where.queueOf({ to: "queue", destination: { kind: "queue", name: "orders" } }).arn,
      ).toBe(address);
      expect(
        [localClient, remoteClient, last].flatMap((client) => client.bodies()).toSorted(),
      ).toEqual(sent.toSorted());
      expect(net.problems()).toEqual([]);
    }),
    { numRuns: runsReleaseTests ? 10 : 3 },
  );
});
