import type { SQSEvent, SQSRecord } from "aws-lambda";
import { beforeAll, describe, expect, test, vi } from "vitest";
import { type Client, memoryStore, once, type SpanMqMessage } from "../../../client/index.ts";
import { isFifoName } from "../../../core/destination/fifo.ts";
import { createSeededRandom } from "../../support/hostile/random.ts";
import { seed } from "../../support/seed.ts";
import { type CrashPoint, createCrashingHandlers } from "./crashing-handlers.ts";
import { useFaultyNetwork } from "./faulty-network.ts";
import { listNonEmptyQueues } from "./queued-messages.ts";
import { redrive } from "./redrive.ts";

/** Each path's messages are sent at us. Every destination in `to` has a consumer at eu. */
const paths = {
  queue: { from: "queue://orders.plain", to: ["queue://orders.plain"] },
  topic: { from: "topic://prices.crash", to: ["topic://prices.crash"] },
  fifo: { from: "queue://orders.crash.fifo", to: ["queue://orders.crash.fifo"] },
  composite: {
    from: "queue://orders.x,queue://orders.y",
    to: ["queue://orders.x", "queue://orders.y"],
  },
  bridge: { from: "queue://unbridged", to: ["queue://orders.bridged"] },
};
const messagesPerPath = 8;

const random = createSeededRandom(seed);
let chooseCrash: (records: readonly SQSRecord[]) => CrashPoint | undefined = () => undefined;
let onCrash: (records: readonly SQSRecord[], actions: readonly string[]) => void = () => {};
const network = useFaultyNetwork({
  declared: { queues: ["orders.crash.fifo"] },
  jmsBridges: [
    {
      name: "crash",
      source: { broker: "us", destination: "unbridged" },
      target: { broker: "us", destination: "orders.bridged" },
      qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
      maxBatchSize: 10,
      maxBatchTime: 1,
      failureRetryInterval: 1_000,
    },
  ],
  // At the default speed, a busy machine gets each batch again before its handler has finished.
  timesFaster: 6,
  handlers: createCrashingHandlers({
    chooseCrash: (event) => chooseCrash(listRecords(event)),
    onCrash: (event, actions) => onCrash(listRecords(event), actions),
  }),
});

/** The bodies that each destination's `once` handler ran for, in order. */
const handled = new Map<string, string[]>();
let us: Client;
beforeAll(async () => {
  us = await network.connectTo("us");
  const eu = await network.connectTo("eu");
  const store = memoryStore();
  for (const destination of Object.values(paths).flatMap(({ to }) => to)) {
    const bodies: string[] = [];
    handled.set(destination, bodies);
    const handler = once(({ text }: SpanMqMessage) => void bodies.push(text), {
      store,
      scope: destination,
      handlerTimeout: 10_000,
    });
    if (destination.startsWith("topic:")) await eu.subscribe(destination, handler);
    else await eu.consume(destination, handler);
  }
  await eu.ready({ timeout: 120_000 });
});

describe(`with crashing handlers in two regions (seed ${seed})`, () => {
  test("a `once` handler runs once for each message, and a FIFO group keeps its order", async () => {
    const sendsBeforeCrashes: string[] = [];
    crashBatchesOf("crash");
    onCrash = (_records, actions) => void sendsBeforeCrashes.push(...actions.filter(isSend));
    const sent = await sendAndAwait("crash");

    for (const destination of handled.keys()) {
      const bodies = listHandled(destination, "crash");
      expect(isFifoName(destination) ? bodies : bodies.toSorted(), destination).toEqual(sent);
    }
    expect(sendsBeforeCrashes, "crashes after a send").not.toEqual([]);
  });

  test("no message is lost when a crashed handler's batch is redriven", async () => {
    const redrives: Promise<void>[] = [];
    crashBatchesOf("redrive");
    onCrash = (records) => {
      // A redrive would reorder a FIFO group.
      for (const record of records)
        if (record.body.includes("redrive #") && !isFifoName(record.eventSourceARN)) {
          const { sqs } = network.direct(record.awsRegion === "us-east-1" ? "us" : "eu");
          redrives.push(redrive(sqs, record));
        }
    };
    const sent = await sendAndAwait("redrive");

    for (const destination of handled.keys())
      expect(new Set(listHandled(destination, "redrive")), destination).toEqual(new Set(sent));
    expect(await Promise.all(redrives)).not.toEqual([]);
  });
});

function listRecords(event: unknown): readonly SQSRecord[] {
  return (event as Partial<SQSEvent>).Records ?? [];
}

function isSend(action: string): boolean {
  return /^(SendMessage|Publish)/.test(action);
}

/**
 * Crashes the first two batches of the round's messages in each queue: one at a random call, and
 * one right after a send, when its claims are not settled. One in eight other invocations crashes.
 */
function crashBatchesOf(round: string): void {
  const batchCounts = new Map<string, number>();
  chooseCrash = (records) => {
    const callCount = Math.floor(random("calls before the crash") * 6);
    const atRandomCall: CrashPoint = (actions) => actions.length === callCount;
    const queue = records.find(({ body }) => body.includes(`${round} #`))?.eventSourceARN;
    if (queue === undefined) return random("crash") < 1 / 8 ? atRandomCall : undefined;
    const count = batchCounts.get(queue) ?? 0;
    batchCounts.set(queue, count + 1);
    return [atRandomCall, (actions: readonly string[]) => actions.some(isSend)][count];
  };
}

function listHandled(destination: string, round: string): readonly string[] {
  return (handled.get(destination) ?? []).filter((body) => body.startsWith(round));
}

/** Sends the round's messages on every path. Waits until all are handled and no copy is queued. */
async function sendAndAwait(round: string): Promise<readonly string[]> {
  const bodies = Array.from({ length: messagesPerPath }, (_, index) => `${round} #${index}`);
  for (const body of bodies)
    for (const { from } of Object.values(paths)) {
      if (from.startsWith("topic:")) await us.publish(from, body);
      else await us.send(from, body, isFifoName(from) ? { groupId: "group" } : {});
    }
  const listMissing = () =>
    [...handled.keys()].flatMap((destination) =>
      bodies
        .filter((body) => !listHandled(destination, round).includes(body))
        .map((body) => `${body} for ${destination}`),
    );
  const expectAllHandled = () => expect(listMissing()).toEqual([]);
  // Crashes end after 25 seconds at the latest.
  await vi.waitFor(expectAllHandled, { timeout: 25_000 }).catch(() => {});
  chooseCrash = () => undefined;
  const wait = { timeout: 100_000, interval: 500 };
  await vi.waitFor(expectAllHandled, wait);
  // A crashed batch that is still in flight could yet cause a duplicate.
  await vi.waitFor(async () => expect(await listNonEmptyQueues(network)).toEqual([]), wait);
  return bodies;
}
