import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { SpanMqConnection } from "../../client/index.ts";
import { currentCheckout } from "../compat/support/checkout.ts";
import { collectInto, type Inbox, waitForEmptyQueues } from "../compat/support/inbox.ts";
import { account, brokers, regions } from "../compat/support/queues.ts";
import { SteppedNetwork } from "../compat/support/stepped-network.ts";
import { extractRelease, hasCommit } from "../support/release.ts";

const release = "ddcf7073";
const settings = { account, queues: ["jobs"], topics: ["news"], subscriptionGrace: 0 };

describe.skipIf(!hasCommit(release))("a current producer and a client of 0.4", () => {
  let released: string;
  beforeAll(() => {
    released = realpathSync(mkdtempSync(join(tmpdir(), "spanmq-release-")));
    extractRelease(release, released);
  });
  afterAll(() => rmSync(released, { recursive: true }));

  test.for([
    { name: "brokers of 0.4", isUpgraded: false },
    { name: "stableMessageIds", isUpgraded: true },
  ])("exchange and cancel messages with $name", async ({ isUpgraded }) => {
    const checkout = isUpgraded ? currentCheckout : released;
    const configuration = {
      network: "compat",
      deployment: isUpgraded ? { stableMessageIds: true } : {},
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
        const near = (await network.connect("us", { checkout: released })) as SpanMqConnection;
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
});
