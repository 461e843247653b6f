import type { NetworkConnector } from "../../../config/broker-config.ts";
import { findOutgoingConnector } from "../../../config/outgoing-connectors.ts";
import type { LinkId } from "../../../ids.ts";
import {
  closeBreaker,
  closesBreaker,
  getProbeDelayMs,
  openBreaker,
  withBreaker,
} from "../../../link/breaker.ts";
import { createLinkRecord, type LinkRecord, mustHoldParkedMessages } from "../../../link/link.ts";
import { withReportedState } from "../../../link/reported-state.ts";
import type { ControlEvent } from "../../../model/events.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import type { StateStore } from "../../../ports/state.ts";
import { createBacklogCheck } from "../../backlog/check-events.ts";
import { updateBrokerRecord } from "../../state/broker-record.ts";
import { linkRows } from "../../state/rows.ts";
import { requestRedrive } from "../drain/redrive.ts";
import {
  getLateBacklogWindowSeconds,
  startDrain,
  untrackedDrainOptions,
} from "../drain/scheduler.ts";
import type { ControlPorts, EventEffects } from "../shared/types.ts";
import { listDestinationsRoutedOver } from "../shared/views.ts";

/**
 * Opens a link's circuit breaker after dispatch reports a failed send. Dispatch then holds the
 * link's messages, and the control function sends probes (health checks) over the link until one
 * succeeds.
 *
 * Crash window: the broker record, which dispatch reads, is updated after the link record. A
 * redelivered event repeats that update.
 */
export async function handleLinkFailure(
  ports: ControlPorts,
  { slice: config }: BrokerRecord,
  { link, at }: Extract<ControlEvent, { event: "link-failed" }>,
): Promise<EventEffects> {
  const { stateStore } = ports;
  const connector = findOutgoingConnector(config, link);
  if (!connector) return { destinations: [] };
  const stored = await linkRows(stateStore).read(link);
  // Undefined if the breaker is already open, or if the failure report is outdated.
  const opened = openBreaker(stored?.value ?? createLinkRecord(link), at);
  if (opened)
    await linkRows(stateStore).write(
      link,
      withReportedState(stored?.value, opened, connector, at),
      stored,
    );
  const openedAt = opened?.openedAt ?? stored?.value.openedAt;
  if (openedAt === undefined) return { destinations: [], dropped: "a probe has succeeded since" };
  await publishBreakerState(stateStore, link, true);
  if (opened) await scheduleBreakerProbe(ports, opened, at);
  return { destinations: [] };
}

/** Schedules the next probe of a link whose circuit breaker is open. */
export async function scheduleBreakerProbe(
  { events, identity }: ControlPorts,
  record: LinkRecord,
  now: number,
): Promise<void> {
  const { link, openedAt } = record;
  if (openedAt === undefined) return;
  const delaySeconds = Math.ceil(getProbeDelayMs(record, now) / 1_000);
  // Every link is probed once a minute anyway, so a longer delay needs no event.
  if (delaySeconds < 60)
    await events.send([
      { to: identity.self, event: { event: "probe", link, opened: openedAt }, delaySeconds },
    ]);
}

/**
 * Closes a circuit breaker that was open when the successful probe was sent, and checks the queues
 * that held messages for the link. The link's undelivered queues are drained first, even if no
 * breaker was open, because SNS also puts failed deliveries there. Returns the record to write.
 */
export async function handleProbeSuccess(
  ports: ControlPorts,
  { breakers = [] }: BrokerRecord,
  record: LinkRecord,
  connector: NetworkConnector,
  now: number,
): Promise<LinkRecord> {
  const { stateStore, events, depths, identity, handlerTimeoutMs } = ports;
  const { link, answeredAt } = record;
  const undeliveredQueue = { to: "undelivered", link } as const;
  // A stopped link is still probed, but its undelivered messages must wait until it starts.
  if (!mustHoldParkedMessages(record, connector) && (await depths.visible(undeliveredQueue)) > 0)
    await startDrain(ports, undeliveredQueue, untrackedDrainOptions, now);
  const shouldClose = closesBreaker(record, answeredAt, breakers.includes(link));
  if (shouldClose) await publishBreakerState(stateStore, link, false);
  await requestRedrive(ports, connector, record, now);
  if (!shouldClose) return record;
  const routedQueues = (await listDestinationsRoutedOver(stateStore, link)).filter(
    ({ kind }) => kind === "queue",
  );
  // The second check finds messages held by invocations that still saw the breaker open.
  const checks = routedQueues.flatMap((destination) =>
    [0, getLateBacklogWindowSeconds(handlerTimeoutMs)].map((delaySeconds) =>
      createBacklogCheck(identity.self, { to: "queue", destination }, delaySeconds),
    ),
  );
  await events.send(checks);
  return closeBreaker(record, now);
}

/** Updates the list of open breakers in the broker record, which dispatch reads. */
function publishBreakerState(stateStore: StateStore, link: LinkId, isOpen: boolean): Promise<void> {
  return updateBrokerRecord(stateStore, (stored) => {
    if (!stored || (stored.breakers ?? []).includes(link) === isOpen) return undefined;
    return { ...stored, breakers: withBreaker(stored.breakers ?? [], link, isOpen) };
  });
}
