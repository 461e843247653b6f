import {
  type DynamoDBClient,
  PutItemCommand,
  ScanCommand,
  type TransactionCanceledException,
  type TransactWriteItem,
  TransactWriteItemsCommand,
} from "@aws-sdk/client-dynamodb";
import { type Row, readRow } from "../../aws/dynamodb/rows.ts";
import { createDynamoClients } from "../../aws/shared/clients.ts";
import { poolsOption } from "../../aws/shared/pool-group.ts";
import { describeFailure } from "../../core/error-text.ts";
import { resolveAwsSetup } from "../shared/aws-config.ts";
import { SpanMqError } from "../shared/errors.ts";
import { sleep } from "../shared/waiting.ts";
import type { TransactionHost } from "./host.ts";
import type { Commit, CommitStore } from "./store.ts";

const retentionSeconds = 15 * 24 * 3_600;
/** The SDK does not retry a cancelled transaction, even for these reasons. */
const transientReasons = [
  "TransactionConflict",
  "ThrottlingError",
  "ProvisionedThroughputExceeded",
];
const maxRetries = 5;
const firstRetryDelayMs = 40;
/** The SDK throws a `TypeError` for a value that it cannot serialize. */
const invalidRequestErrors = ["ValidationException", "SerializationException", "TypeError"];
const invalidWriteReasons = ["ValidationError", "ItemCollectionSizeLimitExceeded"];

/** Keeps commits in an `AuditTable`. Its sparse index `pending` holds the rows with outputs. */
export function createDynamoCommitStore(
  { awsOptions, pools }: TransactionHost["context"],
  table: string,
): CommitStore {
  let client: DynamoDBClient | undefined;

  async function call<T>(action: string, run: (dynamo: DynamoDBClient) => Promise<T>): Promise<T> {
    try {
      if (!client) {
        const setup = await resolveAwsSetup({
          ...awsOptions,
          ...(pools && { [poolsOption]: pools }),
        });
        client ??= createDynamoClients(setup)(setup.region);
      }
      return await run(client);
    } catch (cause) {
      if (cause instanceof SpanMqError) throw cause;
      const text = `table ${table}: could not ${action}: ${describeFailure(cause)}`;
      throw new SpanMqError(text, { code: "STORE_UNAVAILABLE", cause });
    }
  }

  return {
    read: (key) =>
      call("read a commit", async (dynamo) => {
        const row = await readRow({ dynamo, table }, { claim: { S: key } });
        if (!row) return undefined;
        return row.outbox?.S ? { key, pending: JSON.parse(row.outbox.S) } : { key };
      }),
    commit(commit, writes) {
      const Put = {
        TableName: table,
        Item: toRow(commit),
        ConditionExpression: "attribute_not_exists(claim)",
      };
      // DynamoDB's error may not say which table failed.
      const tables = [...new Set(writes.map((write) => getAction(write)?.TableName))].join(", ");
      const subject = tables ? `a transaction that writes to ${tables}` : "a transaction";
      return call(`confirm ${subject}`, (dynamo) => transact(dynamo, writes, { Put }));
    },
    async markSent(key) {
      const command = new PutItemCommand({ TableName: table, Item: toRow({ key }) });
      await call("record that outputs were sent", (dynamo) => dynamo.send(command));
    },
    async *listPending(committedBy) {
      let start: Row | undefined;
      do {
        const command = new ScanCommand({
          TableName: table,
          IndexName: "pending",
          ExclusiveStartKey: start,
        });
        const page = await call(
          'look for unsent outputs in the index "pending", which grantTransactions adds',
          (dynamo) => dynamo.send(command),
        );
        for (const { claim, pendingSince } of page.Items ?? [])
          if (claim?.S && Number(pendingSince?.N) <= committedBy) yield claim.S;
        start = page.LastEvaluatedKey;
      } while (start);
    },
  };
}

function getAction(write: TransactWriteItem): TransactWriteItem[keyof TransactWriteItem] {
  return write.Put ?? write.Update ?? write.Delete ?? write.ConditionCheck;
}

function toRow({ key, pending }: Commit): Row {
  const claim = { S: key };
  if (!pending)
    return { claim, expires: { N: `${Math.ceil(Date.now() / 1_000) + retentionSeconds}` } };
  return {
    claim,
    pendingSince: { N: `${pending.committedAt}` },
    outbox: { S: JSON.stringify(pending) },
  };
}

/** The record's condition makes each retry safe, whatever became of the earlier attempts. */
async function transact(
  dynamo: DynamoDBClient,
  writes: readonly TransactWriteItem[],
  record: TransactWriteItem,
): Promise<void> {
  for (let retries = 0; ; retries += 1) {
    try {
      await dynamo.send(new TransactWriteItemsCommand({ TransactItems: [...writes, record] }));
      return;
    } catch (error) {
      const failure = error as TransactionCanceledException;
      const reasons = (failure.CancellationReasons ?? []).map(({ Code = "" }) => Code);
      if (!reasons.some((reason) => transientReasons.includes(reason)))
        throw toHandlerError(failure, reasons, writes) ?? error;
      if (retries === maxRetries) throw error;
      await sleep(Math.random() * firstRetryDelayMs * 2 ** retries);
    }
  }
}

/** Returns an error if the handler's writes are at fault. It counts towards a redelivery limit. */
function toHandlerError(
  cause: TransactionCanceledException,
  reasons: readonly string[],
  writes: readonly TransactWriteItem[],
): SpanMqError | undefined {
  const index = reasons.indexOf("ConditionalCheckFailed");
  const failed = writes[index];
  if (failed) {
    const action = getAction(failed);
    return new SpanMqError(
      `the condition of write ${index + 1}, to table ${action?.TableName}, failed, so nothing ` +
        `was written or sent: ${action?.ConditionExpression}`,
      { code: "CONDITION_FAILED", cause },
    );
  }
  const invalid = cause.CancellationReasons?.find(({ Code = "" }) =>
    invalidWriteReasons.includes(Code),
  );
  const isTooLarge = cause.$metadata?.httpStatusCode === 413;
  if (!invalid && !isTooLarge && !invalidRequestErrors.includes(cause.name)) return undefined;
  return new SpanMqError(
    "DynamoDB refused the handler's writes, so nothing was written or sent: " +
      (invalid?.Message ?? describeFailure(cause)),
    { code: "TRANSACTION_REFUSED", cause },
  );
}
