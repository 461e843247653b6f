import { setTimeout as pause } from "node:timers/promises";
import {
  DeleteMessageBatchCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
} from "@aws-sdk/client-sqs";
import type { BenchNetwork } from "../harness/network.ts";
import { addressedTo, type QueueHandle, sendBatches } from "../harness/queues.ts";
import { median } from "../median.ts";
import type { Peer } from "./peer.ts";

/** Latency of a local queue that shares the ingress queue with traffic for a peer. */
export interface HealthyQueue {
  /** Messages per measurement. */
  readonly messages: number;
  readonly rounds: number;
  /** Median time from send to receive while the peer is healthy. */
  readonly undisturbedMs: number;
  /** The same while the peer accepts connections but never responds. */
  readonly hangingMs: number;
  /** Median slowdown over the rounds, divided by that of a local queue at the peer. */
  readonly ratio: number;
  readonly ratios: readonly number[];
}

/** The median latencies of one period. */
interface Latencies {
  readonly localMs: number;
  /** Of a local queue at the peer, which shows the machine's speed during the same seconds. */
  readonly referenceMs: number;
}

const rounds = 3;
/** Send interval. It is long enough that the latency reflects waiting, not CPU load. */
const everyMs = 50;
/** One batch goes to the peer per this many local messages. */
const batchForPeerEvery = 10;

/** Alternates healthy and hanging rounds, so that machine load affects both equally. */
export async function watchHealthyQueue(
  world: BenchNetwork,
  peer: Peer,
  messages: number,
  log: (line: string) => void,
): Promise<HealthyQueue> {
  const seen: { readonly undisturbed: Latencies; readonly hanging: Latencies }[] = [];
  await measureLatencies(world, messages);
  for (let round = 1; round <= rounds; round += 1) {
    log(`measuring a healthy queue beside a hanging peer: round ${round} of ${rounds}`);
    const undisturbed = await measureLatencies(world, messages);
    peer.hang();
    const hanging = await measureLatencies(world, messages);
    await peer.answer();
    await peer.caughtUp();
    seen.push({ undisturbed, hanging });
  }
  const normalize = ({ localMs, referenceMs }: Latencies): number => localMs / referenceMs;
  const ratios = seen.map(
    ({ undisturbed, hanging }) => normalize(hanging) / normalize(undisturbed),
  );
  return {
    messages,
    rounds,
    undisturbedMs: median(seen.map(({ undisturbed }) => undisturbed.localMs)),
    hangingMs: median(seen.map(({ hanging }) => hanging.localMs)),
    ratio: median(ratios),
    ratios,
  };
}

/** Sends at a steady pace over the link and to a local queue of each broker. */
async function measureLatencies({ a, b }: BenchNetwork, messages: number): Promise<Latencies> {
  const local = latenciesAt(a.queue("near"), messages);
  const reference = latenciesAt(b.queue("shared"), messages);
  const sends: Promise<unknown>[] = [];
  for (let sent = 0; sent < messages; sent += 1) {
    sends.push(a.ingress.sqs.send(createTimestampedSend(a.ingress, "queue://near")));
    if (sent % batchForPeerEvery === 0) sends.push(sendBatches(a.ingress, 10, "queue://far"));
    await pause(everyMs / 2);
    sends.push(b.ingress.sqs.send(createTimestampedSend(b.ingress, "queue://shared")));
    await pause(everyMs / 2);
  }
  await Promise.all(sends);
  return { localMs: median(await local), referenceMs: median(await reference) };
}

function createTimestampedSend({ url }: QueueHandle, destination: string): SendMessageCommand {
  return new SendMessageCommand({
    QueueUrl: url,
    MessageBody: String(performance.now()),
    ...addressedTo(destination),
  });
}

async function latenciesAt(
  { sqs, url }: QueueHandle,
  expected: number,
): Promise<readonly number[]> {
  const latencies: number[] = [];
  while (latencies.length < expected) {
    const { Messages = [] } = await sqs.send(
      new ReceiveMessageCommand({ QueueUrl: url, MaxNumberOfMessages: 10, WaitTimeSeconds: 20 }),
    );
    const now = performance.now();
    latencies.push(...Messages.map(({ Body }) => now - Number(Body)));
    const entries = Messages.map(({ ReceiptHandle }, i) => ({ Id: String(i), ReceiptHandle }));
    if (entries.length > 0)
      await sqs.send(new DeleteMessageBatchCommand({ QueueUrl: url, Entries: entries }));
  }
  return latencies;
}
