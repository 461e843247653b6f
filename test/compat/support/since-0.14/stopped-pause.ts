import { expect } from "vitest";
import type { Scenario } from "../scenario.ts";
import { configureHistory, expectOpenMessagesOnce } from "../since-0.11/history.ts";
import { finishJob, promoteUntil } from "../since-0.11/stopped-jobs.ts";

const scheduledCount = 7;

/** Leaves a job with a `pause`, which has yet to serve its subscriptions and scheduled messages. */
export const pausedJobScenario: Scenario = {
  name: "stopped-pause",
  claim: "a promotion continues from its pause before the scheduled messages",
  configuration: configureHistory(),
  startsOnlyInRelease: true,
  async start(network) {
    // With so little memory, a job pauses for as few as seven scheduled messages.
    network.setVariables({ AWS_LAMBDA_FUNCTION_MEMORY_SIZE: "2" });
    const producer = await network.connect("us");
    for (let count = 0; count < scheduledCount; count += 1)
      await producer.send("orders", "tomorrow", { delayMs: 86_400_000 });
    return promoteUntil(network, ({ state }) => state?.pause?.stage === "dispatch", 1);
  },
  async finish(network, ids) {
    await finishJob(network);
    await expectOpenMessagesOnce(network, ids);
    const { items } = await (await network.connectAdmin("eu")).listScheduled({ broker: "eu" });
    expect(items).toHaveLength(scheduledCount);
  },
};
