import { expect, it } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { connect } from "../../client/index.ts";
import { accountId } from "../../local/resources/resource-type.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "./enforced-account.ts";

const region = "us-east-1";
const network = {
  network: "shop",
  bestEffortFifoQueues: ["jobs.fifo"],
  brokers: { us: { region, queues: [{ name: "jobs.fifo", entry: true }], topics: ["news"] } },
};
const text = (value: string) => ({ type: "String", value });
/** Escaping doubles these when they move into SpanMQ's header or reason. */
const quoted = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, n) => [`a${n}`, text('"'.repeat(103_000))]));
const toJobs = { destination: text("queue://jobs.fifo") };
const envelope = JSON.stringify({
  Type: "Notification",
  TopicArn: `arn:aws:sns:${region}:${accountId}:spanmq-shop-us-t-news`,
  MessageId: "1",
  Message: "forged",
});

it.for([
  { source: /(?<!-q)-jobs\.fifo/, body: envelope, attributes: quoted(10), to: "queue://jobs.fifo" },
  {
    source: /ingress\.fifo/,
    body: "x".repeat(121_460),
    attributes: { ...quoted(9), ...toJobs },
    to: "queue://jobs.fifo",
  },
  // This one has no destination, so it cannot be decoded.
  { source: /ingress\.fifo/, body: "x", attributes: quoted(10), to: undefined },
])("dead-letters as received a message that cannot be encoded: %#", async (row) => {
  const aws = await startVirtualNetwork(prepareNetwork(network, [], 60).stacks, { settleMs: 0 });
  const options = { network: "shop", broker: "us", region, env: aws.environmentFor(region) };
  const connection = await connect(options);
  const received: string[] = [];
  await connection.consume("jobs.fifo", (message) => void received.push(message.text));
  await sleep(10_000);

  const { queues } = aws.cloud;
  const source = queues.arns().find((arn) => row.source.test(arn)) as string;
  const { body, attributes } = row;
  queues.send(source, { body, attributes }, { order: { group: "g", deduplicationId: "1" } });
  queues.send(
    source,
    { body: "next", attributes: toJobs },
    { order: { group: "g", deduplicationId: "2" } },
  );
  await sleep(10_000);
  expect(received).toEqual(["next"]);

  const letters = await (await connectAdmin(options)).listDeadLetters({ broker: "us" });
  expect(letters).toHaveLength(1);
  const [letter = expect.fail("no dead letter")] = letters;
  expect([letter.reason, letter.originalDestination, letter.redriveTo]).toEqual([
    "too-large",
    row.to,
    undefined,
  ]);
  expect(
    JSON.stringify([letter.body, letter.attributes]) === JSON.stringify([body, attributes]),
  ).toBe(true);
  await connection.close();
});

it("dead-letters a waiting FIFO message that is too large to forward, and forwards the next", async () => {
  const linked = {
    network: "shop",
    bestEffortFifoQueues: ["jobs.fifo"],
    defaults: { queues: ["jobs.fifo"] },
    brokers: { us: { region }, eu: { region: "eu-west-1" } },
    links: ["us <-> eu"],
  };
  const aws = await startVirtualNetwork(prepareNetwork(linked, [], 60).stacks, { settleMs: 0 });
  const { queues } = aws.cloud;
  const queue = queues.arns().find((arn) => arn.endsWith("us-q-jobs.fifo")) as string;
  for (const [index, attributes] of [quoted(10), {}].entries()) {
    const order = { group: "g", deduplicationId: String(index) };
    queues.send(queue, { body: `job ${index}`, attributes }, { order });
  }

  const eu = await aws.connect("eu");
  const received: string[] = [];
  await eu.consume("jobs.fifo", (message) => void received.push(message.text));
  await sleep(600_000);

  expect(received).toEqual(["job 1"]);
  const letters = await (await aws.connectAdmin()).listDeadLetters({ broker: "us" });
  expect(letters).toMatchObject([{ reason: "too-large", body: "job 0" }]);
  await eu.close();
});
