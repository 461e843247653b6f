import { account, regions } from "./queues.ts";
import type { ReleasedBroker, ReleasedInput } from "./released-input.ts";

type BrokerKeys = Omit<ReleasedBroker, "region">;

/** Returns a network of the two linked brokers. */
export function configurePair(us: BrokerKeys, eu: BrokerKeys = us): ReleasedInput {
  return {
    network: "compat",
    brokers: {
      us: { account, region: regions.us, subscriptionGrace: 0, ...us },
      eu: { account, region: regions.eu, subscriptionGrace: 0, ...eu },
    },
    links: ["us <-> eu"],
  };
}
