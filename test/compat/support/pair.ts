import type { NetworkInput } from "../../../infra/index.ts";
import { account, regions } from "./queues.ts";

type BrokerKeys = Omit<NetworkInput["brokers"][string], "region">;

/** Returns a network of the two linked brokers. */
export function configurePair(us: BrokerKeys, eu: BrokerKeys = us): NetworkInput {
  return {
    network: "compat",
    brokers: {
      us: { account, region: regions.us, subscriptionGrace: 0, ...us },
      eu: { account, region: regions.eu, subscriptionGrace: 0, ...eu },
    },
    links: ["us <-> eu"],
  };
}
