import { type OrderRiskCause, orderRisks } from "../../../core/broker/handover/risks.ts";
import { isFifoName } from "../../../core/destination/fifo.ts";
import type { FaultRecord } from "../../../core/model/records.ts";
import type { SimulatedNetwork } from "../simulator/network.ts";

type ReportedCause = `reported: ${OrderRiskCause}`;

/**
 * Why a message of a FIFO queue without a home may be overtaken. A scenario recognises the causes
 * that no broker reports from its own observations.
 */
export type OrderCause =
  | ReportedCause
  | "lagging count"
  | "uncounted backlog"
  | "outdated backlog count"
  | "overtaking parked message"
  | "early return"
  | "visited broker"
  | "unregistered consumer"
  | "restored table"
  | "removed connector";

export function isReported(cause: OrderCause): cause is ReportedCause {
  return cause.startsWith("reported: ");
}

/** Calls `onReport` whenever a broker stores a report that it cannot keep a queue's order. */
export function watchOrderReports(
  net: SimulatedNetwork,
  onReport: (cause: OrderCause, broker: string) => void,
): void {
  for (const { stateStore, config } of net.brokers()) {
    const { write } = stateStore;
    stateStore.write = async (kind, scope, id, value, revision) => {
      const result = await write(kind, scope, id, value, revision);
      const isReport = kind === "fault" && id.startsWith("handover-abandoned|");
      const cause = isReport && value && result !== "conflict" && findCause(value as FaultRecord);
      if (cause) onReport(cause, config.broker);
      return result;
    };
  }
}

/**
 * Calls `onHidden` with the bodies in a FIFO queue whenever a lagging count tells the product that
 * the queue is empty.
 */
export function watchLaggingCounts(
  { cloud: { queues } }: SimulatedNetwork,
  onHidden: (bodies: readonly string[]) => void,
): void {
  const { approximateDepth } = queues;
  queues.approximateDepth = (arn) => {
    const depth = approximateDepth(arn);
    if (isFifoName(arn) && depth && depth.visible + depth.inFlight + depth.delayed === 0)
      onHidden(queues.peek(arn).map(({ body }) => body));
    return depth;
  };
}

function findCause({ error }: FaultRecord): ReportedCause | undefined {
  const causes = Object.keys(orderRisks) as OrderRiskCause[];
  const cause = causes.find((each) => error.startsWith(orderRisks[each].text));
  return cause && `reported: ${cause}`;
}
