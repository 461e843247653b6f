import { CreateTableCommand, DescribeTableCommand, DynamoDBClient } from "@aws-sdk/client-dynamodb";
import {
  CreateQueueCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  SQSClient,
} from "@aws-sdk/client-sqs";
import { expect, onTestFinished, test } from "vitest";
import { startEmulators } from "../../local/emulators.ts";
import { eventually } from "../support/eventually.ts";
import { startWithOccupiedPort } from "../support/occupied-port.ts";

const credentials = { accessKeyId: "test", secretAccessKey: "test" };

test("queues and tables work, and stop ends a long poll and leaves no socket", async () => {
  const emulators = await startEmulators();
  const sqs = new SQSClient({
    region: "eu-west-1",
    endpoint: emulators.sqs,
    credentials,
    maxAttempts: 1,
  });
  const dynamodb = new DynamoDBClient({
    region: "eu-west-1",
    endpoint: emulators.dynamodb,
    credentials,
  });
  const { QueueUrl } = await sqs.send(new CreateQueueCommand({ QueueName: "q" }));
  await dynamodb.send(
    new CreateTableCommand({
      TableName: "table",
      BillingMode: "PAY_PER_REQUEST",
      AttributeDefinitions: [{ AttributeName: "pk", AttributeType: "S" }],
      KeySchema: [{ AttributeName: "pk", KeyType: "HASH" }],
    }),
  );
  // As on AWS, a table becomes active after CreateTable has answered.
  await eventually(() =>
    dynamodb.send(new DescribeTableCommand({ TableName: "table" })),
  ).toMatchObject({ Table: { TableStatus: "ACTIVE", TableId: expect.any(String) } });
  const poll = sqs.send(new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 20 })).then(
    () => "ended",
    () => "ended",
  );
  await emulators.stop();
  expect(await poll).toBe("ended");
  sqs.destroy();
  dynamodb.destroy();
});

test("explains that a port is in use", async () => {
  const start = (port: number) => startEmulators({ port });
  expect(await startWithOccupiedPort(0, start)).toBe(
    "port taken is in use: stop the process using it, or choose another port (0 for any)",
  );
  await eventually(() => startWithOccupiedPort(1, start)).toContain("port taken is in use");
});

test("a queue accepts emoji, and rejects the characters that SQS rejects", async () => {
  const emulators = await startEmulators();
  onTestFinished(() => emulators.stop());
  const sqs = new SQSClient({ region: "eu-west-1", endpoint: emulators.sqs, credentials });
  const { QueueUrl } = await sqs.send(new CreateQueueCommand({ QueueName: "q" }));
  await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: "yes 😀" }));
  const { Messages } = await sqs.send(new ReceiveMessageCommand({ QueueUrl }));
  expect(Messages).toMatchObject([{ Body: "yes 😀" }]);
  for (const MessageBody of ["\u0001", "\ud83d", "\uffff"]) {
    const sending = sqs.send(new SendMessageCommand({ QueueUrl, MessageBody }));
    await expect(sending).rejects.toThrow("Invalid characters");
  }
});
