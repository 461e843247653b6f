import {
  type DestinationKey,
  toDestination,
  toDestinationKey,
} from "../destination/destination.ts";
import { getCoveringPattern } from "../destination/grant-name.ts";
import { connectionId } from "../ids.ts";
import { shell } from "../shell-command.ts";
import { buildClientPresence } from "./consumers.ts";
import type { ConnectionState, ConsumerSpec } from "./presence.ts";

/**
 * Maps each queue that the consumers read to the destination that its reader must be granted. The
 * key is a client queue's name, or a shared queue's destination. A tag has only one value, so the
 * parts of a composite that share a client queue need a pattern that covers them all.
 */
export function getGrantsByQueue(
  state: Pick<ConnectionState, "connection" | "consumers">,
): ReadonlyMap<string, DestinationKey> {
  const presences = buildClientPresence(state, 0);
  const grants = new Map<string, DestinationKey>();
  for (const [queue, parts] of Map.groupBy(
    presences,
    (each) => each.ownQueue ?? each.destination,
  )) {
    const keys = [...new Set(parts.map(({ destination }) => destination))];
    const destinations = keys.map((key) => toDestination(key));
    grants.set(queue, toDestinationKey(destinations.reduce(getCoveringPattern)));
  }
  return grants;
}

/** Lists the destinations whose `grantConsume` a consumer needs. */
export function listRequiredGrants(consumer: ConsumerSpec): DestinationKey[] {
  const grants = getGrantsByQueue({ connection: connectionId("none"), consumers: [consumer] });
  return [...new Set(grants.values())];
}

export function describeMissingGrant(broker: string, grant: DestinationKey): string {
  return (
    `broker ${broker} restricts consumers, so the role needs grantConsume(role, ${JSON.stringify(grant)}), ` +
    shell`or the policy of: spanmq policy --broker ${broker} --consume ${grant}`
  );
}
