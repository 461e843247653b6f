// A gateway's commit writes a marker row for each message that it consumes, called an input. One
// DynamoDB transaction holds 100 items, so this file marks the inputs that do not fit.
//
// Such an input gets an early marker first, which names the commit's decision row. The transaction
// creates that row as one more marker, and only then do the early markers count. Another process
// can create the row first, without an `outputsKey`, which cancels the commit.
//
// The keys are stored, so they must not change. An early marker has a key of its own, because a
// gateway deletes the input of an ordinary marker without reading a decision.

import type { TransactionCanceledException, TransactWriteItem } from "@aws-sdk/client-dynamodb";
import type { Commit } from "../connection/commit-store.ts";

type Condition = Omit<NonNullable<TransactWriteItem["Put"]>, "TableName" | "Item">;

export interface MarkerTable {
  read(key: string): Promise<Commit | undefined>;
  /** Writes up to 100 rows in one transaction. */
  write(puts: readonly (readonly [Commit, Condition])[]): Promise<void>;
}

export const ifNew = { ConditionExpression: "attribute_not_exists(claim)" };

export function toDecisionKey(commitKey: string): string {
  return `${commitKey}|decision`;
}

/**
 * Writes up to 100 early markers, and replaces those of commits that have not happened. If one
 * belongs to a commit that has, it writes nothing, and returns the key of that input.
 */
export async function writeEarlyMarkers(
  table: MarkerTable,
  commitKey: string,
  inputKeys: readonly string[],
): Promise<string | undefined> {
  const outputsKey = toDecisionKey(commitKey);
  let owners: (string | undefined)[] = [];
  for (;;) {
    const puts = inputKeys.map((key, index) => {
      const condition = {
        ConditionExpression: "attribute_not_exists(claim) OR outputsKey = :owner",
        ExpressionAttributeValues: { ":owner": { S: owners[index] ?? outputsKey } },
      };
      return [{ key: toEarlyKey(key), outputsKey }, condition] as const;
    });
    if (await passesConditions(table.write(puts))) return undefined;
    owners = await Promise.all(inputKeys.map((key) => readOwner(table, key)));
    for (const owner of new Set(owners))
      if (owner && owner !== outputsKey && (await decide(table, owner)))
        return inputKeys[owners.indexOf(owner)];
  }
}

/** See `CommitStore.resolveEarlyMarker`. */
export async function resolveEarlyMarker(
  table: MarkerTable,
  inputKey: string,
): Promise<Commit | undefined> {
  const owner = await readOwner(table, inputKey);
  return owner ? decide(table, owner) : undefined;
}

/** Returns the decision row of a commit that has happened, and cancels any other. */
async function decide(table: MarkerTable, key: string): Promise<Commit | undefined> {
  const decision = await table.read(key);
  if (decision) return decision.outputsKey ? decision : undefined;
  const isCancelled = await passesConditions(table.write([[{ key }, ifNew]]));
  return isCancelled ? undefined : decide(table, key);
}

async function readOwner(table: MarkerTable, inputKey: string): Promise<string | undefined> {
  return (await table.read(toEarlyKey(inputKey)))?.outputsKey;
}

function toEarlyKey(inputKey: string): string {
  return `${inputKey}|early`;
}

async function passesConditions(writing: Promise<void>): Promise<boolean> {
  try {
    await writing;
    return true;
  } catch (error) {
    const cause = (error as Error).cause as TransactionCanceledException | undefined;
    if (cause?.CancellationReasons?.some(({ Code }) => Code === "ConditionalCheckFailed"))
      return false;
    throw error;
  }
}
