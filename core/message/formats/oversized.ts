import type { TransportRecord, WireMessage } from "../message.ts";
import { sourceAttribute } from "../wire/attributes.ts";
import { readReason } from "./dead-letter.ts";
import { toEntryAttributes } from "./entry-record.ts";

const markerPrefix = "SpanMQ.oversized:";
const maxGroupIdLength = 128;

/**
 * Returns the dead letter of last resort: the record as it was received. SQS has accepted it once,
 * so it fits. It has no room for a reason, so its fair-queue group marks it instead.
 */
export function toOversizedDeadLetter({
  body,
  attributes: { [sourceAttribute]: _source, ...attributes },
  traceHeader,
  entry,
}: TransportRecord): WireMessage {
  return {
    body,
    attributes: entry === undefined ? attributes : toEntryAttributes(attributes),
    fairGroup: getMarker(entry),
    ...(traceHeader !== undefined && { traceHeader }),
  };
}

/** A producer can set any group, but each of the broker's other dead letters has a reason. */
export function isOversizedDeadLetter({ attributes, fairGroup }: WireMessage): boolean {
  return fairGroup?.startsWith(markerPrefix) === true && !readReason(attributes);
}

/** True if the record is an oversized dead letter from the entry queue of this destination. */
export function isOversizedFromEntry(record: WireMessage, destination: string): boolean {
  return isOversizedDeadLetter(record) && record.fairGroup === getMarker(destination);
}

function getMarker(entry = ""): string {
  return (markerPrefix + encodeURI(entry)).slice(0, maxGroupIdLength);
}
