// Models the rate of one FIFO group behind a relay, beside a function with its own event source.

import type { SQSEvent } from "aws-lambda";
import { maxBatchEntries } from "../../aws/transport/batches.ts";
import { createRelayHandler } from "../../client/lambda/relay.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { relayVariables } from "../../core/config/relay.ts";
import { environmentFor } from "../../local/http/endpoints.ts";
import { toFunctionArn } from "../../local/resources/lambda.ts";
import { sleep } from "../../test/support/virtual-aws/running-clock.ts";
import { endpoints, toFunctionEnvironment } from "../../test/support/virtual-aws/sdk.ts";
import { captureOutput } from "../cost/output.ts";
import { assumptions } from "../model/assumptions.ts";
import { type ModelCloud, runInModelCloud } from "../model/aws/cloud.ts";
import { startModelEventSource } from "../model/aws/event-source.ts";
import type { Figure } from "../model/figures.ts";
import { meterInvocations, runOnModelNetwork } from "../model/network.ts";
import { memoryMb } from "./applications.ts";
import { addresses } from "./network.ts";

type SqsHandler = (event: SQSEvent) => Promise<unknown>;
type Consumer = "its own event source" | "a relay";

const queue = "orders.fifo";
const messageCount = 300;
const timeoutSeconds = 12;
const { us } = addresses;
const { region } = us.location;
const consumers = [{ destination: queue, countsFailures: true }];
const configuration: NetworkInput = {
  network: "model",
  defaults: {
    queues: [{ name: queue, entry: true }],
    destinationPolicies: [{ destination: queue, home: "us" }],
  },
  brokers: { us: { region, consumers }, eu: { region: addresses.eu.location.region, consumers } },
  links: [{ link: "us <-> eu", standby: "sync" }],
};

/** Measures a function whose call takes the same time for any batch, as a bulk insert does. */
export async function measureGroupRates(log: (line: string) => void): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const callMs of [10, 1_000])
    for (const consumer of ["its own event source", "a relay"] as const) {
      const what = `one FIFO group, with calls of ${callMs} ms and ${consumer}`;
      log(`modelling ${what}`);
      figures.push({ what, value: await measureRate(consumer, callMs), unit: "messages/s" });
    }
  return figures;
}

async function measureRate(consumer: Consumer, callMs: number): Promise<number> {
  const handled: { body: string; at: number }[] = [];
  const target: SqsHandler = async ({ Records }) => {
    await sleep(callMs);
    for (const { body } of Records) handled.push({ body, at: Date.now() });
  };

  /** Sends a backlog, and waits until the target has handled it. */
  async function drain(cloud: ModelCloud, queueName: string): Promise<void> {
    const request = { service: "sqs", region, operation: "SendMessage" };
    for (let index = 0; index < messageCount; index += 1) {
      const id = String(index);
      const message = { MessageBody: id, MessageGroupId: "a", MessageDeduplicationId: id };
      cloud.perform({ ...request, input: { QueueUrl: us.queueUrl(queueName), ...message } });
    }
    const deadline = Date.now() + messageCount * (callMs + 1_000);
    while (handled.length < messageCount && Date.now() < deadline) await sleep(1_000);
  }

  if (consumer === "its own event source")
    await runInModelCloud((cloud) => {
      const input = { QueueName: queue, Attributes: { FifoQueue: "true" } };
      cloud.perform({ service: "sqs", region, operation: "CreateQueue", input });
      startEventSource(cloud, queue, maxBatchEntries, () => target);
      return drain(cloud, queue);
    });
  else
    await captureOutput(configuration, () =>
      runOnModelNetwork(
        ({ cloud }) => {
          startRelay(cloud, target);
          return drain(cloud, us.entryQueue(queue));
        },
        { configuration },
      ),
    );

  if (handled.length !== messageCount || handled.some(({ body }, index) => body !== String(index)))
    throw new Error("The group's messages did not reach the function once each, and in order.");
  // The first third includes the cold starts. Both ends are the last message of a call.
  const start = handled.findLastIndex(({ at }) => at === handled[messageCount / 3]?.at);
  const elapsedMs = Number(handled.at(-1)?.at) - Number(handled[start]?.at);
  return (1_000 * (messageCount - 1 - start)) / elapsedMs;
}

function startRelay(cloud: ModelCloud, target: SqsHandler): void {
  const env = {
    ...toFunctionEnvironment(environmentFor(endpoints, region)),
    SPANMQ_NETWORK: "model",
    SPANMQ_BROKER: "us",
    SPANMQ_REGION: region,
    [relayVariables.targetArn]: addFunction(cloud, "target", timeoutSeconds, () => target),
    [relayVariables.timeoutSeconds]: String(timeoutSeconds),
    [relayVariables.sourceArn]: us.queueArn(us.entryQueue(queue)),
  };
  startEventSource(cloud, us.queue(queue), maxBatchEntries, () =>
    createRelayHandler(env, (problem) => void cloud.problems.push(problem)),
  );
}

function startEventSource(
  cloud: ModelCloud,
  queueName: string,
  batchSize: number,
  createInstance: () => SqsHandler,
): void {
  const arn = addFunction(cloud, "consumer", timeoutSeconds + 30, createInstance);
  const { initial, max: concurrency } = assumptions.pollers;
  const source = { queueArn: us.queueArn(queueName), batchSize, concurrency };
  const invoke = (event: object) => cloud.functions.invoke(arn, event);
  startModelEventSource(cloud, source, invoke).keepPollers(initial);
}

/** Returns the function's ARN. */
function addFunction(
  cloud: ModelCloud,
  name: string,
  seconds: number,
  createInstance: () => SqsHandler,
): string {
  const arn = toFunctionArn(name, region);
  const create = async () => meterInvocations(cloud, region, memoryMb, createInstance() as never);
  cloud.functions.add({ arn, name, timeoutSeconds: seconds, create });
  return arn;
}
