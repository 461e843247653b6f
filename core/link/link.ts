import type { NetworkConnector } from "../config/broker-config.ts";
import type { DestinationKey } from "../destination/destination.ts";
import type { BrokerId, LinkId } from "../ids.ts";
import type { Hello } from "../message/hello.ts";
import type { Removal } from "./removal.ts";
import type { UnansweredProbes } from "./unanswered-probes.ts";

/**
 * What a link is doing.
 * - `waiting for peer`: no probe has been answered within `peerLease` seconds.
 * - `starting`: the peer answers, but the link's routes are not in effect yet.
 * - `started`: the link forwards messages.
 * - `interrupted`: a standard or FIFO send has failed, the latest probes got no reply, or SNS
 *   refuses a subscription that the link needs.
 * - `stopped`: the peer answers, but the link is stopped or being removed.
 * - `configuration differs`: messages flow, but the brokers' shared configuration differs.
 */
export type LinkState =
  "waiting for peer" | "starting" | "started" | "interrupted" | "stopped" | "configuration differs";

export interface LinkStart {
  readonly since: number;
  /** When the link's routes take effect. Absent until they have all been written. */
  readonly effectiveAt?: number;
}

/** The stored state of one circuit breaker. */
export interface Breaker {
  /** When the failure that opened the circuit breaker occurred. Absent while it is closed. */
  readonly openedAt?: number;
  /** When the outage began. A recovery shorter than a minute does not reset it. */
  readonly failingSince?: number;
  /** When the circuit breaker last closed. */
  readonly closedAgainAt?: number;
}

/**
 * The stored state of a link: a network connector that forwards from this broker to a peer. Times
 * are milliseconds since the epoch, by this broker's clock. The inherited fields are the circuit
 * breaker for standard messages.
 */
export interface LinkRecord extends Breaker {
  readonly link: LinkId;
  readonly state: LinkState;
  /** While `starting`, `interrupted` or `stopped`: the state that applies afterwards. */
  readonly handshake?: LinkState;
  readonly starting?: LinkStart;
  /** When the last probe was sent, or 0 if none was. */
  readonly probedAt: number;
  /** When the last answered probe was sent (not when its reply arrived), or 0 if none was. */
  readonly answeredAt: number;
  /** Only for counting the link's messages. Routing does not read it. */
  readonly unanswered?: UnansweredProbes;
  /** The peer's lease lasts at least this long, because this broker itself was down. */
  readonly leaseUntil?: number;
  /** The round-trip time of the last answered probe, in milliseconds. */
  readonly lag: number;
  /** When this link, or an earlier one to the same peer, first ran. */
  readonly ranSince?: number;
  /** The peer. Set once the link has run. */
  readonly to?: BrokerId;
  /** The circuit breaker for FIFO messages. Absent if it has never opened. */
  readonly fifoBreaker?: Breaker;
  /**
   * Set while the standard circuit breaker is open because the peer stopped answering probes.
   * `replyingSince` is when the peer began to answer again.
   */
  readonly stall?: { readonly replyingSince?: number };
  /**
   * The latest operator command, with its time in `counter`. It survives deployments. If absent,
   * `autoStart` applies.
   */
  readonly commanded?: { readonly run: LinkCommand; readonly counter: number };
  /** When the peer announced that it is being destroyed. A reply to a later probe clears it. */
  readonly closedAt?: number;
  /** Topics whose messages do not cross, because their SNS subscription could not be created. */
  readonly missingSubscriptions?: readonly DestinationKey[];
  /** The direct queues for which the peer, as their standby, has confirmed the `sync` mode. */
  readonly syncQueues?: readonly string[];
  /** Set while the connector is being removed. */
  readonly removal?: Removal;
}

export type LinkCommand = "start" | "stop";

export function createLinkRecord(link: LinkId): LinkRecord {
  return { link, state: "waiting for peer", probedAt: 0, answeredAt: 0, lag: 0 };
}

/**
 * True if the link is stopped or being removed. Routing skips it, even for statically included
 * destinations, but messages for remote durable subscriptions wait for it to start. A stopped link
 * keeps probing, so a start takes effect at once.
 */
export function isStopped(
  link: LinkRecord | undefined,
  { autoStart, removed = false }: Pick<NetworkConnector, "autoStart" | "removed">,
): boolean {
  if (removed) return true;
  return link?.commanded ? link.commanded.run === "stop" : autoStart === false;
}

/**
 * True if the link is stopped, so that the messages in its undelivered queue must not be sent yet.
 * It does not say whether there are any. A link being removed still sends them, to empty the queue.
 */
export function mustHoldParkedMessages(
  link: LinkRecord | undefined,
  connector: Pick<NetworkConnector, "autoStart" | "removed">,
): boolean {
  return !connector.removed && isStopped(link, connector);
}

/** True if the link has never run before, and now has a reachable peer and is not stopped. */
export function isFirstRun(
  link: LinkRecord,
  connector: Pick<NetworkConnector, "autoStart" | "removed">,
): boolean {
  return (
    link.ranSince === undefined && link.state !== "waiting for peer" && !isStopped(link, connector)
  );
}

/** Records a link's first run. It inherits the earliest `ranSince` of any link to that peer. */
export function withFirstRun(
  link: LinkRecord,
  to: BrokerId,
  knownLinks: readonly LinkRecord[],
  now: number,
): LinkRecord {
  const earlierStarts = knownLinks.flatMap((other) =>
    other.to === to && other.ranSince !== undefined ? [other.ranSince] : [],
  );
  return { ...link, to, ranSince: Math.min(now, ...earlierStarts) };
}

/**
 * Returns what to keep after a connector leaves the configuration. A later connector with the same
 * name inherits no state or command. Only the peer and `ranSince` remain, so the next link to that
 * peer can tell how long its durable subscriptions have been known.
 */
export function toRetiredLinkRecord({ link, to, ranSince }: LinkRecord): LinkRecord | undefined {
  return to === undefined || ranSince === undefined
    ? undefined
    : { ...createLinkRecord(link), to, ranSince };
}

/**
 * True if the peer has shut down or has answered no probe within its lease. Routing still uses a
 * silent peer for static includes and durable subscriptions, but never one that has shut down.
 */
export function isPeerUnavailable(
  link: LinkRecord | undefined,
  peerLeaseSeconds: number,
  now: number,
): boolean {
  return (
    link === undefined ||
    hasPeerShutDown(link) ||
    link.answeredAt === 0 ||
    now >= Math.max(link.answeredAt + peerLeaseSeconds * 1_000, link.leaseUntil ?? 0)
  );
}

/** True if the peer's last reply is older than its lease. Ignores an extension by a downtime. */
export function isReplyOverdue(
  link: LinkRecord | undefined,
  peerLeaseSeconds: number,
  now: number,
): boolean {
  return link !== undefined && now >= link.answeredAt + peerLeaseSeconds * 1_000;
}

/** True if the peer has announced that its stack is being destroyed. */
export function hasPeerShutDown(link: LinkRecord | undefined): boolean {
  return link?.closedAt !== undefined;
}

/**
 * True if a peer's announcement that it is being destroyed still holds. A later probe from the peer
 * means that it is back. Both times use the peer's clock.
 */
export function isStillClosing(announcedAt: number, hellos: readonly Hello[]): boolean {
  // `counter` is the time at which the peer sent the hello.
  return hellos.every((hello) => hello.counter <= announcedAt);
}

/**
 * Suspends a link whose peer is being destroyed, even for statically included destinations.
 * `closedAt` is when this broker first learned of the shutdown, so a repeated announcement keeps
 * it.
 */
export function markPeerClosed(
  stored: LinkRecord | undefined,
  link: LinkId,
  now: number,
): LinkRecord {
  return {
    closedAt: now,
    ...(stored ?? createLinkRecord(link)),
    state: "waiting for peer",
  };
}

/** Longer than a peer's teardown spends counting the messages left in its queues. */
const countingPeriodMs = 600_000;

/** True while probes must wait: the peer would count them as leftover messages and not reply. */
export function isPeerCountingMessages(link: LinkRecord | undefined, now: number): boolean {
  return link?.closedAt !== undefined && now - link.closedAt < countingPeriodMs;
}
