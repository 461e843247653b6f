import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createConnection } from "../../client/connection/connection.ts";
import { sweepOutbox } from "../../client/index.ts";
import { decodeSent } from "../client/decode-sent.ts";
import { FakeBroker } from "../client/fake-broker.ts";
import { startCommitTables } from "../gateway/jms/commit-table.ts";
import { extractRelease, hasCommit, releases } from "../support/release.ts";
import { importFrom } from "./support/checkout.ts";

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

test.runIf(hasCommit(releases["0.6"]))(
  "a sweep of 0.6 reports a gateway's commit, and leaves it whole for a current one",
  async () => {
    const checkout = realpathSync(mkdtempSync(join(tmpdir(), "spanmq-release-")));
    onTestFinished(() => rmSync(checkout, { recursive: true }));
    extractRelease(releases["0.6"], checkout);
    const released = await importFrom(checkout, "client/index.ts");
    const parts = await importFrom(checkout, "client/connection/connection.ts");
    const { name, env, scan } = await leavePendingCommit();
    const rows = await scan();
    const broker = new FakeBroker();
    const context = { ...broker.context, awsOptions: { env } };
    const options = { table: name, minAgeMs: 0 };

    const connection = parts.createConnection(context);
    expect(await released.sweepOutbox({ ...options, connection })).toEqual({ sent: 0, unsent: 1 });
    expect(broker.sent).toEqual([]);
    expect(broker.problems.at(-1)?.message).toContain("upgrade SpanMQ to send it");
    expect(await scan()).toEqual(rows);

    await sweepOutbox({ ...options, connection: createConnection(context) });
    expect(broker.sent.map(decodeSent)).toMatchObject(
      Array(2).fill({ jmsMessageId: expect.stringMatching(/^ID:/), priority: 7 }),
    );
  },
);
