import { expect, test } from "vitest";
import { startOpenWire } from "../openwire/start.ts";
import { startCommitTables } from "./commit-table.ts";

const createTable = await startCommitTables();

test.for(["id", "claim"])("says what a table with only the key %s needs", async (AttributeName) => {
  const { dynamo, env } = await createTable();
  const transactionTable = `only-${AttributeName}`;
  await dynamo.createTable({
    TableName: transactionTable,
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: [{ AttributeName, KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName, AttributeType: "S" }],
  });
  const { service } = await startOpenWire({ transactionTable, env });
  await expect(service.broker.commitTable?.start()).rejects.toMatchObject({
    code: "STORE_UNAVAILABLE",
    message: expect.stringMatching(/partition key "claim".*index "pending".*"pendingSince"/),
  });
});

test("logs why it refused a commit", async () => {
  const { broker, client } = await (await createTable()).startGateway();
  const transactionId = client.begin();
  for (const text of ["a", "x".repeat(1_045_000)])
    await client.send("outputs", text, { transactionId });
  await expect(client.commit(transactionId)).rejects.toBeDefined();
  expect(broker.problems).toMatchObject([
    { code: "COMMIT_REFUSED", message: expect.stringContaining("the limit for a queue") },
  ]);
});
