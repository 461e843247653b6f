import { Command } from "commander";
import { expect, onTestFinished, test, vi } from "vitest";
import { addRemoveCommand } from "../../cli/admin/remove.ts";
import { type SpanMqMessage, UnrecoverableError } from "../../client/index.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { regions } from "./network.ts";

const broker = "us";
const dlq = "queue://ActiveMQ.DLQ";
const discarding = {
  deadLetterStrategy: { discarding: {} },
  redeliveryPolicy: { maximumRedeliveries: 5 },
};
const network = prepareNetwork({
  brokers: {
    us: {
      region: regions.us,
      queues: ["jobs", "steps.fifo", "discards", "expires", "plain", "ActiveMQ.DLQ"],
      topics: ["news", "rumours"],
      consumers: [{ destination: "plain" }],
      largeMessages: true,
      destinationPolicies: [
        { destination: "queue://steps.fifo", home: "us" },
        { destination: "queue://discards", ...discarding },
        { destination: "topic://rumours", ...discarding },
        {
          destination: "queue://expires",
          deadLetterStrategy: { sharedDeadLetterStrategy: { expiration: 1_000 } },
        },
      ],
    },
  },
});

async function start() {
  const { grant, aws, principals } = await startEnforcedAccount(network, { depthLagMs: 60_000 });
  const app = grant("app", { send: [">", "topic://>"], consume: [">", "topic://>"] });
  const operator = grant("operator", { operate: true });
  const us = await app.connect();
  onTestFinished(() => us.close());
  const received: string[] = [];
  const record = ({ text }: SpanMqMessage) => void received.push(text);
  const findArn = (name: string) =>
    aws.cloud.queues.arns().find((arn) => arn.endsWith(`-us-q-${name}`)) ?? "";
  return {
    aws,
    principals,
    app,
    operator,
    us,
    admin: await operator.connectAdmin(),
    received,
    record,
    findArn,
  };
}

test.for([
  ["jobs", dlq],
  ["steps.fifo", dlq],
  ["discards", "system"],
  ["expires", "system"],
] as const)(
  "moves one message of %s to %s, from where a redrive returns it",
  async ([destination, queue]) => {
    const { us, admin, received, record } = await start();
    const ids = [];
    for (const body of ["1", "2", "3"])
      ids.push(await us.send(destination, body, { groupId: "g" }));
    await sleep(5_000);
    const id = ids[1] as string;
    expect(await admin.removeMessage({ broker, destination, id })).toEqual({
      id,
      deadLetterQueue: queue,
    });
    await us.consume(destination, record);
    await sleep(10_000);
    expect(received).toEqual(["1", "3"]);
    expect(await admin.listDeadLetters({ broker })).toMatchObject([
      { id, queue, reason: "removed", explanation: "an operator removed it from its queue" },
    ]);
    await admin.redrive({ broker, queue, ids: [id] });
    await sleep(10_000);
    expect(received).toEqual(["1", "3", "2"]);
  },
);

test("a redrive finds a plain producer's message by the id under which it was removed", async () => {
  const { aws, admin, findArn } = await start();
  aws.cloud.queues.send(findArn("jobs"), { body: "raw", attributes: {} });
  const queue = { broker, destination: "jobs" };
  const id = (await admin.browse(queue))[0]?.id ?? "";
  await admin.removeMessage({ ...queue, id });
  await sleep(5_000);
  expect(await admin.redrive({ broker, ids: [id] })).toMatchObject({ redriven: 1 });
  await sleep(5_000);
  expect(await admin.browse(queue)).toMatchObject([{ text: "raw" }]);
});

test.for(["news", "rumours"])(
  "pauses one subscription of %s, and removes and returns only its message",
  async (topic) => {
    const { us, admin, received, record } = await start();
    const others: string[] = [];
    await us.subscribeDurable(topic, "mail", record);
    await us.subscribeDurable(topic, "audit", ({ text }) => void others.push(text));
    await us.ready();
    const target = { broker, destination: `topic://${topic}`, subscription: "app:mail" };
    expect((await admin.pauseQueue(target)).items).toMatchObject([{ ...target, warnings: [] }]);
    await sleep(90_000);
    const id = await us.publish(topic, "bad");
    await us.publish(topic, "good");
    await sleep(10_000);
    expect([received, others]).toEqual([[], ["bad", "good"]]);
    const command = ["resume", target.destination, "--subscription", "app:mail"];
    const { flows, routes } = await admin.why({ destination: target.destination, from: broker });
    expect([flows, routes[0]?.causes[0]]).toMatchObject([false, { code: "paused", command }]);
    expect((await admin.status()).problems.map((each) => each.command)).toContainEqual([
      ...command,
      "--broker",
      broker,
    ]);

    await admin.removeMessage({ ...target, id });
    await admin.resumeQueue(target);
    await sleep(60_000);
    expect(received).toEqual(["good"]);
    await admin.redrive({ broker, ids: [id] });
    await sleep(10_000);
    expect([received, others]).toEqual([
      ["good", "bad"],
      ["bad", "good"],
    ]);
  },
);

test.for([{}, { prefetchSize: 1 }])(
  "the printed steps remove the message that hangs a worker with %j",
  async (options) => {
    const { app, us, admin, received, record } = await start();
    async function startWorker() {
      const worker = await app.connect();
      const handle = (message: SpanMqMessage) =>
        message.text === "bad" ? new Promise<void>(() => {}) : record(message);
      await worker.consume("jobs", handle, { concurrency: 1, ...options });
      await worker.ready();
      return worker;
    }
    const first = await startWorker();
    const id = await us.send("jobs", "bad");
    await sleep(5_000);
    await us.send("jobs", "good");
    const stdout = vi.spyOn(process.stdout, "write").mockReturnValue(true);
    vi.spyOn(process.stderr, "write").mockReturnValue(true);
    function remove() {
      const program = new Command();
      addRemoveCommand(program, async () => admin);
      return program.parseAsync(["remove", "jobs", "--id", id, "-b", broker, "--yes"], {
        from: "user",
      });
    }
    await expect(remove()).rejects.toThrow(
      /1\. spanmq pause queue:\/\/jobs.*2\. .*restart.*3\. spanmq remove .*4\. spanmq resume/s,
    );

    await admin.pauseQueue({ destination: "jobs" });
    await sleep(90_000);
    await first.close({ timeout: 1_000 });
    const second = await startWorker();
    onTestFinished(() => second.close());
    await sleep(120_000);
    await remove();
    expect(stdout.mock.calls.join("")).toContain(`Moved ${id} to ${dlq} at us.`);
    await admin.resumeQueue({ destination: "jobs" });
    await sleep(60_000);
    expect(received).toEqual(["good"]);
    expect(await admin.listDeadLetters({ broker })).toMatchObject([{ id }]);
  },
);

test("renews an old large body, so that S3 keeps it as long as the dead letter", async () => {
  const { aws, us, admin, operator, principals } = await start();
  // The IAM check demands s3:ListBucket for HeadObject, which AWS needs only for a missing object.
  principals.delete(operator.token);
  const id = await us.send("jobs", "x".repeat(1_100_000));
  await sleep(5_000);
  const operations: string[] = [];
  aws.interfere(({ caller, operation }) => {
    if (caller !== operator.token) return undefined;
    operations.push(operation);
    const LastModified = new Date(Date.now() - 40 * 86_400_000);
    return operation === "HeadObject" ? { LastModified } : undefined;
  });
  await admin.removeMessage({ broker, destination: "jobs", id });
  expect(operations.filter((name) => /^(CopyObject|Send)/.test(name))).toEqual([
    "CopyObject",
    expect.stringMatching(/^Send/),
  ]);
});

test("keeps the message in its queue if its dead letter cannot be sent", async () => {
  const { aws, operator, us, admin } = await start();
  const id = await us.send("jobs", "m");
  await sleep(5_000);
  aws.interfere(({ caller, operation }) =>
    caller === operator.token && operation.startsWith("Send") ? new Error("down") : undefined,
  );
  const queue = { broker, destination: "jobs" };
  await expect(admin.removeMessage({ ...queue, id })).rejects.toMatchObject({
    code: "MOVE_FAILED",
  });
  expect(await admin.browse(queue)).toMatchObject([{ id }]);
});

test("every scan that leaves messages behind refuses a queue where SQS counts", async () => {
  const { us, admin, findArn } = await start();
  const id = await us.send("plain", "1");
  await us.send("plain", "2");
  await sleep(5_000);
  const request = { broker, queue: findArn("plain"), ids: [id] };
  const scans = [
    () => admin.removeMessage({ broker, destination: "plain", id }),
    () => admin.listDeadLetters(request),
    () => admin.deleteDeadLetters(request),
    () => admin.redrive({ ...request, to: "jobs" }),
  ];
  for (const scan of scans) await expect(scan()).rejects.toMatchObject({ code: "BROWSE_UNSAFE" });
  const { deleted } = await admin.deleteDeadLetters({ ...request, force: true });
  expect(deleted).toMatchObject([{ message: { deliveryCount: 1 } }]);
  expect(await admin.redrive({ broker, queue: request.queue, to: "jobs" })).toMatchObject({
    redriven: 1,
  });
});

test("finds a dead letter that SQS does not count yet", async () => {
  const { us, admin } = await start();
  await us.consume("jobs", () => Promise.reject(new UnrecoverableError("invalid")));
  const id = await us.send("jobs", "m");
  await sleep(10_000);
  expect(await admin.listDeadLetters({ broker })).toMatchObject([{ id }]);
  expect(JSON.stringify(await admin.whyMessage({ id, destination: "jobs" }))).toContain(
    '"dead-lettered"',
  );
  expect((await admin.deleteDeadLetters({ broker, ids: [id] })).deleted).toHaveLength(1);
  const { items } = await admin.listDeadLetterQueues();
  expect(items.filter(({ messages }) => messages > 0)).toEqual([]);
});
