import { toDestinationKey } from "../destination/destination.ts";
import { isFifoName } from "../destination/fifo.ts";
import { listDeclaringBrokers, listHomedQueues } from "./home-routes.ts";
import { toQueue } from "./homes.ts";
import type { Network } from "./network.ts";

/** Suggests a home for each FIFO queue that several brokers declare without one. */
export function suggestHomes(network: Network): string[] {
  const homed = listHomedQueues(network).map(({ name }) => name);
  const names = new Set(network.brokers.flatMap(({ queues }) => queues.filter(isFifoName)));
  return [...names].flatMap((name) => {
    const key = toDestinationKey(toQueue({ name }));
    const ids = listDeclaringBrokers(network, toQueue({ name }))
      .filter(({ removedDestinations }) => !removedDestinations?.includes(key))
      .map(({ id }) => id);
    if (ids.length < 2 || homed.includes(name)) return [];
    return (
      `the brokers ${ids.join(", ")} declare ${key} without a home, so its messages can overtake ` +
      "each other when consumers or routes change. To keep their order, add this to `defaults.destinationPolicies`: " +
      `{ "destination": "${key}", "home": "${ids[0]}" }, or name another of them as the home`
    );
  });
}
