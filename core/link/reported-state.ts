import type { NetworkConnector } from "../config/broker-config.ts";
import { isStopped, type LinkRecord, type LinkState } from "./link.ts";

/** Probes are a minute apart, so two in a row have had no reply after this long. */
const maxSilenceMs = 150_000;

/**
 * Sets the `state` of a link record that is about to be written, so that it is `started` only while
 * the link forwards messages. `previous` is the stored record, or undefined if the link has only
 * just come up.
 */
export function withReportedState(
  previous: LinkRecord | undefined,
  next: LinkRecord,
  connector: Pick<NetworkConnector, "autoStart" | "removed">,
  now: number,
): LinkRecord {
  const handshake = getHandshakeState(next);
  const { handshake: _, starting: pendingStart, ...record } = next;
  if (handshake === "waiting for peer") return record;
  if (isStopped(record, connector)) return { ...record, state: "stopped", handshake };
  if (!previous || previous.state === "stopped")
    return { ...record, state: "starting", handshake, starting: { since: now } };
  if (pendingStart) return { ...record, state: "starting", handshake, starting: pendingStart };

  const isSilent =
    previous.probedAt > record.answeredAt && record.probedAt - record.answeredAt >= maxSilenceMs;
  if (isSilent || record.openedAt !== undefined)
    return { ...record, state: "interrupted", handshake };
  return { ...record, state: handshake };
}

/** Returns the result of probing the peer, whether or not the link forwards messages. */
export function getHandshakeState(record: LinkRecord): LinkState {
  if (record.state === "waiting for peer" || isForwarding(record)) return record.state;
  return record.handshake ?? record.state;
}

export function isForwarding({ state }: LinkRecord): boolean {
  return state === "started" || state === "configuration differs";
}
