import type { DemandGroup } from "../demand/demand.ts";
import { coversSelectors } from "../demand/selectors.ts";
import type { BrokerId, LinkId } from "../ids.ts";
import type { PresenceRecord } from "../presence/presence.ts";
import type { Candidate, ExclusiveRank, LinkCandidate } from "../routing/view.ts";

/**
 * Returns the candidate that gets all of a queue's messages, if any is exclusive. The highest
 * priority wins, and then the oldest consumer. Brokers that know the same consumers therefore agree
 * on the owner without coordinating.
 */
export function findExclusiveOwner(
  candidates: readonly Candidate[],
  areAllExclusive = false,
): Candidate | undefined {
  return candidates
    .filter(({ exclusive }) => exclusive || areAllExclusive)
    .toSorted((a, b) => compareRanks(getRank(a), getRank(b)) || compareText(a.id, b.id))[0];
}

/** Whether another exclusive consumer gets all the messages that this private queue could get. */
export function isOutranked(candidates: readonly Candidate[], queue: string | undefined): boolean {
  const own = candidates.find((each) => each.to === "private" && each.queue === queue);
  const rivals = candidates.filter((each) => coversSelectors([each], own ?? {}));
  const owner = findExclusiveOwner(rivals);
  return owner !== undefined && owner !== own;
}

/** Lists the candidates that lead to the owner. In a mesh, several links can. */
export function listRoutesToOwner(
  candidates: readonly Candidate[],
  areAllExclusive = false,
): readonly Candidate[] {
  const owner = findExclusiveOwner(candidates, areAllExclusive);
  if (!owner?.exclusive) return owner ? [owner] : [];
  return candidates.filter((other) => compareRanks(getRank(other), getRank(owner)) === 0);
}

/** Adds a rank to each candidate that is an exclusive consumer, or is a link that leads to one. */
export function markExclusiveCandidates(
  candidates: readonly Candidate[],
  self: BrokerId,
  consumers: readonly PresenceRecord[],
  demand: ReadonlyMap<LinkId, readonly DemandGroup[]>,
): Candidate[] {
  const localRanks = new Map<string | undefined, ExclusiveRank>();
  for (const { ownQueue, priority, exclusiveSince: since } of consumers) {
    if (since !== undefined) localRanks.set(ownQueue, { priority, since, broker: self });
  }
  return candidates.map((candidate) => {
    if (candidate.to === "consumers") return candidate;
    const exclusive =
      candidate.to === "link"
        ? findRemoteRank(candidate, demand.get(candidate.link) ?? [])
        : localRanks.get(candidate.queue);
    return exclusive ? { ...candidate, exclusive } : candidate;
  });
}

function findRemoteRank(
  link: LinkCandidate,
  groups: readonly DemandGroup[],
): ExclusiveRank | undefined {
  const ranks = groups.flatMap((group) => {
    const { priority, exclusiveSince: since, origin: broker } = group;
    return since !== undefined && represents(link, group) ? [{ priority, since, broker }] : [];
  });
  return ranks.toSorted(compareRanks)[0];
}

/** Consumers with a count of 0 were merged into a conduit, which may have wider selectors. */
export function represents(link: LinkCandidate, group: DemandGroup): boolean {
  return coversSelectors([link], group) && (group.count === 0 || coversSelectors([group], link));
}

/** A candidate that is exclusive only by the broker's policy has no known age, so it is newest. */
function getRank({ exclusive, priority }: Candidate): ExclusiveRank {
  return exclusive ?? { priority, since: Number.MAX_SAFE_INTEGER, broker: "" };
}

function compareRanks(a: ExclusiveRank, b: ExclusiveRank): number {
  return b.priority - a.priority || a.since - b.since || compareText(a.broker, b.broker);
}

function compareText(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
