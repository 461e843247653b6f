import { type OrderRiskCause, orderRisks } from "../../core/broker/handover/risks.ts";
import type { FaultRecord } from "../../core/model/records.ts";

export const orderRiskCauses = Object.keys(orderRisks) as readonly OrderRiskCause[];

/** Returns the cause that a `handover-abandoned|` fault reports, or undefined for another fault. */
export function findOrderRiskCause({
  error,
}: Pick<FaultRecord, "error">): OrderRiskCause | undefined {
  return orderRiskCauses.find((cause) => error.startsWith(orderRisks[cause].text));
}
