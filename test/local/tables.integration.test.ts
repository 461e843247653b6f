import {
  DescribeTableCommand,
  PutItemCommand,
  ScanCommand,
  TransactWriteItemsCommand,
} from "@aws-sdk/client-dynamodb";
import { afterAll, expect, test } from "vitest";
import { connect } from "../../client/index.ts";
import { startNetwork } from "../../local/network.ts";

const network = await startNetwork(
  { network: "shop", brokers: { us: { region: "us-east-1" }, eu: { region: "eu-west-1" } } },
  {
    tick: false,
    tables: [
      { name: "orders", partitionKey: "id" },
      { name: "accounts", partitionKey: "id", region: "eu-west-1" },
    ],
  },
);
afterAll(() => network.stop());
const us = network.clientsFor("us-east-1").dynamodb;
const eu = network.clientsFor("eu-west-1").dynamodb;
const Item = { id: { S: "1" }, claim: { S: "1" } };

test.for(["orders", "once"])("gives each region its own table %s", async (TableName) => {
  await us.send(new PutItemCommand({ TableName, Item }));
  expect(await us.send(new ScanCommand({ TableName }))).toMatchObject({ Count: 1 });
  expect(await eu.send(new ScanCommand({ TableName }))).toMatchObject({ Count: 0 });
});

test("names the region that has a table, to a caller in another region", async () => {
  const TableName = "accounts";
  const Put = { TableName, Item };
  await eu.send(new PutItemCommand(Put));
  for (const call of [
    () => us.send(new PutItemCommand(Put)),
    () => us.send(new DescribeTableCommand({ TableName })),
    () => us.send(new TransactWriteItemsCommand({ TransactItems: [{ Put }] })),
  ])
    await expect(call()).rejects.toMatchObject({
      name: "ResourceNotFoundException",
      message:
        "Requested resource not found: Table: accounts not found in us-east-1. It exists in " +
        "eu-west-1, and each region has its own tables: use it there, or create it in us-east-1 too",
    });
});

test("names a table that no region has", async () => {
  await expect(us.send(new ScanCommand({ TableName: "other" }))).rejects.toThrow(
    /Table: other not found in us-east-1$/,
  );
});

test("does not find a broker in another region", async () => {
  const env = network.environmentFor("us-east-1");
  await expect(connect({ network: "shop", broker: "eu", env })).rejects.toMatchObject({
    code: "BROKER_NOT_FOUND",
    message: expect.stringContaining("us-east-1"),
  });
});
