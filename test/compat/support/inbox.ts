import { setTimeout as sleep } from "node:timers/promises";
import { GetQueueAttributesCommand } from "@aws-sdk/client-sqs";
import type { SpanMqMessage } from "../../../client/index.ts";
import { brokers, listQueues, queueUrl } from "./queues.ts";
import type { SteppedNetwork } from "./stepped-network.ts";

/** The messages that each consumer received, in order. */
export type Inbox = Record<string, SpanMqMessage[]>;

/** The checks share a thread with the clients, so a busy machine slows both alike. */
const maxChecks = 60;

export function collectInto(inbox: Inbox, consumer: string): (message: SpanMqMessage) => void {
  const messages: SpanMqMessage[] = [];
  inbox[consumer] = messages;
  return (message) => void messages.push(message);
}

/**
 * Waits for the clients to empty their queues. Returns the queues that still hold messages after
 * `maxChecks`. If there are none, no duplicate can arrive later. `ignored` matches the names that it
 * returns, which are `<broker> <queue>`.
 */
export async function waitForEmptyQueues(
  network: SteppedNetwork,
  ignored?: RegExp,
): Promise<string[]> {
  for (let checks = 1; ; checks += 1) {
    network.answerClientPolls();
    await network.runUntilIdle();
    const queues = await findNonEmptyQueues(network, ignored);
    if (queues.length === 0 || checks === maxChecks) return queues;
    await sleep(50);
  }
}

async function findNonEmptyQueues(network: SteppedNetwork, ignored?: RegExp): Promise<string[]> {
  const found: string[] = [];
  for (const broker of brokers) {
    const { sqs } = network.clients(broker);
    for (const queue of await listQueues(sqs, broker)) {
      if (/^sys-(control|bridge-.*-orders)$/.test(queue) || ignored?.test(`${broker} ${queue}`))
        continue;
      if (network.isKnownEmpty(broker, queue)) continue;
      const { Attributes = {} } = await sqs.send(
        new GetQueueAttributesCommand({
          QueueUrl: queueUrl(broker, queue),
          AttributeNames: ["All"],
        }),
      );
      const depths = Object.entries(Attributes).filter(([name]) => name.startsWith("Approximate"));
      if (depths.some(([, depth]) => depth !== "0")) found.push(`${broker} ${queue}`);
    }
  }
  return found;
}
