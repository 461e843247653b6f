import { toDestinationKey } from "../../../destination/destination.ts";
import type { Hash } from "../../../message/message.ts";
import type { Counters } from "../../../model/state-store.ts";
import { planForCandidate, type Route } from "../../../routing/route.ts";
import { assignShares, getShareCounterName } from "../../../routing/shares.ts";
import type { Candidate } from "../../../routing/view.ts";
import type { PlannedMessage, RoutableMessage } from "../../messages/types.ts";

interface BalanceContext {
  readonly counters: Counters;
  readonly hash: Hash;
}

/** A route is either a final plan or a set of candidates that share the load. */
type RoutedMessage = RoutableMessage & { readonly route: Route };

/**
 * Picks one candidate for each message that has several, by a weighted round-robin schedule. It
 * makes one counter call per destination and set of candidates.
 */
export async function balanceLoad(
  { counters, hash }: BalanceContext,
  routed: readonly RoutedMessage[],
): Promise<readonly PlannedMessage[]> {
  const chosen = new Map<RoutedMessage, Candidate | undefined>();
  const byCounter = Map.groupBy(routed, (entry) => getShareCounter(entry, hash));
  await Promise.all(
    [...byCounter].map(async ([counter, group]) => {
      const route = group[0]?.route;
      if (counter === undefined || route?.route !== "share") return;
      const firstTurn = await reserveTurns(counters, hash, counter, group);
      const candidates = assignShares(route.candidates, firstTurn, group.length);
      for (const [index, entry] of group.entries()) chosen.set(entry, candidates[index]);
    }),
  );
  return routed.map((entry) => {
    const { route, ...routable } = entry;
    if (route.route === "plan") return { ...routable, plan: route.plan };
    return { ...routable, plan: planForCandidate(chosen.get(entry) as Candidate, entry.message) };
  });
}

/**
 * Picks the owner of a new message group. Groups have their own counter, because ungrouped messages
 * could otherwise take every turn of one candidate.
 */
export async function balanceGroup(
  { counters, hash }: BalanceContext,
  routable: RoutableMessage,
  candidates: readonly Candidate[],
): Promise<Candidate | undefined> {
  const name = `groups|${toDestinationKey(routable.message.destination)}`;
  const counter = getShareCounterName(name, candidates, hash);
  return assignShares(candidates, await reserveTurns(counters, hash, counter, [routable]), 1)[0];
}

/**
 * Reserves one turn of the schedule per message and returns the first. If the counter fails, a hash
 * picks the turn, so the shares still hold on average.
 */
async function reserveTurns(
  counters: Counters,
  hash: Hash,
  counter: string,
  messages: readonly RoutableMessage[],
): Promise<number> {
  try {
    return (await counters.add(counter, messages.length, { mayShard: true })) - messages.length;
  } catch {
    // Eight hex digits give a 32-bit number.
    return Number.parseInt(hash(messages.map(({ ref }) => ref).join()).slice(0, 8), 16);
  }
}

function getShareCounter({ route, message }: RoutedMessage, hash: Hash): string | undefined {
  return route.route === "share"
    ? getShareCounterName(toDestinationKey(message.destination), route.candidates, hash)
    : undefined;
}
