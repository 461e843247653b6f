// The copies of a waiting event stay renewed while the two brokers run different releases.

import { expect, test } from "vitest";
import { dayMs } from "../../../core/delivery/retention.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { type Broker, regions } from "../support/queues.ts";
import type { ReleasedInput } from "../support/released-input.ts";
import { useRelease } from "../support/use-release.ts";
import { deployRelease, skip } from "./account.ts";
import { connectClient } from "./applications.ts";

const previous = useRelease();
const hourMs = 3_600_000;
const prices = "topic://prices";
const destinationPolicies = [{ destination: prices, standby: { broker: "eu", mode: "sync" } }];
const input = {
  network: "shop",
  defaults: { topics: ["prices"] },
  brokers: { us: { region: regions.us, destinationPolicies }, eu: { region: regions.eu } },
  links: ["us <-> eu"],
} as ReleasedInput;

async function skipDays(days: number): Promise<void> {
  for (let day = 0; day < days; day += 4) await skip(Math.min(4, days - day) * dayMs);
}

/** Runs the previous release, where an event waits for the subscription `older`, and `younger` came after it. */
async function start() {
  const account = await deployRelease(previous, input);
  const { deployed, grant } = account;

  async function connect(broker: Broker) {
    const role = await grant(deployed[broker], broker, { send: [prices], consume: [prices] });
    return connectClient(deployed[broker], role, broker);
  }

  async function visit(broker: Broker, subscription: string): Promise<string[]> {
    const texts: string[] = [];
    const client = await connect(broker);
    await client.subscribeDurable("prices", subscription, ({ text }) => void texts.push(text));
    await client.ready();
    await sleep(10_000);
    await client.close();
    return texts;
  }

  await visit("us", "older");
  const publisher = await connect("us");
  await publisher.publish("prices", "waiting");
  await publisher.close();
  await sleep(60_000);
  await visit("us", "younger");
  await skip(2 * hourMs);
  await sleep(600_000);

  return {
    ...account,
    countRenewals: () =>
      account.calls.filter(({ input }) => JSON.stringify(input).includes("isRenewal")).length,
    async expectPromotionToRecover(): Promise<void> {
      await account.failOver();
      expect([await visit("eu", "older"), await visit("eu", "younger")]).toEqual([["waiting"], []]);
    },
  };
}

test.for(["us", "eu"] as const)(
  "renewals continue from the previous release when only %s is upgraded",
  async (broker) => {
    const { upgrade, countRenewals, expectPromotionToRecover } = await start();
    await upgrade(broker);

    await skipDays(8);

    expect(countRenewals()).toBeGreaterThan(0);
    await expectPromotionToRecover();
  },
);

test("a standby of the previous release still renews after an early rollback", async () => {
  const { aws, upgrade, expectPromotionToRecover } = await start();
  const fail = () => Promise.reject(new Error("planned failure"));
  await expect(upgrade("eu", { beforeGuard: fail })).rejects.toThrow(/^planned failure/);
  aws.fail(regions.us, "error");

  await skipDays(20);

  await expectPromotionToRecover();
});
