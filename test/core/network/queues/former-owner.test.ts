import { expect, test } from "vitest";
import { simulate } from "../../../support/simulator/network.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";

const jobs = "queue://jobs";

test("a message that a cached view routes to a closed owner moves on without a tick", async () => {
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
  await net.run(3_000);
  expect(next.bodies()).toEqual(["m"]);
});
