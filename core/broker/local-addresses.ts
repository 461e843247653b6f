import type { BrokerConfig } from "../config/broker-config.ts";
import { type Addresses, getBrokerAddresses } from "../destination/addresses.ts";
import type { Hash } from "../message/message.ts";

/** Returns the resource names of the broker that a configuration belongs to. */
export function getLocalAddresses(config: BrokerConfig, hash: Hash): Addresses {
  const location = config.brokers.find(({ id }) => id === config.broker);
  if (!location)
    throw new Error(
      `broker ${config.broker} is not listed in network ${config.network}: redeploy its stack`,
    );
  return getBrokerAddresses(config.network, location, hash);
}
