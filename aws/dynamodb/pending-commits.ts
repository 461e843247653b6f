import { type DynamoDBClient, paginateScan } from "@aws-sdk/client-dynamodb";

/** Counts the commits with unsent outputs. Their index holds only keys, so this reads no message. */
export async function countPendingCommits(dynamo: DynamoDBClient, table: string): Promise<number> {
  const input = { TableName: table, IndexName: "pending" };
  let count = 0;
  try {
    for await (const { Items = [] } of paginateScan({ client: dynamo }, input))
      count += Items.length;
  } catch (error) {
    // A repeated destroy, or the rollback of a first deployment, can find no table.
    const { cause } = error as { readonly cause?: Error };
    if (cause?.name !== "ResourceNotFoundException") throw error;
  }
  return count;
}
