import { beforeAll, describe, expect, test } from "vitest";
import { releases } from "../support/release.ts";
import { currentCheckout } from "./support/checkout.ts";
import { readFixture } from "./support/fixtures.ts";
import { resourceArn, toLambdaRecord } from "./support/queues.ts";
import { type ReadResult, runReadScenario } from "./support/read-scenario.ts";
import { restoreSnapshot, type Snapshot } from "./support/snapshot.ts";
import { SteppedNetwork } from "./support/stepped-network.ts";
import { configuration, runWriteScenario, type WriteResult } from "./support/write-scenario.ts";

const release = releases["0.1"];
const snapshot = readFixture<Snapshot>(release, "stored-state");
const published = ["client publish", "not yet dispatched", "partly delivered", "plain publish"];

/** What the write scenario sent to each consumer. */
const expectedBodies = {
  backlog: ["composite", "held"],
  forms: [
    "",
    "",
    "bytes",
    "composite",
    "every header",
    "illegal \0 in XML",
    "not yet dispatched",
    "ten attributes",
  ],
  "created.on-demand": ["held in a new queue"],
  shared: ["first", "second"],
  orders: [
    "claimed",
    "delivered but not deleted",
    "held by the open breaker",
    "parked for the link",
  ],
  "orders.fifo": ["first", "second"],
  archive: ["bridged", "not yet bridged", "parked by the bridge"],
  "ActiveMQ.DLQ": ["expired"],
  "local on prices": ["client publish", "not yet dispatched", "plain publish"],
  "computed on prices": ["client publish", "not yet dispatched"],
  "remote on prices": published,
  "second on prices": published,
  "limited on rates": ["parked by the limit", "within the limit"],
  "ordered on prices.fifo": ["first", "second", "third"],
};

describe("reading state that the release stored", () => {
  const released = readFixture<ReadResult>(release, "received-messages");
  let current: ReadResult;
  beforeAll(async () => {
    current = await runReadScenario(currentCheckout, snapshot);
  });

  test.each(Object.entries(expectedBodies))(
    "%s receives each message once and intact",
    (consumer, bodies) => {
      expect(current.received[consumer]?.map(({ text }) => text)).toEqual(bodies);
      expect(current.received[consumer]).toMatchObject(released.received[consumer] ?? []);
    },
  );

  test("leaves no message behind and adds no dead letter", () => {
    expect(current.nonEmptyQueues).toEqual([]);
    expect(current.deadLetters).toEqual(["no destination"]);
  });

  test("derives the same FIFO deduplication id", () => {
    expect(current.deduplicationIds).toHaveLength(1);
    expect(current.deduplicationIds).toEqual(released.deduplicationIds);
  });

  test("once skips a message that the release handled", () => {
    expect(current.once).toMatchObject({ skipped: "duplicate" });
  });

  test("control decodes every event that the release sent", async () => {
    const options = { checkout: currentCheckout, configuration, startMs: snapshot.takenAtMs };
    await SteppedNetwork.run(options, async (network) => {
      await restoreSnapshot(network, snapshot);
      for (const [index, { broker, event }] of readFixture<WriteResult["events"]>(
        release,
        "control-events",
      ).entries()) {
        const eventId = `event-${index}`;
        const message = {
          MessageId: eventId,
          ReceiptHandle: eventId,
          Body: JSON.stringify(event),
          Attributes: { SentTimestamp: String(Date.now()), ApproximateReceiveCount: "1" },
        };
        const record = toLambdaRecord(message, resourceArn("sqs", broker, "sys-control"));
        await network.invoke(broker, "control", { Records: [record] });
        const logged = network.telemetry.find((line) => line.eventId === eventId);
        expect(logged, message.Body).toMatchObject({ event: event.event });
      }
    });
  });
});

describe("writing the formats of the release", () => {
  const released = readFixture<WriteResult["formats"]>(release, "written-formats");
  let current: WriteResult["formats"];
  beforeAll(async () => {
    current = (await runWriteScenario(currentCheckout)).formats;
  });

  test.each(Object.entries(released))("%s keeps its fields and values", (format, lines) => {
    const missing = lines.filter((line) => !current[format]?.includes(line));
    expect(missing).toEqual([]);
  });
});
