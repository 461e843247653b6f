import { parseQueueArn } from "../../aws/shared/addresses.ts";
import { readReceiveLimit } from "../../aws/sqs/receive-limit.ts";
import type { ConnectionContext } from "../shared/context.ts";
import { SpanMqError } from "../shared/errors.ts";
import type { EventRecord } from "./records.ts";

/**
 * Whether SQS will dead-letter a failed FIFO record instead of delivering it again. The records
 * behind it in the batch were received as often, so SQS would dead-letter them too, unhandled.
 * Never rejects.
 */
export async function isLastReceive(
  { sqs, onProblem }: ConnectionContext,
  { sourceArn, transport }: EventRecord,
): Promise<boolean> {
  try {
    const limit = await readReceiveLimit(sqs, parseQueueArn(sourceArn).url);
    if (limit === undefined || transport.receiveCount < limit) return false;
    const text =
      `message ${transport.id} of ${sourceArn} used up the receives of the messages behind it, ` +
      "so they get one attempt: set the event source's batch size to 1";
    onProblem(new SpanMqError(text, { code: "BATCH_UNSAFE" }));
    return true;
  } catch (cause) {
    const text =
      `could not read the redrive policy of ${sourceArn}, so SQS may dead-letter the messages ` +
      `behind ${transport.id} with it: set the event source's batch size to 1`;
    onProblem(new SpanMqError(text, { code: "BATCH_UNSAFE", cause }));
    return false;
  }
}
