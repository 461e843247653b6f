import { expect, test, vi } from "vitest";
import { simulate } from "../../../support/simulator/network.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";

const jobs = "queue://jobs";

/** Leaves the message `m` in the private queue of an exclusive consumer that has just closed. */
async function sendToClosedOwner() {
  const net = await simulate(networkOf("a -> b"));
  const owner = await net.startConsumer("a", jobs, { exclusive: true });
  const next = await net.startConsumer("a", jobs, { exclusive: true });
  await net.run(20_000);
  net.send("a", jobs, ["fills the cache"]);
  await net.run(100);
  await owner.close();
  await net.run(100);
  net.send("a", jobs, ["m"]);
  await net.run(100);
  expect(next.bodies()).toEqual([]);
  return { net, next };
}

test("a message that a cached view routes to a closed owner moves on without a tick", async () => {
  const { net, next } = await sendToClosedOwner();
  await net.run(3_000);
  expect(next.bodies()).toEqual(["m"]);
});

test("only the tick retries a failed send from a closed owner's queue", async () => {
  const { net, next } = await sendToClosedOwner();
  const { ports, rounds } = net.broker("a");
  const send = vi
    .spyOn(ports.targets, "sendBatch")
    .mockImplementation(async (requests) =>
      requests.map(() => ({ status: "rejected", cause: "throttled", why: "slow down" })),
    );
  const earlierCount = rounds.length;
  await net.run(25_000);
  expect(rounds.slice(earlierCount).filter(({ queue }) => queue.to === "private")).toHaveLength(1);
  send.mockRestore();
  await net.run(70_000);
  expect(next.bodies()).toEqual(["m"]);
});
