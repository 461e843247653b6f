import { ListQueuesCommand, type SQSClient } from "@aws-sdk/client-sqs";
import { expect, vi } from "vitest";
import { countQueueMessages } from "../../aws/sqs/depths.ts";
import { longWait, pace } from "./eventually.ts";

/** An embedded network, or the clients of one that runs in another process. */
interface Network {
  readonly brokers: readonly { readonly region: string }[];
  clientsFor(region: string): { readonly sqs: SQSClient };
}

/** The ingress, feed and inbound queues, which dispatch reads. */
const routingQueues = /\/spanmq-\w+-\w+-(sys-ingress|sys-feed|in-)/;
export const subscriberQueues = /\/spanmq-\w+-\w+-s-/;
/** A message can move to a queue that a pass has already counted, so one pass proves nothing. */
const emptyPasses = 3;

/**
 * Waits until no message is being routed, and the queues whose URLs match `consumed` are empty.
 * Assert "once" or "only" after this. A poll stops at its first match, and misses a late duplicate.
 */
export async function waitForIdleNetwork(network: Network, ...consumed: RegExp[]): Promise<void> {
  await vi.waitFor(
    pace(async () => {
      for (let pass = 0; pass < emptyPasses; pass++)
        expect(await listBusyQueues(network, [routingQueues, ...consumed])).toEqual([]);
    }),
    { ...longWait, interval: 200 },
  );
}

async function listBusyQueues(network: Network, patterns: RegExp[]): Promise<string[]> {
  const busy: string[] = [];
  for (const { region } of network.brokers) {
    const { sqs } = network.clientsFor(region);
    const { QueueUrls = [] } = await sqs.send(new ListQueuesCommand({}));
    const urls = QueueUrls.filter((url) => patterns.some((pattern) => pattern.test(url)));
    expect(urls).not.toEqual([]);
    for (const url of urls) if ((await countQueueMessages(sqs, url)) > 0) busy.push(url);
  }
  return busy;
}
