import { deliverInTurn } from "../../../delivery/deliver-together.ts";
import { createNoOpAudit } from "../../../delivery/unaudited.ts";
import { resolvePolicy } from "../../../policy/policy.ts";
import type {
  DeliveryOptions,
  MessageDelivery,
  MessageDeliveryResult,
  PlannedMessage,
} from "../../messages/types.ts";
import { assignClaimKeys, type DeliveryPorts, deliverMessages } from "./deliver.ts";
import { isFifoQueueSend } from "./fallback.ts";

/**
 * Sends consecutive, newly arrived messages of one FIFO group to their queue at this broker. They
 * share one audit call to claim them, and one to settle them. Returns the results of the leading
 * messages, or none if the run does not qualify. The caller sends the rest singly.
 * docs/design/decisions/fifo.md gives the reasons.
 */
export async function deliverLocalRun(
  ports: DeliveryPorts,
  options: DeliveryOptions,
  run: readonly PlannedMessage[],
  now: number,
  hasTimeLeft: () => boolean,
): Promise<readonly MessageDeliveryResult[]> {
  if (run.length < 2 || !run.every((planned) => mayShareClaimCall(options, planned))) return [];
  const { broker, getClaimKey } = options;
  const unaudited: DeliveryPorts = { ...ports, audit: createNoOpAudit() };
  const noFallback: DeliveryOptions = { broker, getClaimKey, onRejection: "leave-always" };
  const sendOne = async (delivery: MessageDelivery): Promise<MessageDeliveryResult> =>
    (await deliverMessages(unaudited, noFallback, [delivery], now))[0] as MessageDeliveryResult;
  return deliverInTurn(
    { audit: ports.audit, attempt: ports.newAttempt(), sendOne, hasTimeLeft },
    assignClaimKeys(run, options),
    now,
  );
}

function mayShareClaimCall(
  { broker: { config } }: DeliveryOptions,
  { plan, message, record, sentAt }: PlannedMessage,
): boolean {
  // A redelivered or drained record may already have a claim. The run would stop there, and its
  // later claims would be wasted.
  if (sentAt === undefined || record?.receiveCount !== 1 || !isFifoQueueSend(plan)) return false;
  return resolvePolicy(config.destinationPolicies ?? [], message.destination).enableAudit;
}
