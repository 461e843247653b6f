import type { Scenario } from "../scenario.ts";
import { commitScenario, finishCommit, leaveCommit } from "../since-0.7/commits.ts";

/** Leaves a commit with more inputs than one DynamoDB transaction can mark. Two have early markers. */
export const largeCommitScenario: Scenario = {
  name: "large-commit",
  claim: "a gateway does not deliver an input again that has an early marker",
  configuration: commitScenario.configuration,
  async start(network) {
    const ids = await leaveCommit(network, {}, 100);
    // A snapshot keeps no sender, so control would refuse the gateway's last report once restored.
    await network.runUntilIdle();
    // A gateway looks for an early marker only if its input can be a repeat, as a late one can.
    network.advanceClock(10 * 60_000);
    return ids;
  },
  finish: (network) => finishCommit(network, {}),
};
