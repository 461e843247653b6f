import type { SpanMqMessage } from "../../../client/index.ts";
import { collectInto, type Inbox, waitForEmptyQueues } from "./inbox.ts";
import { brokers, queueUrl, takeAll } from "./queues.ts";
import { restoreSnapshot, type Snapshot } from "./snapshot.ts";
import { SteppedNetwork } from "./stepped-network.ts";
import { configuration, durableSubscriptions, handleOnce } from "./write-scenario.ts";

export interface ReadResult {
  /** By consumer. FIFO consumers list messages in order of arrival, others by text. */
  readonly received: Record<string, { readonly text: string }[]>;
  readonly deadLetters: (string | undefined)[];
  readonly nonEmptyQueues: string[];
  /** What SNS was given to recognise a repeated FIFO publish. */
  readonly deduplicationIds: unknown[];
  readonly once: unknown;
}

const remoteQueues = [
  "backlog",
  "forms",
  "created.on-demand",
  "orders",
  "orders.fifo",
  "archive",
  "ActiveMQ.DLQ",
];

/** Loads stored state, deploys the checkout's version over it, and consumes every message. */
export function runReadScenario(
  checkout: string,
  snapshot: Snapshot,
  upgrade: (network: SteppedNetwork) => Promise<void> = upgradeTogether,
): Promise<ReadResult> {
  const options = { checkout, configuration, startMs: snapshot.takenAtMs };
  return SteppedNetwork.run(options, async (network) => {
    await restoreSnapshot(network, snapshot);
    await upgrade(network);
    // Stored claims, the open breaker and the rate window end with time.
    for (let minute = 0; minute < 3; minute += 1) {
      network.advanceClock(60_000);
      await network.tick();
    }
    const inbox = await consumeEverything(network);
    await network.runFor(8);
    await network.tick();
    const deadLetters = await takeAll(
      network.clients("us").sqs,
      queueUrl("us", "sys-dead-letters"),
    );
    const nonEmptyQueues = await waitForEmptyQueues(network);
    return {
      received: toComparable(inbox),
      deadLetters: deadLetters.map(({ Body }) => Body),
      nonEmptyQueues,
      deduplicationIds: network.calls
        .filter(({ service }) => service === "sns")
        .flatMap(({ input }) => Object.entries(input))
        .filter(([name]) => name.endsWith("MessageDeduplicationId"))
        .map(([, id]) => id),
      once: await handleOnce(network, checkout),
    };
  });
}

/** CloudFormation replaces the functions before it updates the configuration row. */
async function upgradeTogether(network: SteppedNetwork): Promise<void> {
  await network.runFor(2);
  for (const broker of brokers) await network.deploy(broker, "Update");
}

async function consumeEverything(network: SteppedNetwork): Promise<Inbox> {
  const inbox: Inbox = {};
  const connections = { us: await network.connect("us"), eu: await network.connect("eu") };
  const shared = collectInto(inbox, "shared");
  for (const broker of brokers)
    await network.runDuring(connections[broker].consume("shared", shared));
  for (const queue of remoteQueues) {
    await network.runDuring(connections.eu.consume(queue, collectInto(inbox, queue)));
  }
  for (const { broker, topic, name, options } of durableSubscriptions) {
    const handler = collectInto(inbox, `${name} on ${topic}`);
    await network.runDuring(connections[broker].subscribeDurable(topic, name, handler, options));
  }
  return inbox;
}

export function toComparable(inbox: Inbox): ReadResult["received"] {
  const received: ReadResult["received"] = {};
  for (const [consumer, messages] of Object.entries(inbox)) {
    if (!consumer.endsWith(".fifo")) messages.sort(compareByText);
    received[consumer] = JSON.parse(JSON.stringify(messages, toJsonValue));
  }
  return received;
}

function compareByText(left: SpanMqMessage, right: SpanMqMessage): number {
  if (left.text === right.text) return left.id < right.id ? -1 : 1;
  return left.text < right.text ? -1 : 1;
}

function toJsonValue(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // These two depend on how often a broker scanned the queue.
  if (key === "deliveryCount" || key === "redelivered") return typeof value;
  if (typeof value === "bigint") return `${value}n`;
  if (value === Number.POSITIVE_INFINITY) return "Infinity";
  const original = this[key];
  return original instanceof Uint8Array ? Buffer.from(original).toString("hex") : value;
}
