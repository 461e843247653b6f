import { isDirectQueue } from "../../core/config/direct.ts";
import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import type { NetworkSubscription } from "../../core/destination/virtual.ts";
import { isDeduplicated } from "../../core/message/deduplication.ts";
import { shell } from "../../core/shell-command.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { isJmsProducerId } from "../messages/ids.ts";
import type { BrokerHistory, HistoryGap } from "../types/history.ts";
import { forSubscription } from "./evidence.ts";

const producerIdGap: HistoryGap = {
  code: "producer-id",
  message:
    "SpanMQ did not assign this id, and has no record of it as a deduplicationId of this " +
    "destination. Routing records hold a producer's JMSMessageID only if it " +
    "sent with a failover: URL, and otherwise only a dead letter holds it. A message that was " +
    "delivered, is waiting or is scheduled then has no record under this id.",
};

/** Lists what no broker's records can show about a message. */
export function listGaps(
  brokers: readonly AdminBroker[],
  histories: readonly BrokerHistory[],
  destination: Destination,
  id: string,
): HistoryGap[] {
  const codes = histories.flatMap(({ findings }) => findings.map(({ code }) => code));
  const gaps = [describeConsumption(codes.includes("tried"), destination)];
  if (!mayBeStoredId(id) && codes.every((code) => code === "dead-lettered"))
    gaps.push(producerIdGap);
  else if (histories.some(({ findings }) => findings.length === 0))
    gaps.push({
      code: "no-record",
      message:
        "A broker can have no record of a message that reached it. The message may wait to be " +
        "routed, be due within 15 minutes, have been dropped, or be over 15 days old. " +
        "Only dead letters hold an id that an AMQP producer chose.",
      command: ["why", toDestinationKey(destination)],
    });
  if (isDeduplicated({ id }) && codes.every((code) => code === "cancel-requested"))
    gaps.push({
      code: "pending-output",
      message:
        "A broker has no record of a transaction's output until it is sent. To search your " +
        shell`table for it, run: spanmq outbox list --table TABLE --id ${id}`,
    });
  if (destination.kind === "topic")
    gaps.push({
      code: "topic",
      message:
        "SNS delivers most topic messages without a record at the publisher's broker. " +
        "A dead letter of a subscriber without the SpanMQ client has another id.",
      command: ["dlq", "show", "--destination", toDestinationKey(destination)],
    });
  if (brokers.some(({ config }) => isDirectQueue(config, destination)))
    gaps.push({
      code: "direct",
      message:
        "If the message was sent directly, no broker has logged it. Search the consumer's log " +
        'for its id. If it still waits in the queue, "spanmq browse" shows it.',
    });
  return gaps;
}

/** Names the network subscriptions without a record of an event that is otherwise known. */
export function listMissingCopies(
  subscriptions: readonly NetworkSubscription[],
  histories: readonly BrokerHistory[],
): HistoryGap[] {
  const findings = histories.flatMap((history) => history.findings);
  if (findings.length === 0) return [];
  return subscriptions.flatMap(({ queue, selector }) => {
    const key = toDestinationKey(queue);
    if (findings.some(({ subscription }) => subscription === key)) return [];
    const message = `No record of a copy was found.${selector ? ` Its selector is: ${selector}` : ""}`;
    return forSubscription(key)<HistoryGap>({ code: "no-record", message });
  });
}

function describeConsumption(wasTried: boolean, { kind }: Destination): HistoryGap {
  const success = wasTried
    ? "A success leaves no record, so a consumer may have handled it since. If you use a gateway " +
      "or sidecar, the last failure may be a success, because those count it in advance."
    : "No failed or postponed delivery was found. A success leaves no record, so it is unknown " +
      "whether a consumer has received or handled it.";
  const subscriber = kind === "topic" ? " for a non-durable subscriber," : "";
  const uncounted = `Deliveries cannot be found after a redrive or replay,${subscriber} or where only SQS counts them.`;
  return { code: "consumption", message: `${success} ${uncounted}` };
}

/** Each id that SpanMQ assigns contains a UUID or a hash. */
function mayBeStoredId(id: string): boolean {
  return !isJmsProducerId(id) && /[0-9a-f]{8}/.test(id);
}
