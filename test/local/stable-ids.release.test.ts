import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Client } from "../../client/index.ts";
import { currentCheckout } from "../compat/support/checkout.ts";
import { collectInto, type Inbox, waitForEmptyQueues } from "../compat/support/inbox.ts";
import { configurePair } from "../compat/support/pair.ts";
import { account, type Broker, brokers, regions } from "../compat/support/queues.ts";
import { SteppedNetwork } from "../compat/support/stepped-network.ts";
import { extractRelease, hasCommit, releases, type Version } from "../support/release.ts";

const settings = { account, queues: ["jobs"], topics: ["news"], subscriptionGrace: 0 };
const deployment = { stableMessageIds: true };

/** Returns a checkout of a release that lasts until the test ends. */
function checkOut(version: Version): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "spanmq-release-")));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  extractRelease(releases[version], folder);
  return folder;
}

describe.skipIf(!hasCommit(releases["0.1"]))("a current producer and released clients", () => {
  test.for([
    { name: "brokers of 0.4", isUpgraded: false },
    { name: "stableMessageIds", isUpgraded: true },
  ])("exchange and cancel messages with $name", async ({ isUpgraded }) => {
    const released = checkOut("0.4");
    const checkout = isUpgraded ? currentCheckout : released;
    const configuration = {
      network: "compat",
      deployment: isUpgraded ? deployment : {},
      brokers: { us: { ...settings, region: regions.us }, eu: { ...settings, region: regions.eu } },
      links: ["us <-> eu"],
    };
    const brokerCheckouts = { us: checkout, eu: checkout };
    await SteppedNetwork.run(
      { checkout: currentCheckout, brokerCheckouts, configuration },
      async (network) => {
        for (const broker of brokers) await network.deploy(broker, "Create");
        await network.runFor(4);
        const producer = await network.connect("us", { checkout: currentCheckout });
        const near = (await network.connect("us", { checkout: released })) as Client;
        const far = await network.connect("eu", { checkout: released });
        const inbox: Inbox = {};
        await network.runDuring(far.consume("jobs", collectInto(inbox, "queue")));
        await network.runDuring(far.subscribe("news", collectInto(inbox, "far")));
        await network.runDuring(near.subscribe("news", collectInto(inbox, "near")));
        await network.tick();

        const sent = await producer.send("jobs", "m");
        const published = await producer.publish("news", "m");
        const scheduled = await producer.send("jobs", "m", { delayMs: 2_000 });
        await near.cancelScheduled("queue://jobs", scheduled);
        await network.runFor(6);
        expect(await waitForEmptyQueues(network)).toEqual([]);
        expect(inbox).toMatchObject({
          queue: [{ id: sent }],
          far: [{ id: published }],
          near: [{ text: "m" }],
        });
        // No broker signs this copy, and 0.4 ignores its token. That is why the setting is opt-in.
        expect(inbox.near?.[0]?.id === published).toBe(!isUpgraded);
      },
    );
  });

  test("exchange a publish whose header has a token", async () => {
    // Version 0.1 cannot read a header in base64.
    const configuration = {
      ...configurePair(settings),
      deployment,
      headerEncoding: "json" as const,
    };
    await SteppedNetwork.run({ checkout: currentCheckout, configuration }, async (network) => {
      for (const broker of brokers) await network.deploy(broker, "Create");
      const inbox: Inbox = {};
      for (const version of ["0.1", "0.2", "0.3"] as const) {
        const subscriber = await network.connect("us", { checkout: checkOut(version) });
        await network.runDuring(subscriber.subscribe("news", collectInto(inbox, version)));
      }
      await network.tick();
      const producer = await network.connect("us");
      await producer.publish("news", "m", { type: "t" });
      expect(await waitForEmptyQueues(network)).toEqual([]);
      const messages = [{ text: "m", type: "t" }];
      expect(inbox).toMatchObject({ "0.1": messages, "0.2": messages, "0.3": messages });
    });
  });

  test("write copies and receipts of queue messages that match", async () => {
    const queues = ["sync", "async"] as const;
    const destinationPolicies = queues.map((mode) => ({
      destination: `queue://${mode}`,
      standby: { broker: "eu", mode },
    }));
    const declared = { queues: [...queues] };
    const configuration = {
      ...configurePair({ ...declared, destinationPolicies }, declared),
      deployment,
    };
    await SteppedNetwork.run({ checkout: currentCheckout, configuration }, async (network) => {
      async function consumeAll(broker: Broker, checkout: string): Promise<string[]> {
        const consumer = await network.connect(broker, { checkout });
        const ids: string[] = [];
        for (const queue of queues)
          await network.runDuring(consumer.consume(queue, ({ id }) => void ids.push(id)));
        await network.runFor(4);
        expect(await waitForEmptyQueues(network, new RegExp(`^(?!${broker} q-)`))).toEqual([]);
        await network.runDuring(consumer.close());
        return ids.sort();
      }
      for (const broker of brokers) await network.deploy(broker, "Create");
      await network.tick();
      const producer = await network.connect("us");
      const sendAll = () => Promise.all(queues.map((queue) => producer.send(queue, "m")));
      const consumed = await sendAll();
      expect(await consumeAll("us", checkOut("0.4"))).toEqual(consumed.sort());
      const waiting = await sendAll();
      await network.runFor(10);

      network.pausedQueues = /^us /;
      const admin = await network.connectAdmin("eu");
      await network.runDuring(admin.promote({ from: "us", to: "eu" }), 2_000);
      expect(await consumeAll("eu", currentCheckout)).toEqual(waiting.sort());
    });
  });
});
