// Version 0.1 is upgraded one broker at a time, with its applications stopped.

import { describe, expect, test } from "vitest";
import { hasCommit, releases } from "../../support/release.ts";
import { currentCheckout } from "../support/checkout.ts";
import { readFixture } from "../support/fixtures.ts";
import { collectInto, type Inbox, waitForEmptyQueues } from "../support/inbox.ts";
import { restoreSnapshot, type Snapshot } from "../support/snapshot.ts";
import { SteppedNetwork } from "../support/stepped-network.ts";
import { testStoredMessages } from "../support/stored-state-suite.ts";
import { useRelease } from "../support/use-release.ts";
import { configuration, durableSubscriptions, sendPlain } from "../support/write-scenario.ts";

const commit = releases["0.1"];
const checkout = useRelease("0.1");

describe.runIf(hasCommit(commit))("after an upgrade in turn", () =>
  testStoredMessages(commit, upgradeInTurn),
);

test("a redrive delivers the topic messages that a broker of 0.1 could not read", async () => {
  const snapshot = readFixture<Snapshot>(commit, "stored-state");
  const options = { checkout: currentCheckout, configuration, startMs: snapshot.takenAtMs };
  await SteppedNetwork.run(options, async (network) => {
    await restoreSnapshot(network, snapshot);
    await sendPlain(network, "us", "sys-ingress", "crossing", {
      destination: { DataType: "String", StringValue: "topic://prices" },
      kind: { DataType: "String", StringValue: "fx" },
    });
    await upgradeInTurn(network);

    const admin = await network.connectAdmin("eu");
    const result = await network.runDuring(admin.redrive({ broker: "eu", queue: "system" }));
    expect(result).toMatchObject({ redriven: 1, failed: [], complete: true });

    const inbox: Inbox = {};
    const clients = { us: await network.connect("us"), eu: await network.connect("eu") };
    for (const { broker, topic, name, options } of durableSubscriptions) {
      const handler = collectInto(inbox, name);
      await network.runDuring(clients[broker].subscribeDurable(topic, name, handler, options));
    }
    expect(await waitForEmptyQueues(network, /^(?!.. s-durable|eu sys-dead)/)).toEqual([]);
    const receivers = Object.entries(inbox).flatMap(([name, messages]) =>
      messages.filter(({ text }) => text === "crossing").map(() => name),
    );
    expect(receivers).toEqual(["local", "remote", "second"]);
  });
});

/** The waiting messages of `us` cross the link while `eu` still runs 0.1. */
async function upgradeInTurn(network: SteppedNetwork): Promise<void> {
  network.replaceCode("eu", checkout);
  await network.runFor(2);
  await network.deploy("us", "Update");
  await network.tickFor(3);
  network.replaceCode("eu", currentCheckout);
  await network.deploy("eu", "Update");
  await network.runFor(2);
}
