// What a gateway of 0.13 does with the rows of a commit that exceeds one DynamoDB transaction.

import { expect, onTestFinished, test } from "vitest";
import { awsError, toTexts } from "../../combinations/gateway/held-setup.ts";
import { getAddresses } from "../../combinations/network.ts";
import { connectOpenWire } from "../../support/openwire-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Call } from "../../support/virtual-aws/sdk.ts";
import { currentCheckout, importFrom } from "../support/checkout.ts";
import { regions } from "../support/queues.ts";
import { useRelease } from "../support/use-release.ts";
import { deployRelease } from "./account.ts";

const previous = useRelease("0.13");
const region = regions.us;
const input = { network: "shop", brokers: { us: { region, queues: ["jobs", "out"] } } };
const inputCount = 120;
/** The deciding transaction also holds the commit's own row and its decision row. */
const earlyCount = inputCount - 98;

/** Kills a current gateway at a step of its commit. Every gateway has the grants of 0.13. */
async function interruptCommit(bodies: readonly string[], isFatal: (call: Call) => boolean) {
  const { aws, grant, upgrade } = await deployRelease(previous, input);
  await upgrade("us");
  const { queue, queueUrl } = getAddresses("us");
  for (let index = 0; index < inputCount; index++) {
    const message = { QueueUrl: queueUrl(queue("jobs")), MessageBody: `${index}` };
    aws.perform({ service: "sqs", operation: "SendMessage", region, input: message });
  }

  async function startGateway(checkout: string, name: string) {
    const role = await grant(previous, name, { send: [">"], consume: [">"], commits: true });
    const { createGateway } = await importFrom(checkout, "gateway/index.ts");
    const ports = { port: 0, openwirePort: 0, drainTimeoutMs: 0 };
    const gateway = await createGateway({ ...role.options, ...role.at(), ...ports });
    onTestFinished(() => {
      aws.interfere();
      return gateway.close();
    });
    const client = await connectOpenWire(Number(gateway.openwirePort));
    async function receive(destination: string, waitMs = 120_000) {
      const consumer = await client.consume(destination, { prefetchSize: 1_000 });
      await sleep(waitMs);
      return consumer;
    }
    return { ...role, gateway, client, receive };
  }

  const { token, client, receive } = await startGateway(currentCheckout, "victim");
  const consumer = await receive("jobs", 10_000);
  let isDead = false;
  aws.interfere((call) => {
    if (call.caller !== token) return undefined;
    isDead ||= isFatal(call);
    return isDead ? awsError("InternalError", "server") : undefined;
  });
  const transactionId = client.begin();
  for (const body of bodies) client.write(client.createMessage("out", body, { transactionId }));
  consumer.ack(consumer.received, "standard", transactionId);
  client.commit(transactionId).catch(() => {});
  await sleep(5_000);
  client.crash();

  function countPending(): number {
    const scan = { TableName: "spanmq-shop-us-sys-commits" };
    const page = aws.perform({ service: "dynamodb", operation: "Scan", region, input: scan });
    return (page as { Items: unknown[] }).Items.length;
  }
  return { startGateway, countPending };
}

const isSend = ({ operation }: Call) => operation.startsWith("SendMessage");
const isDecision = ({ input }: Call) => !!input.TransactItems?.at(-1).Put.Item.pendingSince;

test("it delivers and commits the inputs of a commit that was not decided", async () => {
  const { startGateway } = await interruptCommit(["lost"], isDecision);
  const { client, receive } = await startGateway(previous, "released");
  const jobs = await receive("jobs");
  expect(jobs.received).toHaveLength(inputCount);
  const transactionId = client.begin();
  await client.send("out", "total", { transactionId });
  jobs.ack(jobs.received.slice(0, 99), "standard", transactionId);
  await client.commit(transactionId);
  expect(toTexts((await receive("out")).received)).toEqual(["total"]);
});

test("it finishes a commit with many inputs, but repeats those with early markers", async () => {
  const { startGateway, countPending } = await interruptCommit(["total"], isSend);
  const { receive } = await startGateway(previous, "released");
  expect((await receive("jobs")).received).toHaveLength(earlyCount);
  expect([toTexts((await receive("out")).received), countPending()]).toEqual([["total"], 0]);
});

test("it sends large outputs once, and leaves their commit to a current gateway", async () => {
  const names = ["a", "b", "c", "d", "e"];
  const bodies = names.map((name) => name.padEnd(820_000));
  const { startGateway, countPending } = await interruptCommit(bodies, isSend);
  const { received } = await (await startGateway(previous, "released")).receive("out", 30_000);
  expect([received.length, countPending()]).toEqual([5, 1]);
  const current = await startGateway(currentCheckout, "current");
  expect([(await current.receive("jobs")).received, countPending()]).toEqual([[], 0]);
  expect(received.map(({ text }) => text?.trimEnd()).sort()).toEqual(names);
});
