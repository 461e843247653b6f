import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { afterAll, expect, test } from "vitest";
import { createDynamoServer } from "../../../local/dynamodb/server.ts";
import { close, listen } from "../../../local/http/listen.ts";
import { createOnceTable } from "../../../local/tables.ts";

const server = createDynamoServer();
const dynamo = new DynamoDB({
  endpoint: await listen(server, 0),
  region: "us-east-1",
  credentials: { accessKeyId: "test", secretAccessKey: "test" },
});
afterAll(() => close(server));
const TableName = "items";
await createOnceTable(dynamo, TableName);

const Key = { claim: { S: "a" } };
const toList = (letters: string) => ({ L: [...letters].map((S) => ({ S })) });
const Item = { ...Key, tags: toList("abcdefghijkl"), grid: { L: [toList("ab"), toList("cd")] } };

test.for([
  ["REMOVE tags[1], tags[2]", { tags: toList("adefghijkl") }],
  ["REMOVE tags[2], tags[10], tags[0]", { tags: toList("bdefghijl") }],
  ["REMOVE tags[0] SET tags[1] = tags[2]", { tags: toList("ccdefghijkl") }],
  ["REMOVE grid[0], grid[1][0]", { grid: { L: [toList("d")] } }],
] as const)("the indexes of %s refer to the item before the update", async (row) => {
  const [UpdateExpression, changed] = row;
  const Update = { TableName, Key, UpdateExpression };
  for (const update of [
    () => dynamo.updateItem(Update),
    () => dynamo.transactWriteItems({ TransactItems: [{ Update }] }),
  ]) {
    await dynamo.putItem({ TableName, Item });
    await update();
    expect((await dynamo.getItem({ TableName, Key })).Item).toEqual({ ...Item, ...changed });
  }
});

test.for([
  "tags = :value",
  "NOT (attribute_exists(grid) AND :value <> tags)",
  "tags IN (grid, :value)",
  "contains(grid, :value)",
])("refuses %s for a list or map, which it cannot compare", async (expression) => {
  await dynamo.putItem({ TableName, Item });
  for (const value of [Item.tags, { M: {} }]) {
    const input = { TableName, ExpressionAttributeValues: { ":value": value } };
    const refusal = "cannot compare a list or map";
    await expect(
      dynamo.deleteItem({ ...input, Key, ConditionExpression: expression }),
    ).rejects.toThrow(refusal);
    await expect(dynamo.scan({ ...input, FilterExpression: expression })).rejects.toThrow(refusal);
  }
});

test("a conditional update can still write a list", async () => {
  await dynamo.putItem({ TableName, Item });
  const { Attributes } = await dynamo.updateItem({
    TableName,
    Key,
    ConditionExpression: "size(tags) = :size AND tags[0] = :first",
    UpdateExpression: "SET tags = :tags",
    ExpressionAttributeValues: { ":size": { N: "12" }, ":first": { S: "a" }, ":tags": toList("z") },
    ReturnValues: "UPDATED_NEW",
  });
  expect(Attributes).toEqual({ tags: toList("z") });
});
