import { hasPeerShutDown, type LinkRecord } from "./link.ts";

// A peer is stalled if its inbound queue accepts probes but it sends no replies, as when its Lambda
// or DynamoDB fails. No send fails then, so the silence opens the standard circuit breaker. The
// FIFO breaker stays closed, because a message group cannot go to another consumer anyway.

/** More than two probe intervals, so that one lost probe or reply is not a stall. */
const maxSilenceMs = 130_000;
const probeIntervalMs = 60_000;
/** The least time that a peer gets to answer the probe that decides on a stall. */
const replyTimeoutMs = 15_000;
/** How long a stalled peer must keep replying before the link forwards again. */
const recoveryMs = 60_000;
/** The same for slow replies. A peer with a backlog gets time to clear it, but not for ever. */
const slowRecoveryMs = 300_000;
/** A longer gap between replies means that a probe was missed, and the recovery starts again. */
const maxReplyGapMs = 90_000;
/** Just after the next tick's probe, so that a link resumes within two minutes of a repair. */
export const recoveryProbeDelaySeconds = 62;
const maxPromptReplyMs = 30_000;
/** Allows for timer jitter, and for the difference between SQS's clock and this broker's. */
const toleranceMs = 5_000;

/** The peer is stalled if its latest reply is still the one from `repliedAt` at the time `due`. */
export interface ProbeTimeout {
  readonly repliedAt: number;
  readonly due: number;
}

/**
 * Returns the timeout for a probe that the peer's queue has just accepted. There is none if the
 * previous probe was answered, so a healthy link costs nothing and a late tick proves nothing.
 *
 * @param previous The record from before this probe.
 */
export function planProbeTimeout(previous: LinkRecord, now: number): ProbeTimeout | undefined {
  const { probedAt, answeredAt } = previous;
  if (answeredAt === 0 || probedAt <= answeredAt || hasPeerShutDown(previous)) return undefined;
  const repliedAt = getRepliedAt(previous);
  const due = Math.max(repliedAt + maxSilenceMs, now + replyTimeoutMs);
  // The next probe comes early enough to set the timeout.
  return due > now + probeIntervalMs + toleranceMs ? undefined : { repliedAt, due };
}

/**
 * Returns the record with the peer marked as stalled and the standard breaker open, or `undefined`
 * if the timeout changes nothing.
 *
 * A late timeout is ignored. It shares the control queue with the replies, so they may be late too.
 */
export function applyProbeTimeout(
  link: LinkRecord,
  { repliedAt, due }: ProbeTimeout,
  now: number,
): LinkRecord | undefined {
  if (isPeerSilent(link) || hasPeerShutDown(link)) return undefined;
  if (getRepliedAt(link) !== repliedAt || now - due > replyTimeoutMs) return undefined;
  return { ...link, openedAt: link.openedAt ?? now, failingSince: repliedAt, stall: {} };
}

/**
 * Applies a reply to a link's stall, and removes the stall once the peer has replied for long
 * enough. The breaker can then close.
 *
 * @param link The record with the reply applied.
 * @param replySentAt When the peer sent the reply. Its wait in this broker's queue does not count.
 */
export function trackRecovery(
  previous: LinkRecord | undefined,
  link: LinkRecord,
  replySentAt: number,
): LinkRecord {
  const { stall, ...recovered } = link;
  if (!stall || !previous) return link;
  const hasRelapsed = replySentAt - getRepliedAt(previous) > maxReplyGapMs;
  const replyingSince = hasRelapsed ? replySentAt : (stall.replyingSince ?? replySentAt);
  const isPrompt = replySentAt - link.answeredAt <= maxPromptReplyMs;
  const requiredMs = (isPrompt ? recoveryMs : slowRecoveryMs) - toleranceMs;
  return replySentAt - replyingSince >= requiredMs
    ? recovered
    : { ...link, stall: { replyingSince } };
}

/** True from the detection of a stall until the breaker closes. */
export function isPeerStalled({ stall, openedAt }: LinkRecord): boolean {
  // After a rollback, version 0.2 closes the breaker and leaves `stall` in the record.
  return stall !== undefined && openedAt !== undefined;
}

/** True if a stalled peer has not begun to reply again. */
export function isPeerSilent(link: LinkRecord): boolean {
  return isPeerStalled(link) && link.stall?.replyingSince === undefined;
}

/** Returns when this broker processed the peer's latest reply. */
function getRepliedAt({ answeredAt, lag }: LinkRecord): number {
  return answeredAt + lag;
}
