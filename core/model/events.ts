import type { DrainableQueue } from "../routing/plan.ts";
import type { DrainOutcome, WireDrainRequest, WireDrainResult, WireEvent } from "./event-schema.ts";

/**
 * A message for a broker's control function. Events with a `counter` carry state and are ordered by
 * it. Most others only name something to check. Times are milliseconds since the epoch.
 */
export type ControlEvent =
  | Renamed<Exclude<WireEvent, { event: "look" | "pass-result" }>>
  | BacklogCheck
  | DrainSaturation
  | { readonly event: "drain-result"; readonly result: DrainResult };

/** Asks control to check a queue's backlog, and to start a drain if needed. */
interface BacklogCheck {
  readonly event: "check-backlog";
  readonly queue: DrainableQueue;
  /** When a waiting message needs a drain, even if nothing else changes. */
  readonly due?: number;
  /** Dispatch added messages but could not update the backlog counter, so control does. */
  readonly uncounted?: true;
  /** SQS has delayed this check by the count lag, for the closing state that began at this time. */
  readonly closingSince?: number;
}

/**
 * A drain cannot move more than `rate` messages a second, and keeps to that from now on. It travels
 * in the form of a backlog check.
 */
interface DrainSaturation {
  readonly event: "drain-saturated";
  readonly queue: DrainableQueue;
  readonly drainId: string;
  readonly rate: number;
}

/** Control's request that dispatch scan a queue and move on the messages waiting in it. */
export interface DrainRequest extends Omit<WireDrainRequest, "place" | "pass"> {
  readonly queue: DrainableQueue;
  readonly drainId: string;
}

export interface DrainResult extends DrainRequest, DrainOutcome {
  /** The drain stopped because a whole batch could not be delivered. */
  readonly rejected?: true;
  /** A paced drain stopped at the rate limit. Its messages wait until `dueAt`. */
  readonly rateLimited?: true;
}

/** The events that have another name in queues and logs. */
const wireNames = {
  "check-backlog": "look",
  "demand-ack": "effective",
  "demand-changed": "hint",
  "drain-result": "pass-result",
  "probe-reply": "hello-answer",
  reconcile: "judge",
  "sync-demand": "compare",
} as const;

type WireNames = typeof wireNames;
type NamesByWireName = { [Name in keyof WireNames as WireNames[Name]]: Name };

/** Gives an event its name in the code, and keeps its fields. */
type Renamed<Event> = Event extends { readonly event: keyof NamesByWireName }
  ? Readonly<{ event: NamesByWireName[Event["event"]] } & Omit<Event, "event">>
  : Event;

export function toWireEventName(name: string): string {
  return wireNames[name as keyof WireNames] ?? name;
}

export function toWireEvent(event: ControlEvent): WireEvent {
  switch (event.event) {
    case "check-backlog": {
      const { queue, uncounted, ...fields } = event;
      return { ...fields, event: "look", place: queue, ...(uncounted && { unmarked: true }) };
    }
    case "drain-saturated": {
      const { queue, drainId, rate } = event;
      return { event: "look", place: queue, saturated: { drainId, rate } };
    }
    case "drain-result":
      return { event: "pass-result", result: toWireDrainResult(event.result) };
    default:
      return { ...event, event: toWireEventName(event.event) } as WireEvent;
  }
}

export function fromWireEvent(event: WireEvent): ControlEvent {
  switch (event.event) {
    case "look": {
      const { place, unmarked, saturated, ...fields } = event;
      if (saturated) return { event: "drain-saturated", queue: place, ...saturated };
      return {
        ...fields,
        event: "check-backlog",
        queue: place,
        ...(unmarked && { uncounted: true }),
      };
    }
    case "pass-result":
      return { event: "drain-result", result: fromWireDrainResult(event.result) };
    default: {
      const renamed = Object.entries(wireNames).find(([, wireName]) => wireName === event.event);
      return { ...event, event: renamed?.[0] ?? event.event } as ControlEvent;
    }
  }
}

export function toWireDrainRequest({ queue, drainId, ...fields }: DrainRequest): WireDrainRequest {
  return { place: queue, pass: drainId, ...fields };
}

export function fromWireDrainRequest({ place, pass, ...fields }: WireDrainRequest): DrainRequest {
  return { queue: place, drainId: pass, ...fields };
}

function toWireDrainResult(result: DrainResult): WireDrainResult {
  const { queue, drainId, rejected, rateLimited, ...fields } = result;
  return {
    place: queue,
    pass: drainId,
    ...fields,
    ...(rejected && { refused: true }),
    ...(rateLimited && { spent: true }),
  };
}

function fromWireDrainResult(result: WireDrainResult): DrainResult {
  const { place, pass, refused, spent, ...fields } = result;
  return {
    queue: place,
    drainId: pass,
    ...fields,
    ...(refused && { rejected: true }),
    ...(spent && { rateLimited: true }),
  };
}
