import { setTimeout } from "node:timers/promises";
import {
  DescribeTableCommand,
  type DynamoDBClient,
  UpdateTableCommand,
  waitUntilTableExists,
} from "@aws-sdk/client-dynamodb";
import type { DeletionProtection } from "../../core/ports/resources.ts";

const maxAttempts = 12;
const retryDelayMs = 5_000;
/** DynamoDB can reject a change that closely follows another, such as CloudFormation's. */
const busyErrors = ["ThrottlingException", "ResourceInUseException", "LimitExceededException"];

/**
 * Turns DynamoDB deletion protection on or off. It waits until each table is active again, because
 * CloudFormation may delete the tables next.
 */
export function createDeletionProtection(
  dynamo: DynamoDBClient,
  tables: readonly string[],
  sleep: (ms: number) => Promise<void> = setTimeout,
): DeletionProtection & { enable(): Promise<void> } {
  async function setWithRetries(table: string, enabled: boolean): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await setProtection(dynamo, table, enabled);
      } catch (error) {
        if (attempt === maxAttempts || !busyErrors.includes((error as Error).name)) throw error;
        await sleep(retryDelayMs);
      }
    }
  }
  async function setAll(enabled: boolean): Promise<void> {
    for (const table of tables) await setWithRetries(table, enabled);
  }
  return { enable: () => setAll(true), lift: () => setAll(false) };
}

async function setProtection(
  dynamo: DynamoDBClient,
  TableName: string,
  enabled: boolean,
): Promise<void> {
  const { Table } = await dynamo.send(new DescribeTableCommand({ TableName }));
  const current = Table?.DeletionProtectionEnabled;
  // An emulator without deletion protection omits the field.
  if (current === undefined || current === enabled) return;
  await dynamo.send(new UpdateTableCommand({ TableName, DeletionProtectionEnabled: enabled }));
  await waitUntilTableExists(
    { client: dynamo, maxWaitTime: 60, minDelay: 1, maxDelay: 5 },
    { TableName },
  );
}
