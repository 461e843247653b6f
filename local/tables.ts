import {
  CreateTableCommand,
  type CreateTableInput,
  DescribeTableCommand,
  type DynamoDBClient,
  waitUntilTableExists,
} from "@aws-sdk/client-dynamodb";

/** An application's DynamoDB table. For indexes or other key types, create it with the SDK. */
export interface LocalTable {
  /** Must differ from those of the region's other tables, including `onceTable`. */
  readonly name: string;
  /** The name of a string attribute. */
  readonly partitionKey: string;
  /** The name of a string attribute. @default no sort key */
  readonly sortKey?: string;
  /** The only region that has the table. @default each region of the network gets its own */
  readonly region?: string;
}

export function createTable(dynamo: DynamoDBClient, table: LocalTable): Promise<void> {
  const { name, partitionKey, sortKey } = table;
  const keys = sortKey === undefined ? [partitionKey] : [partitionKey, sortKey];
  return createAndWait(dynamo, {
    TableName: name,
    KeySchema: keys.map((key, index) => ({
      AttributeName: key,
      KeyType: index === 0 ? "HASH" : "RANGE",
    })),
    AttributeDefinitions: keys.map((key) => ({ AttributeName: key, AttributeType: "S" })),
  });
}

/** Creates a table like `AuditTable`, with the index that `grantTransactions` adds. */
export function createOnceTable(dynamo: DynamoDBClient, name: string): Promise<void> {
  return createAndWait(dynamo, {
    TableName: name,
    KeySchema: [{ AttributeName: "claim", KeyType: "HASH" }],
    AttributeDefinitions: [
      { AttributeName: "claim", AttributeType: "S" },
      { AttributeName: "pendingSince", AttributeType: "N" },
    ],
    GlobalSecondaryIndexes: [
      {
        IndexName: "pending",
        KeySchema: [{ AttributeName: "pendingSince", KeyType: "HASH" }],
        Projection: { ProjectionType: "KEYS_ONLY" },
      },
    ],
  });
}

/** Creates a once table in each region where an app has none of that name. Returns those regions. */
export async function addOnceTables(
  dynamoFor: (region: string) => DynamoDBClient,
  regions: readonly string[],
  name: string,
): Promise<string[]> {
  const added: string[] = [];
  for (const region of regions) {
    if (await hasTable(dynamoFor(region), name)) continue;
    await createOnceTable(dynamoFor(region), name);
    added.push(region);
  }
  return added;
}

function hasTable(dynamo: DynamoDBClient, name: string): Promise<boolean> {
  return dynamo.send(new DescribeTableCommand({ TableName: name })).then(
    () => true,
    // Creating the table reports any other error.
    () => false,
  );
}

async function createAndWait(client: DynamoDBClient, table: CreateTableInput): Promise<void> {
  const { TableName } = table;
  const command = new CreateTableCommand({ ...table, BillingMode: "PAY_PER_REQUEST" });
  await client.send(command).catch((cause: Error) => {
    const reason =
      cause.name === "ResourceInUseException"
        ? "it already exists: give each table, including the once table, its own name"
        : cause.message;
    throw new Error(`cannot create table ${TableName}: ${reason}`, { cause });
  });
  await waitUntilTableExists(
    { client, minDelay: 0.01, maxDelay: 1, maxWaitTime: 60 },
    { TableName },
  );
}
