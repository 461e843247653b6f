// A broker whose queues have unchanged functions behind relays, on the virtual clock.

import { randomUUID } from "node:crypto";
import { SendMessageCommand, type SendMessageCommandInput } from "@aws-sdk/client-sqs";
import { Queue } from "aws-cdk-lib/aws-sqs";
import type { SQSEvent, SQSRecord } from "aws-lambda";
import { expect, onTestFinished } from "vitest";
import {
  FunctionRelay,
  type FunctionRelayProps,
  type QueueConsumerOptions,
} from "../../../infra/index.ts";
import type { BrokerStack } from "../../../infra/stack/broker-stack.ts";
import { toFunctionArn } from "../../../local/resources/lambda.ts";
import { buildArn } from "../../../local/resources/resource-type.ts";
import type { Stack } from "../../../local/template/template.ts";
import { minuteMs } from "../../support/durations.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { type Call, unusedEndpoint } from "../../support/virtual-aws/sdk.ts";
import { startVirtualNetwork } from "../../support/virtual-aws/virtual-network.ts";
import { addFunction } from "../cdk-app.ts";
import { getAddresses, regions } from "../network.ts";
import { watchPermissions } from "../permissions.ts";
import { createSqsClient } from "../plain-sdk.ts";
import type { Broker } from "../plan.ts";

export const targetArn = toFunctionArn("bill", regions.us);

/** Adds the function `bill`, which has a timeout of 30 seconds, behind a relay for each queue. */
export function addRelay(stack: BrokerStack, queues: Record<string, QueueConsumerOptions>) {
  const target = addFunction(stack, "bill");
  addRelays(stack, { target }, queues);
  return target;
}

export function addRelays(
  stack: BrokerStack,
  props: Omit<FunctionRelayProps, "sourceQueue">,
  queues: Record<string, QueueConsumerOptions>,
): void {
  for (const [name, options] of Object.entries(queues)) {
    const sourceQueue = Queue.fromQueueArn(
      stack,
      `Old-${name}`,
      buildArn("sqs", stack.region, name),
    );
    const relay = new FunctionRelay(stack, `Relay-${name}`, { ...props, sourceQueue });
    stack.queue(name).addConsumer(relay, { batchSize: 10, ...options });
  }
}

export function findRelayArn([stack]: readonly Stack[]): string {
  const [name = ""] = /[\w-]+-spanmq-relay/.exec(JSON.stringify(stack?.template)) ?? [];
  return toFunctionArn(name, regions.us);
}

export const numbered = (count: number) =>
  Array.from({ length: count }, (_, index) => String(index));

export function isTargetCall({ operation, input }: Call): boolean {
  return operation === "Invoke" && input.FunctionName === targetArn;
}

/** The test fails if IAM would deny a function's call. */
export async function startRelays(stacks: readonly Stack[], { sdkRetries = false } = {}) {
  const permissions = watchPermissions(stacks);
  const calls: { records: SQSRecord[]; at: number; region: string }[] = [];
  const target = { respond: (_event: SQSEvent): unknown => undefined };
  const create = (env: Record<string, string>) => async (event: unknown) => {
    const records = (event as SQSEvent).Records;
    calls.push({ records, at: Date.now(), region: String(env.AWS_REGION) });
    return target.respond(event as SQSEvent);
  };
  const aws = await startVirtualNetwork(stacks, {
    applications: { bill: { create } },
    observe: permissions.check,
    instantReads: true,
    batchingWindows: true,
    sdkRetries,
  });
  onTestFinished(() => expect(permissions.listDenials()).toEqual([]));
  const admin = await aws.connectAdmin();
  const sqs = createSqsClient(regions.us);
  const listRecords = () => calls.flatMap(({ records }) => records);

  /** Sends as a plain producer does, and returns SQS's id. */
  async function sendTo(queue: string, body: string, input: Partial<SendMessageCommandInput> = {}) {
    const command = new SendMessageCommand({
      QueueUrl: `${unusedEndpoint}/000000000000/${queue}`,
      MessageBody: body,
      ...(queue.endsWith(".fifo") && { MessageGroupId: "a", MessageDeduplicationId: randomUUID() }),
      ...input,
    });
    return (await sqs.send(command)).MessageId;
  }

  return {
    aws,
    admin,
    calls,
    target,
    listRecords,
    sendTo,
    listBodies: () => listRecords().map(({ body }) => body),
    send: (name: string, body: string, input?: Partial<SendMessageCommandInput>) =>
      sendTo(getAddresses("us").entryQueue(name), body, input),
    /** Takes the dead letters out of their queue. */
    async takeDeadLetters(broker: Broker = "us") {
      const connection = await aws.connect(broker);
      const letters: { text: string; cause: string }[] = [];
      await connection.consume("queue://ActiveMQ.DLQ", ({ text, properties }) => {
        letters.push({ text, cause: String(properties.dlqDeliveryFailureCause) });
      });
      await sleep(minuteMs);
      await connection.close();
      return letters;
    },
  };
}
