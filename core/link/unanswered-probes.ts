// Probes wait in a link's inbound queue while the peer is down, and SQS counts them like messages.
// The sender tallies them, so that an operator's tools can leave them out. A probe that the count
// may not include is not subtracted, because that could hide a message.

/** The probes that the peer's queue has accepted since the last answered one. */
export interface UnansweredProbes {
  /** The link's `answeredAt`. The tally is void once that changes. */
  readonly since: number;
  /** How many of them SQS's count included when the latest was sent. */
  readonly counted: number;
  /** For each of the others, the time from which SQS's count includes it. */
  readonly countedFrom: readonly number[];
}

/** What the receiving broker shows of a link's standard inbound queue. */
export interface InboundReading {
  /** SQS's count, with the probes. */
  readonly messages: number;
  readonly readAt: number;
  /** When the latest probe that the broker has handled was sent. */
  readonly heardUntil: number;
  /** At most this many later ones have left the queue, and wait for its control function. */
  readonly maxTaken: number;
}

interface ProbedLink {
  readonly answeredAt: number;
  readonly unanswered?: UnansweredProbes;
}

/** Adds a probe that the peer's queue has just accepted. */
export function tallyProbe(link: ProbedLink, now: number, depthLagMs: number): UnansweredProbes {
  const tally = getUnansweredProbes(link);
  return {
    since: link.answeredAt,
    counted: countAt(tally, now),
    countedFrom: [...tally.countedFrom.filter((time) => time > now), now + depthLagMs],
  };
}

export function getUnansweredProbes({ answeredAt, unanswered }: ProbedLink): UnansweredProbes {
  if (unanswered?.since === answeredAt) return unanswered;
  return { since: answeredAt, counted: 0, countedFrom: [] };
}

/** Returns how many of the reading's messages are certainly probes, and how many more may be. */
export function countWaitingProbes(
  tally: UnansweredProbes,
  { messages, readAt, heardUntil, maxTaken }: InboundReading,
): { readonly certain: number; readonly possible: number } {
  const remaining = Math.max(0, countAt(tally, readAt) - maxTaken);
  const haveSomeLeft = heardUntil > tally.since || remaining > messages;
  const certain = haveSomeLeft ? 0 : remaining;
  return { certain, possible: Math.min(countAt(tally, Infinity), messages) - certain };
}

function countAt({ counted, countedFrom }: UnansweredProbes, now: number): number {
  return counted + countedFrom.filter((time) => time <= now).length;
}
