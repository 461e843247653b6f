// Sidecars of both releases share a queue while its brokers are upgraded.

import { expect, onTestFinished, test } from "vitest";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Input } from "../../support/virtual-aws/tables.ts";
import { currentCheckout, importSidecar } from "../support/checkout.ts";
import { type Broker, regions } from "../support/queues.ts";
import type { ReleasedInput } from "../support/released-input.ts";
import { useRelease } from "../support/use-release.ts";
import { deployRelease } from "./account.ts";

const previous = useRelease();
const origin = "http://127.0.0.1:9324";
const consumers = [{ destination: "jobs", sqsEndpoint: true }];
const policy = { visibilityTimeoutSeconds: 30, redeliveryPolicy: { maximumRedeliveries: 2 } };
const input = {
  network: "shop",
  defaults: { destinationPolicies: [{ destination: "jobs", ...policy }] },
  brokers: { us: { region: regions.us, consumers }, eu: { region: regions.eu, consumers } },
  links: [{ link: "us <-> eu", standby: "sync" }],
} as ReleasedInput;

async function start() {
  const account = await deployRelease(previous, input);
  await sleep(120_000);

  async function startSidecar(checkout: string, broker: Broker) {
    const name = checkout === previous ? "old" : "new";
    const role = await account.grant(checkout, name, { consume: ["jobs"] });
    const { createSqsEndpoint } = await importSidecar(checkout);
    const endpoint = await createSqsEndpoint({ ...role.options, ...role.at(broker), origin });
    onTestFinished(endpoint.close);
    const call = (action: string, fields: Input): Promise<Input> =>
      endpoint.call(action, { QueueUrl: `${origin}/000000000000/jobs`, ...fields });
    async function work(durationMs: number): Promise<string[]> {
      const bodies: string[] = [];
      for (const endsAt = Date.now() + durationMs; Date.now() < endsAt;) {
        const { Messages = [] } = await call("ReceiveMessage", { WaitTimeSeconds: 5 });
        for (const { Body, ReceiptHandle } of Messages) {
          await call("DeleteMessage", { ReceiptHandle });
          bodies.push(Body);
        }
      }
      return bodies;
    }
    const send = (MessageBody: string, DelaySeconds = 0) =>
      call("SendMessage", { MessageBody, DelaySeconds });
    return { call, send, work };
  }

  return { ...account, startSidecar };
}

test("a primary of the previous release passes on the due time of a new sidecar's job", async () => {
  const { aws, startSidecar } = await start();
  const [us, eu] = [await startSidecar(currentCheckout, "us"), await startSidecar(previous, "eu")];
  aws.failService(regions.eu, "sqs");
  const dueAt = Date.now() + 400_000;
  await us.send("later", 400);
  aws.restore(regions.eu);
  await sleep(120_000);
  aws.fail(regions.us, "error");
  await (await aws.connectAdmin()).promote({ from: "us", to: "eu" });

  expect(await eu.work(dueAt - Date.now() - 10_000)).toEqual([]);
  expect(await eu.work(30_000)).toEqual(["later"]);
});

test.for([
  { task: "a new", standby: "the previous", upgraded: "us" },
  { task: "an old", standby: "this", upgraded: "eu" },
] as const)(
  "$task task borrows from a standby of $standby release",
  async ({ upgraded }, { skip }) => {
    keepInCiIf(upgraded === "eu", skip);
    const { aws, upgrade, startSidecar } = await start();
    const old = await startSidecar(previous, "us");
    await upgrade(upgraded);
    await sleep(120_000);
    await old.send("old", 10);
    expect(await old.work(30_000)).toEqual(["old"]);
    aws.failService(regions.us, "dynamodb");

    const borrowing = await startSidecar(upgraded === "us" ? currentCheckout : previous, "us");
    await borrowing.send("new");
    await borrowing.send("delayed", 10);
    expect(await old.work(30_000)).toEqual(["new", "delayed"]);
  },
);

test("an old sidecar's letter stays a letter at a standby of the previous release", async () => {
  const { aws, upgrade, startSidecar } = await start();
  const [us, eu] = [await startSidecar(previous, "us"), await startSidecar(previous, "eu")];
  await upgrade("us");
  await sleep(120_000);
  await us.send("poison");
  for (let poll = 0; poll < 8; poll++) await us.call("ReceiveMessage", { WaitTimeSeconds: 20 });
  const peekLetters = (broker: Broker) =>
    aws.cloud.queues.peek(
      `arn:aws:sqs:${regions[broker]}:000000000000:spanmq-shop-${broker}-q-jobs_-dlq`,
    );
  expect(peekLetters("us")).toMatchObject([{ body: "poison" }]);

  aws.fail(regions.us, "error");
  await (await aws.connectAdmin()).promote({ from: "us", to: "eu" });
  expect(await eu.work(120_000)).toEqual([]);
  expect(peekLetters("eu")).toMatchObject([{ body: "poison" }]);
});
