import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { isFifo } from "../../core/destination/fifo.ts";
import { createBlocker, createNote, type FlowCause } from "../../core/explain/cause.ts";
import { createNameMatcher } from "../brokers/names.ts";
import { summarizeStalls } from "../destinations/stalls.ts";
import type { ConsumerInfo } from "../types/destinations.ts";

/** A stall blocks a queue if it leaves no consumer at the broker that could take a message. */
export function explainStalls(
  broker: string,
  registered: readonly ConsumerInfo[],
  destination: Destination,
): FlowCause | undefined {
  const key = toDestinationKey(destination);
  const matches = createNameMatcher(key);
  const consumers = registered.filter(
    (each) => matches(each.destination) && !each.rejected && !each.getsNothingFrom?.includes(key),
  );
  const stall = summarizeStalls(consumers);
  if (!stall) return undefined;
  const receiving = consumers.filter(({ count, stopped }) => count > 0 && !stopped);
  const blocked = receiving.filter(({ stalled }) => stalled?.isBlocked);
  const isBlocked =
    destination.kind === "queue" &&
    blocked.some(({ exclusive }) => exclusive || blocked.length === receiving.length);
  const groupNote = isFifo(destination) ? " The later messages of that group wait." : "";
  return (isBlocked ? createBlocker : createNote)(
    "consumer-stalled",
    broker,
    stall.message + (isBlocked ? " No other consumer there can take messages." : groupNote),
    stall.fix,
    ["consumers", key, "--broker", broker],
  );
}
