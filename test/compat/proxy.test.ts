import { SendMessageCommand, SQSClient } from "@aws-sdk/client-sqs";
import { expect, onTestFinished, test } from "vitest";
import { openGateway } from "../support/hostile/gateway.ts";
import { installProcessHooks } from "./support/process-hooks.ts";
import { startProxy } from "./support/proxy.ts";

const rejection = { status: 400, body: { __type: "com.amazonaws.sqs#QueueDoesNotExist" } };

test.for([
  { source: "service", reply: undefined },
  { source: "proxy", reply: rejection },
])("the manual clock does not make the SDK retry a rejection by the $source", async ({ reply }) => {
  const body = JSON.stringify(rejection.body);
  const service = await openGateway(async () => ({ ...rejection, headers: {}, body }));
  onTestFinished(service.stop);
  const proxy = await startProxy({ sqs: service.address }, async () => reply);
  onTestFinished(proxy.stop);
  onTestFinished(installProcessHooks(Date.UTC(2020, 0, 1)).restore);
  const credentials = { accessKeyId: "test", secretAccessKey: "test" };
  const sqs = new SQSClient({ region: "us-east-1", endpoint: proxy.url, credentials });

  const sending = sqs.send(new SendMessageCommand({ QueueUrl: proxy.url, MessageBody: "x" }));

  await expect(sending).rejects.toMatchObject({
    name: "QueueDoesNotExist",
    $metadata: { attempts: 1 },
  });
});
