import { SendMessageCommand } from "@aws-sdk/client-sqs";
import { expect } from "vitest";
import { createOnceTable } from "../../../../local/tables.ts";
import { waitForEmptyQueues } from "../inbox.ts";
import { configurePair } from "../pair.ts";
import { physicalName, queueUrl, takeAll } from "../queues.ts";
import {
  listTexts,
  type Scenario,
  type SentIds,
  startConsumers,
  upgradeBrokers,
} from "../scenario.ts";
import { withClient } from "../since-0.6/gateway.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

const transactionTable = physicalName("us", "app-commits");

interface CommitOptions {
  readonly transactionTable?: string;
}

/** Leaves an atomic commit as a crash does: its outputs are pending, and its input is queued. */
export const commitScenario: Scenario = {
  name: "commits",
  claim: "a gateway sends a stored commit's outputs, and does not deliver its input again",
  configuration: configurePair({ queues: ["inputs", "outputs"] }),
  async prepare(network) {
    await createOnceTable(network.clients("us").dynamodb, transactionTable);
  },
  start: (network) => leaveCommit(network, { transactionTable }),
  finish: (network) => finishCommit(network, { transactionTable }),
};

export async function leaveCommit(
  network: SteppedNetwork,
  options: CommitOptions,
  inputCount = 1,
): Promise<SentIds> {
  const producer = await network.connect("us");
  await Promise.all(Array.from({ length: inputCount }, () => producer.send("inputs", "input")));
  await network.runFor(4);
  const { sqs } = network.clients("us");
  const QueueUrl = queueUrl("us", "q-inputs");
  const inputs = await takeAll(sqs, QueueUrl);
  async function enqueueInputs(): Promise<void> {
    for (const { Body: MessageBody, MessageAttributes } of inputs)
      await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody, MessageAttributes }));
  }
  await enqueueInputs();
  await withClient(network, "us", options, async (client) => {
    const consumer = await network.runDuring(client.consume("inputs"), 1_000);
    const transactionId = client.begin();
    const received = await network.runDuring(Promise.all(inputs.map(() => consumer.next())), 1_000);
    consumer.ack(received, "standard", transactionId);
    for (const text of ["first", "second"])
      await network.runDuring(client.send("outputs", text, { transactionId, priority: 7 }));
    network.failingQueues.set(/us-sys-ingress/, "rejected");
    await network.runDuring(client.commit(transactionId));
  });
  network.failingQueues.clear();
  expect(await takeAll(sqs, queueUrl("us", "q-outputs"))).toEqual([]);
  await enqueueInputs();
  return {};
}

export async function finishCommit(network: SteppedNetwork, options: CommitOptions): Promise<void> {
  await upgradeBrokers(network);
  await withClient(network, "eu", options, async (client) => {
    const consumer = await network.runDuring(client.consume("inputs"), 1_000);
    expect(await waitForEmptyQueues(network, /q-outputs/)).toEqual([]);
    expect(consumer.received).toEqual([]);
  });
  const { inbox } = await startConsumers(network, "us", ["outputs"]);
  await network.runFor(4);
  expect(await waitForEmptyQueues(network)).toEqual([]);
  expect(listTexts(inbox)).toEqual({ outputs: ["first", "second"] });
  expect(inbox.outputs).toMatchObject([{ priority: 7 }, { priority: 7 }]);
}
