import type { Requester, RequestScenario } from "./scenario.ts";

export interface RequestResult {
  /** Every copy of a reply, and the requester or dead-letter queue that has it. */
  readonly replies: readonly { readonly body: string; readonly holder: string }[];
  /** The inboxes and rows that remain after all requesters have left. */
  readonly leftovers: readonly string[];
  /** Each entry permits one more reply to the request with that body. */
  readonly drainNotParked: readonly string[];
}

export function getRequestBody(requester: number, round: number): string {
  return `r${requester}-${round}`;
}

/** Describes each reply that was lost, duplicated or misdelivered, and each leaked resource. */
export function findRequestViolations(
  scenario: RequestScenario,
  { replies, leftovers, drainNotParked }: RequestResult,
): string[] {
  const violations = leftovers.map((name) => `${name} was left behind`);
  for (const [index, requester] of scenario.requesters.entries()) {
    const expected = predictHolder(scenario, requester, index);
    for (const round of scenario.rounds.keys()) {
      const body = getRequestBody(index, round);
      const holders = replies.filter((reply) => reply.body === body).map(({ holder }) => holder);
      const repeats = drainNotParked.filter((each) => each === body).length;
      if ([...new Set(holders)].join() !== expected || holders.length > 1 + repeats)
        violations.push(`the reply to ${body} reached [${holders}] instead of [${expected}]`);
    }
  }
  return violations;
}

/** Returns an empty string if the reply should be dropped. */
function predictHolder(
  { replier, replyEdges }: RequestScenario,
  { at, kind, ending }: Requester,
  index: number,
): string {
  const reachable = new Set([replier]);
  for (const broker of reachable)
    for (const [from, to] of replyEdges) if (from === broker) reachable.add(to);
  if (!reachable.has(at)) return `dead letters of ${replier}`;
  if (ending === "stays") return `requester ${index}`;
  return kind === "temp-queue" ? `ActiveMQ.DLQ of ${at}` : "";
}
