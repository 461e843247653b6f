import { ListTablesCommand } from "@aws-sdk/client-dynamodb";
import { GetAccountSettingsCommand } from "@aws-sdk/client-lambda";
import {
  DeleteObjectCommand,
  GetObjectCommand,
  PutObjectCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import {
  CreateTopicCommand,
  ListTopicsCommand,
  PublishCommand,
  SubscribeCommand,
} from "@aws-sdk/client-sns";
import {
  CreateQueueCommand,
  ListQueuesCommand,
  ReceiveMessageCommand,
  SendMessageBatchCommand,
  SendMessageCommand,
  SQSClient,
} from "@aws-sdk/client-sqs";
import { PutParameterCommand } from "@aws-sdk/client-ssm";
import { Duration } from "aws-cdk-lib";
import { SqsEventSource } from "aws-cdk-lib/aws-lambda-event-sources";
import { Bucket } from "aws-cdk-lib/aws-s3";
import { Queue } from "aws-cdk-lib/aws-sqs";
import type { SQSEvent } from "aws-lambda";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { createDrill, type Drill } from "../../local/drills/drill.ts";
import { outageServices } from "../../local/drills/outages.ts";
import type { Environment } from "../../local/lambda/functions.ts";
import { startRuntime } from "../../local/runtime.ts";
import { eventually } from "../support/eventually.ts";
import { aFunction, createLoader, synthesiseStacks } from "./toy-stack.ts";

vi.stubEnv("AWS_MAX_ATTEMPTS", "1");

const [us, eu] = ["us-east-1", "eu-west-1"];
const stacks = synthesiseStacks({
  [us]: (stack) => {
    const worker = aFunction(stack, "worker");
    const visibilityTimeout = Duration.hours(1);
    for (const queueName of ["work", "work.fifo"])
      worker.addEventSource(
        new SqsEventSource(new Queue(stack, queueName, { queueName, visibilityTimeout })),
      );
    new Bucket(stack, "Bucket", { bucketName: "journal" });
  },
});

let runtime: Awaited<ReturnType<typeof startRuntime>>;
let drill: Drill;
let onEvent: (event: SQSEvent, environment: Environment) => unknown;

beforeEach(async () => {
  runtime = await startRuntime(stacks, {
    load: createLoader({ worker: (event, environment) => onEvent(event, environment) }),
  });
  const brokers = [
    { id: "us", region: us },
    { id: "eu", region: eu },
  ];
  drill = createDrill(runtime.outages, brokers as never);
});
afterEach(() => runtime.stop());

const queueUrl = (name: string) => `${runtime.endpoints.sqs}/000000000000/${name}`;
const sendWork = (MessageBody: string) =>
  runtime
    .clientsFor(us)
    .sqs.send(new SendMessageCommand({ QueueUrl: queueUrl("work"), MessageBody }));

function createS3(region: string): S3Client {
  const credentials = { accessKeyId: "test", secretAccessKey: "test" };
  return new S3Client({ region, endpoint: runtime.endpoints.s3, credentials });
}

/** Calls every service of a region, and returns the errors. */
async function listErrors(region: string): Promise<string[]> {
  const { sqs, sns, dynamodb, lambda, ssm } = runtime.clientsFor(region);
  const results = await Promise.allSettled([
    sqs.send(new ListQueuesCommand()),
    sns.send(new ListTopicsCommand()),
    dynamodb.send(new ListTablesCommand()),
    lambda.send(new GetAccountSettingsCommand()),
    createS3(region).send(new PutObjectCommand({ Bucket: "journal", Key: "k", Body: "v" })),
    ssm.send(new PutParameterCommand({ Name: "n", Type: "String", Value: "v", Overwrite: true })),
  ]);
  return results.flatMap((result) => (result.status === "rejected" ? [String(result.reason)] : []));
}

const describeOutage = (service: string) =>
  `ServiceUnavailable: A drill has failed ${service} in ${us}.`;

test("fails every service of one region, and keeps its data", async () => {
  expect(await listErrors(us)).toEqual([]);
  drill.fail("us");
  expect(await listErrors(us)).toEqual(outageServices.map(describeOutage));
  expect(await listErrors(eu)).toEqual([]);
  drill.restore("us");
  const { Body } = await createS3(us).send(new GetObjectCommand({ Bucket: "journal", Key: "k" }));
  expect(await Body?.transformToString()).toBe("v");
  expect(await listErrors(us)).toEqual([]);
  expect(runtime.failures()).toEqual([]);
});

test("fails one service at a time", async () => {
  for (const service of outageServices) {
    drill.fail("us", { service });
    expect(await listErrors(us)).toEqual([describeOutage(service)]);
    drill.restore("us", { service });
  }
});

test("leaves a call unanswered until the restore, and never applies it", async () => {
  const { sqs } = runtime.clientsFor(us);
  const waitWhile = vi.spyOn(runtime.outages, "waitWhile");
  drill.fail("us", { service: "sqs", mode: "hang" });
  const settled = vi.fn();
  const call = sqs.send(new CreateQueueCommand({ QueueName: "never" })).finally(settled);
  await eventually(() => waitWhile.mock.calls.length).toBeGreaterThan(4);
  expect(await listErrors(eu)).toEqual([]);
  expect(settled).not.toHaveBeenCalled();
  drill.restore("us");
  await expect(call).rejects.toThrow("A drill has failed sqs");
  expect((await sqs.send(new ListQueuesCommand())).QueueUrls).not.toContain(queueUrl("never"));
});

test("delivers what SNS published to a failed region only after the restore", async () => {
  const { sqs } = runtime.clientsFor(us);
  const { sns } = runtime.clientsFor(eu);
  const { QueueUrl } = await sqs.send(new CreateQueueCommand({ QueueName: "sink" }));
  const { TopicArn } = await sns.send(new CreateTopicCommand({ Name: "news" }));
  const Endpoint = `arn:aws:sqs:${us}:000000000000:sink`;
  const receive = () => sqs.send(new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 20 }));
  const longPoll = receive().catch(() => ({ Messages: undefined }));
  await sns.send(new SubscribeCommand({ TopicArn, Protocol: "sqs", Endpoint }));
  drill.fail("us");
  await sns.send(new PublishCommand({ TopicArn, Message: "hello" }));
  expect((await longPoll).Messages).toBeUndefined();
  drill.restore("us");
  expect((await receive()).Messages).toMatchObject([{ Body: expect.stringContaining("hello") }]);
});

test("cuts off a running function, starts no other, and redelivers after the restore", async () => {
  const [started, mayCall, called] = [
    Promise.withResolvers(),
    Promise.withResolvers(),
    Promise.withResolvers(),
  ];
  const bodies: string[] = [];
  onEvent = async ({ Records }, environment) => {
    bodies.push(...Records.map(({ body }) => body));
    started.resolve(undefined);
    await mayCall.promise;
    const credentials = { accessKeyId: environment.AWS_ACCESS_KEY_ID ?? "", secretAccessKey: "x" };
    const peer = new SQSClient({ region: eu, endpoint: runtime.endpoints.sqs, credentials });
    const call = peer.send(new ListQueuesCommand());
    called.resolve(call.catch(String));
    await call;
  };
  await sendWork("interrupted");
  await started.promise;
  drill.fail("us", { service: "lambda" });
  await sendWork("waiting");
  mayCall.resolve(undefined);
  expect(await called.promise).toContain(`A drill has stopped the functions in ${us}.`);
  expect(await listErrors(eu)).toEqual([]);
  expect(bodies).toEqual(["interrupted"]);
  drill.restore("us");
  await eventually(() => bodies.toSorted()).toEqual(["interrupted", "interrupted", "waiting"]);
  expect(runtime.failures()).toEqual([]);
});

test("stops while a function waits for a call that hangs", async () => {
  const started = Promise.withResolvers();
  const ended = vi.fn();
  onEvent = async () => {
    drill.fail("eu", { mode: "hang" });
    started.resolve(undefined);
    await listErrors(eu);
    ended();
  };
  await sendWork("work");
  await started.promise;
  drill.fail("us", { mode: "hang" });
  await runtime.stop();
  expect(ended).toHaveBeenCalledOnce();
});

test("gives a FIFO record the increasing sequence number that its send returned", async () => {
  const received: unknown[] = [];
  onEvent = ({ Records }) => received.push(...Records.map((r) => r.attributes.SequenceNumber));
  const { sqs } = runtime.clientsFor(us);
  const QueueUrl = queueUrl("work.fifo");
  const entry = (Id: string) => ({
    Id,
    MessageBody: Id,
    MessageGroupId: "g",
    MessageDeduplicationId: Id,
  });
  const first = await sqs.send(new SendMessageCommand({ QueueUrl, ...entry("a") }));
  const { Successful = [] } = await sqs.send(
    new SendMessageBatchCommand({ QueueUrl, Entries: ["b", "c", "a"].map(entry) }),
  );
  const [a = "", b = "", c = "", repeated] = [first, ...Successful].map((r) => r.SequenceNumber);
  expect(BigInt(a) < BigInt(b) && BigInt(b) < BigInt(c)).toBe(true);
  expect(repeated).toBe(a);
  await eventually(() => received).toEqual([a, b, c]);
});

test("writes and deletes an object only if its condition holds", async () => {
  const s3 = createS3(us);
  const object = { Bucket: "journal", Key: "a/b" };
  const put = (Body: string, condition: object) =>
    s3.send(new PutObjectCommand({ ...object, Body, ...condition }));
  const remove = (IfMatch?: string) => s3.send(new DeleteObjectCommand({ ...object, IfMatch }));
  const failed = { name: "PreconditionFailed" };
  const first = await put("1", { IfNoneMatch: "*" });
  await expect(put("2", { IfNoneMatch: "*" })).rejects.toMatchObject(failed);
  const second = await put("2", { IfMatch: first.ETag });
  await expect(put("3", { IfMatch: first.ETag })).rejects.toMatchObject(failed);
  await expect(remove(first.ETag)).rejects.toMatchObject(failed);
  await remove(second.ETag);
  await expect(put("4", { IfMatch: second.ETag })).rejects.toMatchObject({ name: "NoSuchKey" });
});

test("explains bad arguments and fails nothing", async () => {
  const fail = drill.fail as (...args: unknown[]) => void;
  expect(() => fail()).toThrow("Unknown broker or region undefined. Use one of: us, eu, us-east-1");
  expect(() => fail("us", "lambda")).toThrow('must be an object, such as { service: "lambda" }');
  expect(() => fail("us", { services: ["sqs"] })).toThrow('Unknown option "services".');
  expect(() => fail("us", { mode: "slow" })).toThrow(
    'Unknown mode "slow". Use one of: error, hang',
  );
  expect(await listErrors(us)).toEqual([]);
});
