import { expect } from "vitest";
import { configurePair } from "../pair.ts";
import { listTexts, type Scenario, upgradeBrokers } from "../scenario.ts";
import { readSubscriptions } from "../since-0.11/history.ts";

const topics = ["prices"];
const standby = { broker: "eu", mode: "sync", onFailure: "fail" } as const;

/** Leaves the copy of an event that a move has given to one of its target's two subscriptions. */
export const movedCopyScenario: Scenario = {
  name: "moved-copy",
  claim: "a promotion recovers a moved event only for the subscription that moved",
  configuration: configurePair(
    { topics, destinationPolicies: [{ destination: "topic://prices", standby }] },
    { topics },
  ),
  async start(network) {
    await readSubscriptions(network, "eu", ["moved"]);
    await readSubscriptions(network, "us", ["other"]);
    await network.tick();
    await (await network.connect("eu")).publish("prices", "unread");
    await network.runFor(10);
    await readSubscriptions(network, "us", ["other"]);
    const admin = await network.connectAdmin("eu");
    const request = { from: "eu", to: "us", clientID: "app", subscriptionName: "moved" };
    // A longer `settleMs` makes the move poll on a timer that never fires.
    const moving = admin.moveDurable({ ...request, settleMs: 0 });
    expect(await network.runDuring(moving, 400)).toEqual({ moved: 1 });
    await network.tick();
    return {};
  },
  async finish(network) {
    await upgradeBrokers(network);
    await network.tickFor(1);
    network.pausedQueues = /^us /;
    const admin = await network.connectAdmin("eu");
    await network.runDuring(admin.promote({ from: "us", to: "eu" }), 4_000);
    const inbox = await readSubscriptions(network, "eu", ["moved", "other"]);
    expect(listTexts(inbox)).toEqual({ moved: ["unread: promoted"], other: [] });
  },
};
