import { sha256 } from "../aws/crypto/keys.ts";
import type { Client } from "../client/index.ts";
import { explainMissingEntry, findEntry, getEntryQueueName } from "../core/config/entry-queues.ts";
import type { BrokerDefinition, Network } from "../core/config/network.ts";
import { getBrokerAddresses } from "../core/destination/addresses.ts";
import { toDestination } from "../core/destination/destination.ts";
import type { LocalNetwork } from "./network-api.ts";
import type { Runtime } from "./runtime.ts";

/** Aborts running handlers almost at once, because their messages are about to be discarded. */
const closeTimeoutMs = 100;

/** Connects a test's own code to a local network. */
export function createApplicationAccess(
  { network, brokers }: Network,
  runtime: Pick<Runtime, "endpoints" | "environmentFor">,
): Pick<LocalNetwork, "connect" | "entryUrl"> & { closeConnections(): Promise<unknown> } {
  const connections: Promise<Client>[] = [];
  function getBroker(name: string): BrokerDefinition {
    const broker = brokers.find(({ id }) => id === name);
    if (broker) return broker;
    const names = brokers.map(({ id }) => id).join(", ");
    throw new Error(`network ${network} has no broker ${name}: use one of ${names}`);
  }
  return {
    async connect(broker, options) {
      const { region } = getBroker(broker);
      const env = runtime.environmentFor(region);
      const connection = import("../client/index.ts").then(({ connect }) =>
        connect({ ...options, network, broker, region, env }),
      );
      connections.push(connection);
      return connection;
    },
    entryUrl(name, destination) {
      const broker = getBroker(name);
      const entry = findEntry(broker, toDestination(destination));
      if (!entry)
        throw new Error(explainMissingEntry(broker.id, broker, toDestination(destination)));
      const queue = getEntryQueueName(getBrokerAddresses(network, broker, sha256), entry);
      return `${runtime.endpoints.sqs}/${broker.account}/${queue}`;
    },
    closeConnections: () =>
      Promise.allSettled(
        connections.map(async (connection) =>
          (await connection).close({ timeout: closeTimeoutMs }),
        ),
      ),
  };
}
