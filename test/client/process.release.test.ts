import { spawn } from "node:child_process";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { GetQueueAttributesCommand } from "@aws-sdk/client-sqs";
import { expect, onTestFinished, test } from "vitest";
import { createDynamoStateStore } from "../../aws/dynamodb/state-store.ts";
import { connect } from "../../client/index.ts";
import { eventually } from "../support/eventually.ts";
import { twoRegions, useEmulatedNetwork } from "./test-network.ts";

const { env, connectTo, clients } = useEmulatedNetwork(twoRegions(), []);

/** Runs the example in a child process, where no emulator keeps Node alive. */
function startWorker(overrides: object = {}) {
  const preload = ["--import", "./test/examples/resolve-source.entry.ts"];
  const example = "examples/graceful-shutdown/worker.mjs";
  const child = spawn(process.execPath, [...preload, example, "test", "eu"], {
    env: { ...env("eu"), AWS_EC2_METADATA_DISABLED: "true", ...overrides },
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const chunks: string[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk) => chunks.push(String(chunk)));
  return {
    child,
    output: () => chunks.join(""),
    exitCode: new Promise((resolve) => child.on("close", resolve)),
  };
}

/** An SQS endpoint that accepts every batch after 20 ms. `receive` answers the other calls. */
async function startSqsStub(receive: () => [status: number, body: object]): Promise<object> {
  const server = createServer(async (request, response) => {
    const { Entries } = (await json(request)) as {
      Entries?: { Id: string; MessageBody?: string }[];
    };
    await sleep(20);
    const Successful = Entries?.map(({ Id, MessageBody }) => ({ Id, MessageId: MessageBody }));
    const [status, body] = Successful ? [200, { Successful }] : receive();
    response.writeHead(status).end(JSON.stringify(body));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  return { AWS_ENDPOINT_URL_SQS: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test("on SIGINT the example finishes its order, replies and leaves later orders to others", async () => {
  const worker = startWorker();
  const us = await connectTo("us");
  const received: string[] = [];
  await us.consume("orders.booked", ({ text }) => received.push(text));
  await us.send("orders.new", "first", { replyTo: "queue://orders.booked" });
  await eventually(worker.output).toContain('started "first"');
  worker.child.kill("SIGINT");
  expect(await worker.exitCode).toBe(0);
  await eventually(() => received).toEqual(["booked first"]);

  const QueueUrl = "http://sqs/000000000000/spanmq-test-eu-q-orders-new";
  const { Attributes } = await clients("eu").sqs.send(
    new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ["All"] }),
  );
  expect(Attributes).toMatchObject({
    ApproximateNumberOfMessages: "0",
    ApproximateNumberOfMessagesNotVisible: "0",
  });
  const state = createDynamoStateStore({
    dynamo: clients("us").dynamodb,
    table: "spanmq-test-us-sys-brain",
    now: Date.now,
  });
  await eventually(
    async () => (await state.read("view", "", "queue://orders.new"))?.value.candidates,
  ).toEqual([]);
});

test("a process that only consumes survives a missing queue and failed polls", async () => {
  const responses: [number, object][] = [
    [400, { __type: "com.amazonaws.sqs#QueueDoesNotExist" }],
    [503, {}],
    [503, {}],
    [503, {}],
    [200, { Messages: [{ MessageId: "1", ReceiptHandle: "1", Body: "late" }] }],
  ];
  const worker = startWorker(await startSqsStub(() => responses.shift() ?? [200, {}]));
  await eventually(
    () => worker.output().includes("started") || worker.child.exitCode !== null,
  ).toBe(true);
  worker.child.kill("SIGTERM");
  expect(await worker.exitCode).toBe(0);
  expect(worker.output()).toMatch(/failed and will be retried.*finished "late"/s);
});

test("the example's probe fails while polls fail, and then recovers", async () => {
  let sqsStatus = 503;
  const worker = startWorker(await startSqsStub(() => [sqsStatus, {}]));
  await eventually(worker.output).toContain("waiting for orders");
  const url = /probe at (\S+)/.exec(worker.output())?.[1] as string;
  const probe = async () => (await fetch(url)).status;
  await eventually(probe).toBe(503);
  sqsStatus = 200;
  await eventually(probe).toBe(200);
  worker.child.kill("SIGTERM");
  expect(await worker.exitCode).toBe(0);
});

test("5,000 concurrent sends all succeed over HTTP", async () => {
  const stub = await startSqsStub(() => [400, {}]);
  await using us = await connect({ network: "test", broker: "us", env: { ...env("us"), ...stub } });
  const bodies = Array.from({ length: 5_000 }, (_, index) => String(index));
  const ids = await Promise.all(bodies.map((body) => us.send("bulk", body)));
  expect(new Set(ids).size).toBe(bodies.length);
});

test("does not find a broker in the wrong region", async () => {
  await expect(connect({ network: "test", broker: "eu", env: env("us") })).rejects.toMatchObject({
    code: "BROKER_NOT_FOUND",
    message: expect.stringContaining("us-east-1"),
  });
});
