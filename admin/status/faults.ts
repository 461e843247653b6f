import { isLasting } from "../../core/broker/health/faults.ts";
import { faultRows } from "../../core/broker/state/rows.ts";
import type { AdminBroker } from "../shared/broker.ts";
import type { BrokerFault } from "../types/status.ts";

/** Reads the lasting faults that the broker has recorded, oldest first. */
export async function readFaults(
  { stateStore, config: { broker } }: AdminBroker,
  now: number,
): Promise<readonly BrokerFault[]> {
  const rows = await faultRows(stateStore).list();
  return rows
    .map(({ value }) => value)
    .filter((fault) => isLasting(fault, now))
    .map(({ what, resource, error, since }) => ({ broker, what, resource, error, since }))
    .sort((a, b) => a.since - b.since);
}
