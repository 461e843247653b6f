import type { SQSBatchResponse, SQSEvent, SQSRecord } from "aws-lambda";
import { groupBy } from "../../core/group-by.ts";
import { isUnrecoverable } from "../consumer/unrecoverable.ts";
import {
  guardProblemListener,
  printProblem,
  requireOptions,
  SpanMqError,
} from "../shared/errors.ts";
import type { BrokerOptions } from "../shared/options.ts";
import { createDeadLetterSender } from "./dead-letters.ts";
import { type Identified, type OnceOptions, once } from "./once.ts";
import { createSignedIdReader } from "./signed-ids.ts";

export interface OnceInLambdaOptions extends OnceOptions {
  /**
   * The broker that owns the queue. Its signed message ids then identify duplicates, and it
   * dead-letters a message whose handler throws an `UnrecoverableError`.
   * @default SQS message ids, which differ between duplicates that a broker sent
   */
  readonly signedBy?: BrokerOptions;
  /** Receives the error of each failed record. @default a warning in the function's log */
  readonly onProblem?: (problem: Error) => void;
}

/**
 * Creates a Lambda handler for SQS events that runs `handler` once per message. Records run
 * concurrently, except that a FIFO group runs in order and stops at its first failure.
 *
 * The event source must set `reportBatchItemFailures`. Otherwise Lambda deletes failed records.
 *
 * @example
 * export const handler = onceInLambda(async ({ body }) => ledger.add(JSON.parse(body)), {
 *   store: dynamoStore({ table: "once" }),
 *   handlerTimeout: 30_000, // the function's timeout
 * });
 */
export function onceInLambda(
  handler: (record: SQSRecord) => unknown,
  options: OnceInLambdaOptions,
): (event: SQSEvent) => Promise<SQSBatchResponse> {
  requireOptions("onceInLambda", options);
  const { signedBy, onProblem = printProblem, ...onceOptions } = options;
  const getMessageId = signedBy
    ? createSignedIdReader(signedBy)
    : async ({ messageId }: SQSRecord) => messageId;
  const deadLetter = signedBy && createDeadLetterSender(signedBy, guardProblemListener(onProblem));
  const handleOnce = once(
    ({ record }: Identified & { readonly record: SQSRecord }) => handler(record),
    onceOptions,
  );

  async function handleEvent({ Records }: SQSEvent): Promise<SQSBatchResponse> {
    const unfinished = await Promise.all(
      [...groupBy(Records, getGroupKey).values()].map(handleGroup),
    );
    const ids = new Set(unfinished.flat().map(({ messageId }) => messageId));
    return { batchItemFailures: [...ids].map((itemIdentifier) => ({ itemIdentifier })) };
  }

  /** Returns the records to redeliver. */
  async function handleGroup(records: readonly SQSRecord[]): Promise<readonly SQSRecord[]> {
    for (const [index, record] of records.entries()) {
      if (!(await handleRecord(record))) return records.slice(index);
    }
    return [];
  }

  /** Returns whether the record can be deleted. */
  async function handleRecord(record: SQSRecord): Promise<boolean> {
    try {
      const result = await handleOnce({
        id: await getMessageId(record),
        destination: record.eventSourceARN,
        record,
      });
      // `later` means that another invocation may still be handling the message.
      return !("later" in result);
    } catch (cause) {
      const isFinal = isUnrecoverable(cause, record.messageId);
      if (isFinal && deadLetter) return deadLetter(record, cause);
      const text =
        `message ${record.messageId} of ${record.eventSourceARN} will be redelivered` +
        (isFinal
          ? ", although it is unrecoverable: set signedBy, so that its broker dead-letters it"
          : "");
      onProblem(new SpanMqError(text, { code: "HANDLER_FAILED", cause }));
      return false;
    }
  }

  return handleEvent;
}

/**
 * Records of one FIFO group must not run concurrently, and neither must duplicates of one record.
 */
function getGroupKey({ eventSourceARN, attributes, messageId }: SQSRecord): string {
  return eventSourceARN.endsWith(".fifo") ? (attributes.MessageGroupId ?? "") : messageId;
}
