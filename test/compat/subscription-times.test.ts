// The times at which a broker adopted its network subscriptions, and what 0.13 makes of a replay.

import { expect, test } from "vitest";
import { recordAdoptions } from "../../core/broker/lifecycle/subscription-times.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { brokerId } from "../../core/ids.ts";
import { currentCheckout, importFrom } from "./support/checkout.ts";
import { useRelease } from "./support/use-release.ts";

const previous = useRelease("0.13");
const mail = { topic: "payments", selector: "kind = 'paid'" };
const at = (time: number) => ({ adoptedAt: { "queue://mail": time } });

async function configure(checkout: string, subscriptions: object): Promise<BrokerConfig> {
  const { parseNetworkOrThrow } = await importFrom(checkout, "infra/network/read-network.ts");
  const { getBrokerConfig } = await importFrom(checkout, "core/config/network.ts");
  const brokers = { us: { region: "us-east-1" } };
  const input = { network: "compat", defaults: { topics: ["payments"] }, subscriptions, brokers };
  return getBrokerConfig(parseNetworkOrThrow(input), brokerId("us"));
}

test.for([
  ["no time for a subscription of 0.13", { mail }, {}, mail, {}],
  ["its own time for a new one", {}, {}, mail, at(5)],
  ["the stored time for an unchanged one", { mail }, at(2), mail, at(2)],
  ["its own time for a changed selector", { mail }, at(2), { topic: "payments" }, at(5)],
  ["no time for a removed one", { mail }, at(2), { ...mail, removed: true }, {}],
] as const)("a deployment stores %s", async ([, before, times, after, expected]) => {
  const stored = { config: await configure(previous, before), ...times };
  const config = await configure(currentCheckout, { mail: after });
  expect(recordAdoptions(stored, config, 5)).toEqual(expected);
});

test("0.13 runs a replay's request without its new fields", async () => {
  const { jobRequestSchema } = await importFrom(previous, "core/standby/job-request.ts");
  const job = { job: "replay", id: "a", from: "us", destination: "topic://t", since: 1, until: 2 };
  const added = { prefersPrimary: true, history: { liveAt: 2 } };
  expect(jobRequestSchema.parse({ ...job, ...added })).toEqual(job);
});
