// Applies the client's admission to the messages of one receive, and removes or hides the refused ones.

import type { Message as SqsMessage } from "@aws-sdk/client-sqs";
import { readRedrivePolicy } from "../aws/sqs/receive-limit.ts";
import { toTransportRecord } from "../aws/transport/codec.ts";
import { Attempt, admit, type Delivery, decodeRecord } from "../client/delivery/index.ts";
import type { SourceQueue } from "../client/internal.ts";
import type { Destination } from "../core/destination/destination.ts";
import { isFifo } from "../core/destination/fifo.ts";
import { countingMs } from "./first-tries.ts";

/** A message that stays is hidden this long, so that a running poll does not receive it again. */
const heldMs = 2_000;
const unreadableMs = 30_000;

interface ReceivedQueue extends Pick<Delivery, "context" | "spec"> {
  readonly destination: Destination;
  readonly source: SourceQueue;
}

/** A message that the application may have. */
export interface Admitted {
  readonly raw: SqsMessage;
  readonly delivery: Delivery;
  readonly attempt: Attempt;
}

/** Keeps SQS's order. All counts share one deadline, after which delivery goes on without them. */
export async function admitAll(
  { context, spec, destination, source }: ReceivedQueue,
  received: readonly SqsMessage[],
): Promise<Admitted[]> {
  const fence = {
    // A held message returns to the broker, which renews SQS's count. A FIFO message has to stay.
    sqsCounts: !isFifo(destination),
    readRedrivePolicy: () => readRedrivePolicy(context.sqs, source.url),
  };
  const admitted = new Map<SqsMessage, Admitted>();
  let countsBy: number | undefined;

  function getWriteTimeoutMs(): number {
    countsBy ??= Date.now() + countingMs;
    return Math.max(0, countsBy - Date.now());
  }

  /** Returns how long to hide the message, if it stays in its queue. */
  async function admitOne(raw: SqsMessage): Promise<number | undefined> {
    const record = toTransportRecord(raw);
    const message = decodeRecord(context, { name: spec.destination, destination }, record);
    if (!message) return unreadableMs;
    const delivery = { context, spec, record, message };
    const attempt = new Attempt(delivery, { getWriteTimeoutMs });
    const rules = { fence, guardsRetention: true, count: () => attempt.begin() };
    const outcome = (await admit(delivery, rules))?.outcome;
    if (outcome === undefined) admitted.set(raw, { raw, delivery, attempt });
    else if (outcome === "acknowledge")
      await source
        .deleteMessage({ ReceiptHandle: raw.ReceiptHandle ?? "" })
        .catch(context.onProblem);
    else return outcome === "retry" ? heldMs : outcome.later;
    return undefined;
  }

  async function admitGroup(group: readonly SqsMessage[]): Promise<void> {
    let hiddenMs: number | undefined;
    for (const raw of group) {
      // A FIFO message must not pass one that stays.
      hiddenMs ??= await admitOne(raw);
      if (hiddenMs === undefined) continue;
      const VisibilityTimeout = Math.ceil(hiddenMs / 1_000);
      const change = { ReceiptHandle: raw.ReceiptHandle ?? "", VisibilityTimeout };
      await source.changeVisibility(change).catch(context.onProblem);
    }
  }

  const groups = Map.groupBy(received, (raw) =>
    isFifo(destination) ? raw.Attributes?.MessageGroupId : raw,
  );
  await Promise.all([...groups.values()].map(admitGroup));
  return received.flatMap((raw) => admitted.get(raw) ?? []);
}
