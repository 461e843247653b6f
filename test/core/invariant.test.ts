import { expect, test } from "vitest";
import { processInWaves } from "../../core/delivery/waves.ts";
import { simulate } from "../support/simulator/network.ts";

test("a broken invariant fails the simulation, but not the code that broke it", async () => {
  const net = await simulate({ network: "test", brokers: { a: { region: "us-east-1" } } });
  const results = await processInWaves([{ group: "g" }, { group: "g" }], async () => ["sent"], {
    processRun: async () => ["failed", "sent"],
    blocksGroup: (result) => result === "failed",
    onBlocked: () => "failed",
    hasTimeLeft: () => true,
    onOutOfTime: () => "failed",
  });
  expect(results).toEqual(["failed", "sent"]);
  await expect(net.run()).rejects.toThrow("broken invariant: nothing passes a blocked item");
});
