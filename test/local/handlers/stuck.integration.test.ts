import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createQueueEvent } from "../../../local/events/builders.ts";
import { buildIsolatedEnvironment } from "../../../local/handlers/isolation.ts";
import { eventually } from "../../support/eventually.ts";
import { startHandler } from "./start-handler.ts";

test("replaces a local instance whose handler still runs", async () => {
  const calls: unknown[] = [];
  const sqs = createServer((request, response) => {
    calls.push(request.headers["x-amz-target"]);
    response.end("{}");
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void sqs.close());
  await once(sqs, "listening");
  const endpoint = `http://127.0.0.1:${(sqs.address() as AddressInfo).port}`;
  const { invoke, lines } = await startHandler(join(import.meta.dirname, "stuck.mjs"), {
    env: buildIsolatedEnvironment({ AWS_ENDPOINT_URL: endpoint, AWS_ENDPOINT_URL_SQS: endpoint }),
    allowedHosts: [],
  });
  function send(...bodies: string[]): Promise<unknown> {
    const { Records } = createQueueEvent(
      "queue://jobs",
      bodies.map((body) => ({ body })),
    );
    // The function has no `signedBy`, so it reads a queue of its own.
    const eventSourceARN = "arn:aws:sqs:us-east-1:000000000000:jobs";
    return invoke({ Records: Records.map((record) => ({ ...record, eventSourceARN })) });
  }

  const { threadId } = Object(await send("hang", "order"));
  calls.length = 0;
  await expect(send("order")).rejects.toThrow("exited with code 1");
  expect(calls).toEqual(["AmazonSQS.GetQueueAttributes", "AmazonSQS.ChangeMessageVisibilityBatch"]);
  expect(await send("order")).toEqual({
    batchItemFailures: [],
    threadId: expect.toSatisfy((id) => id !== threadId),
  });
  await eventually(() => lines.join()).toContain("is still running");
  await expect(send("hang")).rejects.toThrow("exited with code 1");
});
