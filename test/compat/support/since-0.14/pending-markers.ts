import { configurePair } from "../pair.ts";
import { physicalName } from "../queues.ts";
import { type Scenario, upgradeBrokers } from "../scenario.ts";
import { expectPromotedOrders } from "../since-0.13/promoted.ts";

const delayMs = 10 * 60_000;
const queues = ["orders"];
const standby = { broker: "eu", mode: "sync", onFailure: "continue" } as const;
const denied = { status: 400, body: { __type: "AccessDeniedException" } };

/** Leaves two cancellations that the standby lacks: among the pending copies, and in the ingress queue. */
export const pendingMarkerScenario: Scenario = {
  name: "pending-markers",
  claim: "a broker tells its standby of the cancellations that it has queued",
  configuration: configurePair(
    { queues, destinationPolicies: [{ destination: "queue://orders", standby }] },
    { queues },
  ),
  async start(network) {
    const producer = await network.connect("us", { onProblem: () => {} });
    const schedule = (text: string) => producer.send("orders", text, { delayMs });
    const kept = await schedule("kept");
    const cancelled = [await schedule("pending"), await schedule("in the ingress queue")];
    network.onCall = ({ action, input }) =>
      action === "UpdateItem" && input.TableName === physicalName("eu", "sys-audit")
        ? denied
        : undefined;
    for (const id of cancelled) {
      await network.runFor(10);
      await producer.cancelScheduled("queue://orders", id);
    }
    return { kept };
  },
  async finish(network, ids) {
    await upgradeBrokers(network);
    await network.tickFor(2);
    network.advanceClock(delayMs);
    await expectPromotedOrders(network, ids);
  },
};
