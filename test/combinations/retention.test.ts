// Messages that wait for weeks, in a deployed network whose roles are enforced.

import { expect, onTestFinished, test } from "vitest";
import type { SpanMqMessage } from "../../client/index.ts";
import { numbered } from "../client/fake-broker.ts";
import { dayMs, hourMs } from "../support/durations.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { skipTime, sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { regions } from "./network.ts";

const broker = "us";
const network = prepareNetwork({
  brokers: {
    us: {
      region: regions.us,
      queues: ["jobs", "steps.fifo", "plain.fifo"],
      topics: ["news.fifo"],
      consumers: [{ destination: "plain.fifo" }],
      destinationPolicies: [{ destination: "queue://*.fifo", home: "us" }],
    },
  },
});

/** Lets the broker run for two minutes in every `stepMs`. */
async function wait(durationMs: number, stepMs = dayMs / 2): Promise<void> {
  for (const end = Date.now() + durationMs; Date.now() < end; await sleep(120_000))
    skipTime(Math.min(stepMs, end - Date.now()));
}

async function start() {
  const options = { enforcesNamedFunctions: true };
  const { grant, aws } = await startEnforcedAccount(network, {}, {}, options);
  const app = grant("app", { send: [">", "topic://>"], consume: [">", "topic://>"] });
  const received: string[] = [];
  const { queues } = aws.cloud;
  async function connect() {
    const connection = await app.connect();
    onTestFinished(() => connection.close());
    return connection;
  }
  return {
    queues,
    connect,
    admin: await grant("operator", { operate: true }).connectAdmin(),
    received,
    record: ({ text }: SpanMqMessage) => void received.push(text),
    findArn: (end: string) => queues.arns().find((arn) => arn.endsWith(end)) ?? "",
  };
}

test("renews what SQS has moved to system, and a redrive returns it unchanged", async () => {
  const { queues, findArn, admin } = await start();
  await wait(dayMs);
  const attributes = Object.fromEntries(
    numbered(10).map((name) => [name, { type: "String", value: name }]),
  );
  const wire = { body: "job", attributes };
  const moved = { sentAt: Date.now() - 13 * dayMs, sourceArn: findArn("-us-q-jobs") };
  queues.send(findArn("-dead-letters"), wire, { ...moved, receiveCount: 1_000 });
  await wait(16 * dayMs);
  expect(await admin.listDeadLetters({ broker })).toMatchObject([
    { queue: "system", reason: "receive-limit", originalDestination: "queue://jobs" },
  ]);
  expect(await admin.redrive({ broker })).toMatchObject({ redriven: 1 });
  expect(queues.peek(findArn("-us-q-jobs"))).toMatchObject([wire]);
  expect(Object.keys(queues.peek(findArn("-us-q-jobs"))[0]?.attributes ?? {})).toHaveLength(10);
});

test("keeps a dead letter that SQS has moved to system.fifo just before a renewal", async () => {
  const { queues, findArn } = await start();
  const arn = findArn("-dead-letters.fifo");
  for (const id of numbered(6)) {
    skipTime(dayMs);
    // A moved message keeps its id, which also becomes its deduplication id.
    const moved = { id, order: { group: "g", deduplicationId: id } };
    queues.send(arn, { body: id, attributes: {} }, moved);
    await sleep(120_000);
  }
  const letters = queues.receive(arn, 10, 0) ?? [];
  expect(letters.map(({ body }) => body)).toEqual(numbered(6));
  expect(letters[0]?.sentAt).toBeGreaterThan(Date.now() - 3 * dayMs);
});

test("a redrive follows no source that a producer has written", async () => {
  const { queues, findArn, admin } = await start();
  const naming = (arn: string) => ({
    body: "forged",
    attributes: { "SpanMQ.source": { type: "String", value: JSON.stringify({ arn }) } },
  });
  queues.send(findArn("-sys-ingress"), naming(findArn("-sys-control")));
  queues.send(findArn("-dead-letters"), naming(findArn("-us-q-jobs").replace("-us-q", "-eu-q")));
  await sleep(5_000);
  const letters = await admin.listDeadLetters({ broker });
  expect(letters.map(({ redriveTo }) => redriveTo)).toEqual([undefined, undefined]);
});

test.for(["queue", "subscription"] as const)(
  "dead-letters a FIFO %s's messages at 13 days, and redrives them in order weeks later",
  async (kind, { skip }) => {
    keepInCiIf(kind === "subscription", skip);
    const { connect, admin, received, record } = await start();
    const consume = async () => {
      const connection = await connect();
      if (kind === "queue") await connection.consume("steps.fifo", record);
      else await connection.subscribeDurable("news.fifo", "mail", record);
      await connection.ready();
      return connection;
    };
    await (await consume()).close();
    const producer = await connect();
    for (const body of numbered(25))
      await (kind === "queue"
        ? producer.send("steps.fifo", body, { groupId: "g" })
        : producer.publish("news.fifo", body, { groupId: "g" }));
    await producer.close();
    await wait(2 * hourMs, hourMs);
    await wait(12.8 * dayMs, 13 * dayMs);
    expect(await admin.listDeadLetters({ broker })).toEqual([]);
    await wait(dayMs, dayMs / 4);
    expect((await admin.listDeadLetters({ broker }))[0]).toMatchObject({
      queue: "system.fifo",
      reason: "retention",
      originalDestination: kind === "queue" ? "queue://steps.fifo" : "topic://news.fifo",
    });
    await wait(16 * dayMs, 2 * dayMs);
    expect(await admin.redrive({ broker })).toMatchObject({ redriven: 25, complete: true });
    await consume();
    await sleep(60_000);
    expect(received).toEqual(numbered(25));
  },
);

test("does not use up the deliveries of a young FIFO message, where SQS counts them", async () => {
  const { queues, findArn, admin } = await start();
  const arn = findArn("-us-q-plain.fifo");
  const send = (body: string) =>
    queues.send(arn, { body, attributes: {} }, { order: { group: body, deduplicationId: body } });
  send("old");
  await wait(2 * hourMs, hourMs);
  await wait(12 * dayMs, 12 * dayMs);
  send("young");
  await wait(4 * dayMs, dayMs / 4);
  expect(queues.peek(arn)).toMatchObject([{ body: "young" }]);
  expect(await admin.listDeadLetters({ broker })).toMatchObject([{ body: "old" }]);
});
