// The times at which a broker adopted its network subscriptions.

import { expect, test } from "vitest";
import { recordAdoptions } from "../../core/broker/lifecycle/subscription-times.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { aBrokerConfig } from "../support/broker-config.ts";

const mail = { topic: "payments", selector: "kind = 'paid'" };
const at = (time: number) => ({ adoptedAt: { "queue://mail": time } });

function configure(subscriptions: NonNullable<NetworkInput["subscriptions"]>): BrokerConfig {
  const brokers = { us: { region: "us-east-1" } };
  const input = { network: "compat", defaults: { topics: ["payments"] }, subscriptions, brokers };
  return aBrokerConfig(input, "us");
}

test.for([
  ["no time for a subscription of 0.13", { mail }, {}, mail, {}],
  ["its own time for a new one", {}, {}, mail, at(5)],
  ["the stored time for an unchanged one", { mail }, at(2), mail, at(2)],
  ["its own time for a changed selector", { mail }, at(2), { topic: "payments" }, at(5)],
  ["no time for a removed one", { mail }, at(2), { ...mail, removed: true }, {}],
] as const)("a deployment stores %s", ([, before, times, after, expected]) => {
  const stored = { config: configure(before), ...times };
  const config = configure({ mail: after });
  expect(recordAdoptions(stored, config, 5)).toEqual(expected);
});
