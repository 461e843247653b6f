import { type Destination, toDestinationKey } from "../destination/destination.ts";
import type { BrokerId } from "../ids.ts";
import { resolvePolicy } from "../policy/policy.ts";
import type { BrokerConfig } from "./broker-config.ts";
import { canForward } from "./connector-filter.ts";
import {
  type DirectConflict,
  findDirectConflict,
  findDirectStandby,
  isDirectQueue,
  listDeclaredQueues,
  sharesAccount,
} from "./direct.ts";
import { findBrokerBeyondHopLimit, listNextBrokers } from "./direct-peers.ts";
import { getBrokerConfig, type Network } from "./network.ts";

/** Why the brokers route messages of a queue whose policy sets `direct`. */
export interface DirectObstacle {
  /** Absent if no send is direct, not even to the broker's own consumers. */
  readonly peer?: BrokerId;
  /** Continues the sentence "Sends are not direct, because ...". */
  readonly reason: string;
}

const conflictReasons: Readonly<Record<DirectConflict, string>> = {
  fifo: "a change of route would break a FIFO queue's order",
  existing: "peers do not know the address of an existing queue (`arn`)",
  virtual: "a broker must make the copies of a virtual destination or mirror",
  standby: 'a broker must make the copies for `standby`, unless it is "sync" and `direct` is true',
  rateLimit: "a broker must apply `rateLimit`",
  messageGroups: "a broker must apply `messageGroups`",
  allConsumersExclusiveByDefault: "a broker must apply `allConsumersExclusiveByDefault`",
};

const maxListedQueues = 5;

/**
 * Lists what the settings of a broker and its peers put in the way of a queue's direct sends.
 *
 * @param getConfig Returns `undefined` for a peer whose settings are unknown.
 */
export function listDirectObstacles(
  config: BrokerConfig,
  queue: Destination,
  getConfig: (peer: BrokerId) => BrokerConfig | undefined,
): DirectObstacle[] {
  const { destinationPolicies = [], connectors, broker } = config;
  if (queue.kind !== "queue" || !resolvePolicy(destinationPolicies, queue).direct) return [];
  const conflict = findDirectConflict(config, queue);
  if (conflict) return [{ reason: conflictReasons[conflict] }];
  if (!isDirectQueue(config, queue))
    return [{ reason: "the queue is not declared in `queues`, or is being removed" }];
  // Reports on such a queue already say that its route ends at this broker.
  if (findDirectStandby(config, queue)) return [];
  return listNextBrokers(connectors, broker, queue).flatMap((peer) => {
    const reason = explainPeer(config, queue, peer, getConfig(peer));
    return reason ? [{ peer, reason }] : [];
  });
}

function explainPeer(
  config: BrokerConfig,
  queue: Destination,
  peer: BrokerId,
  peerConfig: BrokerConfig | undefined,
): string | undefined {
  if (!sharesAccount(config, peer)) return `${peer} is in another AWS account`;
  if (peerConfig && !isDirectQueue(peerConfig, queue)) return `the queue is not direct at ${peer}`;
  if (peerConfig && findDirectStandby(peerConfig, queue))
    return `the queue has a standby at ${peer}`;
  const beyond = findBrokerBeyondHopLimit(config, peer, queue);
  return beyond && `a message could go on to ${beyond}, beyond its hop limit (\`networkTTL\`)`;
}

/**
 * Returns one line for the direct queues of a network, and one for each obstacle.
 *
 * @param other A destination to explain beside the declared queues.
 */
export function describeDirectQueues(network: Network, other?: Destination): string[] {
  const configs = new Map(network.brokers.map(({ id }) => [id, getBrokerConfig(network, id)]));
  const rows = [...configs].flatMap(([broker, config]) =>
    [...listDeclaredQueues(config), ...(other ? [other] : [])].flatMap((queue) => {
      const key = toDestinationKey(queue);
      const obstacles = listDirectObstacles(config, queue, (peer) => configs.get(peer));
      const direct = isDirectQueue(config, queue)
        ? [{ peer: undefined, reason: explainMissingPreference(config, queue) ?? "" }]
        : [];
      const reach = findDirectStandby(config, queue)
        ? "at the same broker, with a copy at its standby"
        : "at most one link away";
      return [...direct, ...obstacles].map(({ peer, reason }) => {
        return { broker, key, peer, reason, reach: reason ? "" : reach };
      });
    }),
  );
  const lines = groupEqual(rows, ({ key: _key, ...line }) => line).map(([first, ...others]) => ({
    ...first,
    keys: [first, ...others].map(({ key }) => key),
  }));
  return groupEqual(lines, ({ peer, reason, reach, keys }) => [peer, reason, reach, keys])
    .toSorted(([a], [b]) => a.reason.localeCompare(b.reason))
    .map((group) => {
      const [{ peer, reason, reach, keys }] = group;
      const route = `from ${group.map(({ broker }) => broker).join(", ")}${peer ? ` to ${peer}` : ""}`;
      return reason
        ? `Not direct ${route}: ${formatQueues(keys)}, because ${reason}.`
        : `Direct ${route}, to consumers ${reach}: ${formatQueues(keys)}.`;
    });
}

/** A protected queue is direct only while its local consumers rank above all remote ones. */
function explainMissingPreference(config: BrokerConfig, queue: Destination): string | undefined {
  if (!findDirectStandby(config, queue)) return undefined;
  const link = config.connectors
    .filter(({ from, removed }) => from === config.broker && !removed)
    .find((each) => !each.decreaseNetworkConsumerPriority && canForward(each, queue));
  if (!link) return undefined;
  return (
    `the link to ${link.to} lacks "decreaseNetworkConsumerPriority": true. Without it, sends are ` +
    `direct only while ${link.to} has no consumer`
  );
}

function groupEqual<T>(items: readonly T[], getKey: (item: T) => unknown): [T, ...T[]][] {
  return [...Map.groupBy(items, (item) => JSON.stringify(getKey(item))).values()] as [T, ...T[]][];
}

function formatQueues(keys: readonly string[]): string {
  const distinct = [...new Set(keys)];
  const more = distinct.length - maxListedQueues;
  return distinct.slice(0, maxListedQueues).join(", ") + (more > 0 ? ` and ${more} more` : "");
}
