import { setTimeout as sleep } from "node:timers/promises";
import { getQueueEndpoint, type QueueEndpoint } from "../../aws/shared/addresses.ts";
import { hasFifoIngress, listLinkLanes } from "../../core/config/fifo-lanes.ts";
import { addReading, type Emptiness } from "../../core/delivery/emptiness.ts";
import type { Promotion } from "../../core/link/promotion.ts";
import type { AdminBroker } from "../shared/broker.ts";
import { readQueue } from "../shared/queues.ts";
import { sumCounts } from "./job.ts";
import { checkWaitOptions, type WaitOptions } from "./wait.ts";

const pollIntervalMs = 500;

/**
 * Waits for the messages that an old primary has accepted but not routed. SQS hides those of a
 * crashed invocation for minutes, and the standby may have recovered them. New traffic can keep the
 * counts above zero, so the wait also ends at `redeliveredAt`.
 */
export async function waitForUnrouted(
  primary: AdminBroker,
  { from, to }: Promotion,
  redeliveredAt: number,
  { signal, onProgress }: WaitOptions,
): Promise<void> {
  const queues = listIntakeQueues(primary);
  let emptiness: Emptiness = "busy";
  let hasReported = false;
  while (Date.now() < redeliveredAt) {
    const readings = await Promise.all(queues.map((queue) => readQueue(primary, queue)));
    const isZero = readings.every(({ depth }) => depth.waiting + depth.inFlight === 0);
    emptiness = addReading(emptiness, isZero);
    if (emptiness === "empty") return;
    if (!isZero && !hasReported) {
      const limit = new Date(redeliveredAt).toISOString();
      const waitingFor = `broker ${from} to route its earlier messages, until ${limit} at most`;
      onProgress?.({ ...sumCounts(from, to, []), waitingFor });
      hasReported = true;
    }
    await sleep(pollIntervalMs, undefined, { signal }).catch(() => checkWaitOptions({ signal }));
  }
}

function listIntakeQueues({ config, addresses: { own } }: AdminBroker): QueueEndpoint[] {
  const inbound = config.connectors
    .filter(({ to }) => to === config.broker)
    .flatMap((link) =>
      listLinkLanes(link).map((isFifo) => own.inboundQueue(link.from, link.name, isFifo)),
    );
  const fifoIngress = hasFifoIngress(config) ? [own.ingressFifoQueue] : [];
  return [own.ingressQueue, ...fifoIngress, ...inbound].map((name) => getQueueEndpoint(own, name));
}
