import { describe, expect, test } from "vitest";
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

const deadLetterQueue = /q-ActiveMQ/;
const settings = { queues: ["jobs", "ActiveMQ.DLQ"], topics: ["news"] };

function runNetwork(run: (network: SteppedNetwork) => Promise<void>): Promise<void> {
  return SteppedNetwork.run(
    { checkout: currentCheckout, configuration: configurePair(settings) },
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

describe("a committed message", () => {
  const client = { checkout: currentCheckout, onProblem: () => {} };

  test.for(["a deduplicationId", "a token", "a token from another broker"])(
    "with %s commits once after a redrive to its topic",
    (id) =>
      runNetwork(async (network) => {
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
    runNetwork(async (network) => {
      const connection = await network.connect("us", client);
      const { handle, counts } = createWorker(connection, "billing", 1);
      await network.runDuring(connection.consume("jobs", handle));
      await connection.send("jobs", "m");
      await redrive(network, resourceArn("sqs", "us", "q-jobs"));
      expect(counts).toEqual({ commits: 1, deliveries: 2 });
    }));

  test("commits once after a redrive to its subscription's ARN", () =>
    runNetwork(async (network) => {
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

  test("commits for none of its topics if its row names no topic, like a row of 0.5", () =>
    runNetwork(async (network) => {
      const connection = await network.connect("us", client);
      const commits: string[] = [];
      const handle = transactional<SpanMqMessage>(
        ({ id, destination }, tx) => {
          commits.push(`${id} ${destination}`);
          tx.send("jobs", "output");
        },
        { table: "once", connection, scope: "audit" },
      );
      // The row of a queue's message names no topic either.
      await handle({ id: "m1", destination: "queue://u" } as SpanMqMessage);
      for (const id of ["m1", "m2"])
        for (const topic of ["u.a", "u.b", "u.a", "u.b"])
          await handle({ id, destination: `topic://${topic}` } as SpanMqMessage);
      expect(commits).toEqual(["m1 queue://u", "m2 topic://u.a", "m2 topic://u.b"]);
    }));
});
