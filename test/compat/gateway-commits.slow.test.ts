import { expect, test } from "vitest";
import { startCommitTables } from "../gateway/jms/commit-table.ts";

const createTable = await startCommitTables();

/** Leaves the rows of a commit with one input, whose two outputs need two rows. */
async function leavePendingCommit() {
  const table = await createTable();
  const { broker, client } = await table.startGateway();
  broker.enqueue(["in"]);
  const consumer = await client.consume("inputs");
  const transactionId = client.begin();
  consumer.ack(await consumer.next(), "standard", transactionId);
  for (const body of ["a", "b".repeat(400_000)])
    await client.send("outputs", body, { transactionId, priority: 7 });
  broker.beforeCall = (action) => action.startsWith("Send") && Promise.reject(new Error("lost"));
  await client.commit(transactionId);
  return table;
}

test("a gateway's commit keeps its stored names", async () => {
  const rows = await (await leavePendingCommit()).scan();
  const names = rows.map(({ claim, ...row }) => [
    claim?.S?.replace(/[0-9a-f-]{36}(?![0-9a-f])(?<=-.{12})/, "ID"),
    Object.keys(row).sort(),
  ]);
  expect(Object.fromEntries(names)).toEqual({
    "gateway|ID": ["outbox", "outputs", "pendingSince", "rows"],
    "gateway|ID|1": ["outputs"],
    "tx|24f87c8c1d048858b707aebfea6819d707d46206b136fbd9f0ee789f48cb3e5c": [
      "expires",
      "outputsKey",
    ],
  });
  const slices = rows
    .toSorted((a, b) => String(a.claim?.S).length - String(b.claim?.S).length)
    .flatMap(({ outputs }) => outputs?.B ?? []);
  expect(JSON.parse(Buffer.concat(slices).toString())[0]).toMatchObject({
    destination: "queue://outputs",
    body: { text: "a" },
    properties: {},
    options: { priority: 7, deduplicationId: expect.any(String) },
    createdAt: expect.any(Number),
    gatewayFields: { timestamp: expect.any(Number), jmsMessageId: expect.any(String) },
  });
});
