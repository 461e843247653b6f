import { invalidArgument, requireOptions, SpanMqError } from "../../client/internal.ts";
import { pauseRows } from "../../core/broker/state/rows.ts";
import { findHomedQueue } from "../../core/config/homes.ts";
import { isComposite } from "../../core/destination/composite.ts";
import { toDestination, toDestinationKey } from "../../core/destination/destination.ts";
import { isFifo } from "../../core/destination/fifo.ts";
import { isPattern } from "../../core/destination/filter.ts";
import { describeFailure } from "../../core/error-text.ts";
import type { PauseRecord } from "../../core/model/records.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { parseName } from "../brokers/names.ts";
import { type AdminNetwork, readBrokers } from "../brokers/network.ts";
import { readDestinations } from "../destinations/list.ts";
import type { PauseRequest, PauseWarning, QueuePause, ResumeRequest } from "../types/pauses.ts";
import type { Listing } from "../types/status.ts";
import { listSettledSources, settleTimeoutMs, switchSources } from "./event-sources.ts";
import { readPauses } from "./list.ts";

const maxReasonLength = 200;
const maxWriteAttempts = 5;

/** Pauses a queue at each selected broker. One that fails does not affect the others. */
export async function pauseQueue(
  network: AdminNetwork,
  request: PauseRequest,
): Promise<Listing<QueuePause>> {
  const key = parseQueue("pauseQueue", request);
  const { reason } = request;
  if (reason !== undefined && (typeof reason !== "string" || reason.length > maxReasonLength))
    throw invalidArgument(`reason must be a text of at most ${maxReasonLength} characters`);
  await requireQueue(network, request, key);
  return changeBrokers(network, request, key, (broker) => pauseAt(broker, key, reason));
}

/** Returns the pauses that it has ended. */
export async function resumeQueue(
  network: AdminNetwork,
  request: ResumeRequest,
): Promise<Listing<QueuePause>> {
  const key = parseQueue("resumeQueue", request);
  const result = await changeBrokers(network, request, key, (broker) => resumeAt(broker, key));
  // A pause can outlive its queue, so the name is checked only if nothing was paused.
  if (result.items.length + result.unreachable.length === 0)
    await requireQueue(network, request, key);
  return result;
}

/** Stores the pause before it disables event sources, so that clients stop even if Lambda fails. */
async function pauseAt(
  broker: AdminBroker,
  key: string,
  reason: string | undefined,
): Promise<QueuePause[]> {
  if (!broker.record.features?.includes("pause"))
    throw new SpanMqError("it is too old to pause a queue: deploy it with this version of SpanMQ", {
      code: "BROKER_TOO_OLD",
    });
  await storePause(broker, key, reason, []);
  const warnings = checkOrder(broker, key);
  await disableSources(broker, key, reason).catch((error: unknown) => {
    const message = `The Lambda consumers at ${broker.config.broker} could not be stopped: ${describeFailure(error)}`;
    warnings.push({ kind: "lambda", message });
  });
  const pauses = await readPauses(broker, key);
  return pauses.map((pause) => ({ ...pause, warnings: [...warnings, ...pause.warnings] }));
}

/**
 * Warns of a FIFO queue without a home. Its handover waits only ten minutes for paused messages.
 */
function checkOrder({ config }: AdminBroker, key: string): PauseWarning[] {
  const queue = toDestination(key);
  if (!isFifo(queue) || findHomedQueue(config, queue)) return [];
  const message =
    `${key} has no home, so moving its consumers to another broker or private queue during the ` +
    "pause can reorder its messages.";
  return [{ kind: "order", message }];
}

/** Crash window: a mapping is stored before it is disabled, so a resume always finds it. */
async function disableSources(
  broker: AdminBroker,
  key: string,
  reason: string | undefined,
): Promise<void> {
  const sources = await listSettledSources(broker, key);
  const enabled = sources.filter(({ state }) => state === "Enabled");
  if (enabled.length === 0) return;
  await storePause(broker, key, reason, enabled);
  try {
    await switchSources(broker, enabled, false);
  } finally {
    // A concurrent resume may have deleted the row while these mappings were still enabled.
    await storePause(broker, key, reason, enabled);
  }
}

/** Creates or extends a pause. An existing pause keeps its start time and its mappings. */
async function storePause(
  { stateStore }: AdminBroker,
  key: string,
  reason: string | undefined,
  added: PauseRecord["eventSources"],
): Promise<void> {
  const isStored = await pauseRows(stateStore).update(key, maxWriteAttempts, (stored) => {
    const sources = new Map(
      [...(stored?.eventSources ?? []), ...added].map(({ uuid, functionName }) => [
        uuid,
        { uuid, functionName },
      ]),
    );
    const eventSources = [...sources.values()];
    return { pausedAt: Date.now(), ...stored, ...(reason && { reason }), eventSources };
  });
  if (!isStored) throw concurrentChangeError(key);
}

/** Crash window: the row is deleted last, so a repeated resume enables the remaining mappings. */
async function resumeAt(broker: AdminBroker, key: string): Promise<QueuePause[]> {
  const rows = pauseRows(broker.stateStore);
  const stored = await rows.read(key);
  if (!stored) return [];
  const uuids = stored.value.eventSources.map(({ uuid }) => uuid);
  const sources = uuids.length > 0 ? await listSettledSources(broker, key) : [];
  // Lambda's listing can lag, so a mapping that it shows as enabled may be disabled.
  const paused = sources.filter(({ uuid }) => uuids.includes(uuid));
  await switchSources(broker, paused, true);
  if ((await rows.tryWrite(key, undefined, stored)) === "conflict")
    throw concurrentChangeError(key);
  return [{ broker: broker.config.broker, destination: key, ...stored.value, warnings: [] }];
}

/**
 * Applies the change at the selected brokers. A queue with a home selects all of them, because a
 * promotion or a deployment can move the home.
 */
async function changeBrokers(
  network: AdminNetwork,
  { broker: only }: ResumeRequest,
  key: string,
  change: (broker: AdminBroker) => Promise<QueuePause[]>,
): Promise<Listing<QueuePause>> {
  const selected = only === undefined ? undefined : await network.open(only);
  const hasHome = selected && findHomedQueue(selected.config, toDestination(key));
  const patient = { ...network, timeoutMs: Math.max(network.timeoutMs, settleTimeoutMs / 2) };
  return readBrokers(patient, hasHome ? {} : { broker: only }, change);
}

/** Throws for an unknown queue, so that a mistyped name does not look like a success. */
async function requireQueue(
  network: AdminNetwork,
  { broker: only }: ResumeRequest,
  key: string,
): Promise<void> {
  const { items, unreachable } = await readBrokers(network, { broker: only }, async (broker) =>
    findHomedQueue(broker.config, toDestination(key))
      ? [key]
      : (await readDestinations(broker)).map((known) => known.key),
  );
  // An unreachable broker may have the queue.
  if (items.includes(key) || unreachable.length > 0) return;
  const subject = only === undefined ? "the network" : `broker ${only}`;
  throw new SpanMqError(`${subject} has no ${key}: "spanmq destinations" lists its queues`, {
    code: "DESTINATION_NOT_FOUND",
  });
}

function parseQueue(method: string, request: ResumeRequest): string {
  requireOptions(method, request);
  const destination = parseName(request.destination);
  const key = toDestinationKey(destination);
  if (destination.kind === "queue" && !isPattern(destination) && !isComposite(destination))
    return key;
  const reason =
    destination.kind === "topic"
      ? "only queues can be paused"
      : "name one queue, without wildcards or commas";
  throw new SpanMqError(`${key} cannot be paused: ${reason}`, {
    code: "INVALID_DESTINATION",
  });
}

function concurrentChangeError(key: string): Error {
  return new Error(`another command changed the pause of ${key} at the same time: try again`);
}
