import type { LinkId } from "../ids.ts";
import type { PresenceRecord } from "../presence/presence.ts";
import type { DestinationView } from "../routing/view.ts";
import type { DemandGroup } from "./demand.ts";
import { mergeSelectors } from "./selectors.ts";

type DemandByLink = ReadonlyMap<LinkId, readonly DemandGroup[]>;

interface QueueConsumers extends Pick<DestinationView, "paused"> {
  readonly active: readonly PresenceRecord[];
  readonly demand: DemandByLink;
}

/**
 * Separates a queue's paused consumers, local and remote, from those that get messages. They stay
 * in the published demand, so that other brokers keep the queue and its virtual topic's copies.
 */
export function separatePaused(
  local: readonly PresenceRecord[],
  remote: DemandByLink,
): QueueConsumers {
  const paused = [
    ...local.filter(isPaused).map(({ selector }) => (selector ? { selectors: [selector] } : {})),
    ...[...remote.values()].flat().filter(isPaused),
  ];
  if (paused.length === 0) return { active: local, demand: remote };
  const demand = new Map<LinkId, readonly DemandGroup[]>();
  for (const [link, groups] of remote)
    demand.set(
      link,
      groups.filter((group) => !isPaused(group)),
    );
  const selectors = mergeSelectors(paused);
  const active = local.filter((consumer) => !isPaused(consumer));
  return { active, demand, paused: selectors ? { selectors } : {} };
}

export function isPaused({ withdrawal }: DemandGroup | PresenceRecord): boolean {
  return withdrawal === "paused";
}
