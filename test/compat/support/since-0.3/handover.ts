import { SendMessageCommand } from "@aws-sdk/client-sqs";
import { expect } from "vitest";
import { configurePair } from "../pair.ts";
import { listQueues, queueUrl } from "../queues.ts";
import { type Scenario, type SentIds, takeBodies } from "../scenario.ts";
import type { SteppedNetwork } from "../stepped-network.ts";
import { listControlEvents } from "../written-formats.ts";

const queue = "orders.fifo";
const inOrder = { groupId: "group" };

/**
 * Leaves a handover from a plain consumer at eu, which has unread messages, to an exclusive consumer
 * at us. A count of those messages is on its way.
 */
export const handoverScenario: Scenario = {
  name: "handover",
  claim: "a FIFO handover holds later messages until the former consumer has read its own",
  configuration: configurePair(
    { queues: [queue] },
    { queues: [queue], consumers: [{ destination: `queue://${queue}` }] },
  ),
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  const connection = await network.connect("us");
  for (const text of ["1", "2"]) await connection.send(queue, text, inOrder);
  await network.runFor(2);
  await network.runDuring(
    connection.consume(queue, () => {}, { exclusive: true }),
    500,
  );
  for (const text of ["3", "4"]) await connection.send(queue, text, inOrder);
  await network.runFor(6);
  network.pausedQueues = /^eu sys-control/;
  await network.runFor(10);
  return {};
}

async function finish(network: SteppedNetwork): Promise<void> {
  const [privateQueue = ""] = (await listQueues(network.clients("us").sqs, "us")).filter((name) =>
    /^s-.*\.fifo$/.test(name),
  );
  // While us starts no count, an answer can only come from a stored event.
  network.pausedQueues = /^us sys-control/;
  await network.runUntilIdle();
  expect(listControlEvents(network.calls)).toContainEqual({
    broker: "us",
    event: expect.objectContaining({ event: "handover-count", count: 2, isReturning: true }),
  });
  expect(network.telemetry).toContainEqual(
    expect.objectContaining({ event: "handover", verdict: "applied" }),
  );
  network.pausedQueues = undefined;

  // Only the functions are replaced. Storing the configuration clears `handoverLinks`, and a check
  // before the next probe reply then stops waiting for the link, as it does in 0.3.
  await network.clients("us").sqs.send(
    new SendMessageCommand({
      QueueUrl: queueUrl("us", "sys-ingress.fifo"),
      MessageBody: "5",
      MessageAttributes: { destination: { DataType: "String", StringValue: queue } },
      MessageGroupId: inOrder.groupId,
      MessageDeduplicationId: "5",
    }),
  );
  await runWithTick(network);
  expect(await takeBodies(network, "us", privateQueue)).toEqual([]);

  expect(await takeBodies(network, "eu", `q-${queue}`)).toEqual(["1", "2"]);
  await runWithTick(network);
  expect(await takeBodies(network, "us", privateQueue)).toEqual(["3", "4", "5"]);
}

/** A restored event loses its delay, so the tick has to restart the handover's checks. */
async function runWithTick(network: SteppedNetwork): Promise<void> {
  network.advanceClock(30_000);
  await network.tick();
  await network.runFor(16);
}
