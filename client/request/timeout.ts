import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { isTemporary } from "../../core/destination/temporary.ts";
import { listFirstHops } from "../../core/link/temporary-routes.ts";
import { SpanMqError } from "../shared/errors.ts";

export interface RequestProgress {
  readonly destination: string;
  /** The latest attempt to send. Absent while the request waits for its reply queue. */
  attempt?: { readonly config: BrokerConfig; readonly replyTo: string };
}

/** Explains a missing reply: whether the request was sent, and which brokers cannot answer it. */
export function requestTimeoutError(
  { destination, attempt }: RequestProgress,
  timeoutMs: number,
): SpanMqError {
  const detail = attempt
    ? `the request may still be processed${describeMissingRoutes(attempt.config, attempt.replyTo)}`
    : "the request was not sent, because its reply queue was not ready yet";
  return new SpanMqError(`no reply from ${destination} within ${timeoutMs} ms: ${detail}`, {
    code: "TIMEOUT",
  });
}

function describeMissingRoutes(
  { broker: to, brokers, connectors }: BrokerConfig,
  replyTo: string,
): string {
  const destination = toDestination(replyTo);
  if (!isTemporary(destination)) return "";
  const cutOff = brokers.filter(
    ({ id: from }) =>
      from !== to &&
      listFirstHops(connectors, { destination, from, to, brokerPath: [] }).length === 0,
  );
  if (cutOff.length === 0) return "";
  return (
    `. Replies from broker ${cutOff.map(({ id }) => id).join(" or ")} cannot reach ${to}: each ` +
    "connector on the way back needs bridgeTempDestinations: true and a sufficient networkTTL"
  );
}
