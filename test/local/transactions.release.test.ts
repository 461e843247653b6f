import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import {
  type Client,
  type SpanMqMessage,
  transactional,
  UnrecoverableError,
} from "../../client/index.ts";
import { createOnceTable } from "../../local/tables.ts";
import { currentCheckout, importFrom } from "../compat/support/checkout.ts";
import { waitForEmptyQueues } from "../compat/support/inbox.ts";
import { configurePair } from "../compat/support/pair.ts";
import { brokers, resourceArn } from "../compat/support/queues.ts";
import { SteppedNetwork } from "../compat/support/stepped-network.ts";
import { extractRelease, hasCommit, releases, type Version } from "../support/release.ts";

const deadLetterQueue = /q-ActiveMQ/;
const settings = { queues: ["jobs", "ActiveMQ.DLQ"], topics: ["news"] };

function checkOut(version: Version | "current"): string {
  if (version === "current") return currentCheckout;
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "spanmq-release-")));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  extractRelease(releases[version], folder);
  return folder;
}

function runNetwork(version: Version | "current", run: (network: SteppedNetwork) => Promise<void>) {
  const checkout = checkOut(version);
  // Version 0.4 does not know this setting.
  const deployment = { ...(version !== "0.4" && { stableMessageIds: true }) };
  const configuration = { ...configurePair(settings), deployment };
  const brokerCheckouts = { us: checkout, eu: checkout };
  return SteppedNetwork.run(
    { checkout: currentCheckout, brokerCheckouts, configuration },
    async (network) => {
      for (const broker of brokers) await network.deploy(broker, "Create");
      await createOnceTable(network.clients("us").dynamodb, "once");
      await network.runFor(4);
      await run(network);
    },
  );
}

/** Counts commits and deliveries. With `failures`, the first deliveries fail after the commit. */
function createWorker(connection: Client, scope: string, failures = 0) {
  const counts = { commits: 0, deliveries: 0 };
  const commit = transactional(
    () => {
      counts.commits += 1;
    },
    {
      table: "once",
      connection,
      scope,
    },
  );
  async function handle(message: SpanMqMessage): Promise<void> {
    await commit(message as never);
    counts.deliveries += 1;
    if (counts.deliveries <= failures) throw new UnrecoverableError("failed after the commit");
  }
  return { counts, handle };
}

async function redrive(network: SteppedNetwork, to: string): Promise<void> {
  expect(await waitForEmptyQueues(network, deadLetterQueue)).toEqual([]);
  const { connectAdmin } = await importFrom(currentCheckout, "admin/index.ts");
  const admin = await connectAdmin({
    network: "compat",
    broker: "us",
    env: network.environment("us"),
  });
  network.advanceClock(2_000);
  const result = await network.runDuring(admin.redrive({ broker: "us", to }), 1_000);
  expect(result).toMatchObject({ redriven: 1, failed: [] });
  expect(await waitForEmptyQueues(network)).toEqual([]);
}

describe.skipIf(!hasCommit(releases["0.1"]))("a committed message", () => {
  const client = { checkout: currentCheckout, onProblem: () => {} };

  test.for([
    { version: "0.4", id: "a deduplicationId" },
    { version: "0.5", id: "a deduplicationId" },
    { version: "0.5", id: "a token" },
    { version: "current", id: "a token" },
    { version: "current", id: "a token from another broker" },
  ] as const)(
    "with $id commits once after a redrive to its topic at $version brokers",
    ({ version, id }) =>
      runNetwork(version, async (network) => {
        const connection = await network.connect("us", client);
        const workers = [createWorker(connection, "billing", 1), createWorker(connection, "audit")];
        for (const { handle } of workers)
          await network.runDuring(connection.subscribe("news", handle));
        await network.tick();
        const producer = await network.connect(id.endsWith("broker") ? "eu" : "us", client);
        await producer.publish("news", "m", id.includes("token") ? {} : { deduplicationId: "d" });
        await redrive(network, "topic://news");
        expect(workers.map(({ counts }) => counts)).toEqual(
          Array(2).fill({ commits: 1, deliveries: 2 }),
        );
      }),
  );

  test("commits once after a redrive to its queue's ARN", () =>
    runNetwork("current", async (network) => {
      const connection = await network.connect("us", client);
      const { handle, counts } = createWorker(connection, "billing", 1);
      await network.runDuring(connection.consume("jobs", handle));
      await connection.send("jobs", "m");
      await redrive(network, resourceArn("sqs", "us", "q-jobs"));
      expect(counts).toEqual({ commits: 1, deliveries: 2 });
    }));

  test("commits once after a redrive to its subscription's ARN", () =>
    runNetwork("current", async (network) => {
      const connection = await network.connect("us", client);
      const { handle, counts } = createWorker(connection, "billing", 1);
      await network.runDuring(connection.subscribeDurable("news", "billing", handle));
      await network.tick();
      await connection.publish("news", "m");
      await waitForEmptyQueues(network, deadLetterQueue);
      const admin = await network.connectAdmin("us");
      const letters = await network.runDuring(admin.listDeadLetters({ broker: "us" }), 1_000);
      await redrive(network, String(letters[0]?.redriveTo));
      expect(counts).toEqual({ commits: 1, deliveries: 2 });
    }));

  test("is not committed again when workers of 0.5 and this version share a table", async () => {
    const released = checkOut("0.5");
    await runNetwork("current", async (network) => {
      const commits: string[] = [];
      async function startWorker(name: string, checkout: string) {
        const connection = await network.connect("us", { checkout });
        const { transactional } = await importFrom(checkout, "client/index.ts");
        const handle = transactional<SpanMqMessage>(
          ({ id, destination }, tx) => {
            commits.push(`${name} ${id} ${destination}`);
            tx.send("jobs", "output");
          },
          { table: "once", connection, scope: "audit" },
        );
        return (id: string, topic: string) =>
          handle({ id, destination: `topic://${topic}` } as SpanMqMessage);
      }
      const workers = [
        await startWorker("0.5", released),
        await startWorker("new", currentCheckout),
      ];
      for (const [id, order] of [
        ["m1", workers],
        ["m2", workers.toReversed()],
      ] as const)
        for (const topic of ["u.a", "u.b", "u.a", "u.b"])
          for (const deliver of order) await deliver(id, topic);
      // A row of 0.5 names no topic, so it still stands for all topics of its message.
      expect(commits).toEqual(["0.5 m1 topic://u.a", "new m2 topic://u.a", "new m2 topic://u.b"]);
    });
  });
});
