// What the function behind a relay sees.
import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { parseNetworkOrThrow } from "../../../infra/network/read-network.ts";
import { buildNetwork } from "../../../infra/stack/build-network.ts";
import { accountId } from "../../../local/resources/resource-type.ts";
import { readStack } from "../../../local/template/template.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { anApp } from "../../support/template/networks.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { regions } from "../network.ts";
import { addRelay, startRelays, targetArn } from "./world.ts";

const stacks = synthesisePair();

function synthesisePair() {
  const app = anApp();
  const input = {
    network: "shop",
    defaults: { queues: [{ name: "orders", entry: true }], topics: ["payments"] },
    subscriptions: { ledger: { topic: "payments" } },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  for (const stack of buildNetwork(app, parseNetworkOrThrow(input, accountId)))
    addRelay(stack, { orders: {}, ledger: {} });
  return app
    .synth()
    .stacks.map((each) => readStack(each.stackName, each.environment.region, each.template));
}

const lists = { stringListValues: [], binaryListValues: [] };
// On the ingress queue, `destination` would be the message's address.
const names = [..."abcdefg", "destination"];
const MessageAttributes = {
  ...Object.fromEntries(names.map((name) => [name, { DataType: "String", StringValue: name }])),
  total: { DataType: "Number.cents", StringValue: "1250" },
  zip: { DataType: "Binary", BinaryValue: new Uint8Array([1, 2, 3]) },
};
const seenAttributes = {
  ...Object.fromEntries(
    names.map((name) => [name, { dataType: "String", stringValue: name, ...lists }]),
  ),
  total: { dataType: "Number.cents", stringValue: "1250", ...lists },
  zip: { dataType: "Binary", binaryValue: "AQID", ...lists },
};

test("shows the producer's record, also after a recovery, and repeats no finished message", async () => {
  const { aws, admin, calls, send, listRecords, listBodies } = await startRelays(stacks);
  await send("orders", "finished");
  await sleep(minuteMs);
  aws.concurrencyLimits.set(`arn:aws:lambda:${regions.us}:${accountId}:function:bill`, 0);
  aws.concurrencyLimits.set(`arn:aws:lambda:${regions.eu}:${accountId}:function:bill`, 0);
  const sentAt = Date.now();
  const ids = [];
  for (const body of ["first", "second"])
    ids.push(await send("orders", body, { MessageAttributes }));
  await sleep(2 * minuteMs);

  aws.fail(regions.us, "error");
  aws.concurrencyLimits.clear();
  await sleep(5 * minuteMs);
  await admin.promote({ from: "us", to: "eu" });
  await sleep(5 * minuteMs);
  aws.restore(regions.us);
  await sleep(10 * minuteMs);

  expect(listBodies().sort()).toEqual(["finished", "first", "second"]);
  expect(calls.at(-1)?.region).toBe(regions.eu);
  for (const [index, body] of ["first", "second"].entries()) {
    const record = listRecords().find((each) => each.body === body);
    expect(record).toMatchObject({ messageId: ids[index], eventSource: "aws:sqs" });
    expect(record?.messageAttributes).toEqual(seenAttributes);
    expect(record?.attributes.ApproximateReceiveCount).toBe("1");
    expect(Number(record?.attributes.SentTimestamp) - sentAt).toBeLessThan(100);
  }
});

test("shows a deduplicated message with a UUID, by which the target can fail it", async () => {
  const { aws, target, listRecords, listBodies } = await startRelays(stacks);
  target.respond = ({ Records }) => ({
    batchItemFailures: Records.filter(
      ({ body, attributes }) => body === "fails" && attributes.ApproximateReceiveCount === "1",
    ).map(({ messageId }) => ({ itemIdentifier: messageId })),
  });
  const connection = await aws.connect("us");
  const sendOnce = (body: string) => connection.send("orders", body, { deduplicationId: body });
  await Promise.all(["fails", "works"].map(sendOnce));
  await sleep(minuteMs);

  expect(listBodies().sort()).toEqual(["fails", "fails", "works"]);
  for (const { messageId } of listRecords())
    expect(messageId).toMatch(/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/);
});

test("invokes the target from a cold relay while the standby's region hangs", async () => {
  const { aws, send, listBodies } = await startRelays(stacks);
  aws.fail(regions.eu, "hang");
  await send("orders", "a");
  await sleep(3 * minuteMs);
  expect(listBodies()).toEqual(["a"]);
});

test.for([
  ["its own tables hang", [regions.us], 3],
  ["the standby's tables hang", [regions.eu], 3],
  // The relay first presumes a promotion for ten minutes.
  ["the tables of both regions hang", [regions.us, regions.eu], 15],
] as const)(
  "has time to call the target for an old message while %s",
  async ([, hanging, minutes], { skip }) => {
    keepInCiIf(hanging.length === 2, skip);
    const { aws, send, listBodies } = await startRelays(stacks);
    aws.concurrencyLimits.set(targetArn, 0);
    await send("orders", "a");
    await sleep(10 * minuteMs);
    for (const region of hanging) aws.failService(region, "dynamodb", "hang");
    aws.concurrencyLimits.clear();
    await sleep(minutes * minuteMs);
    expect(listBodies()).toEqual(["a"]);
  },
);

test("drops SpanMQ's attributes, and takes none for an address", async () => {
  const { send, listRecords } = await startRelays(stacks);
  const text = { DataType: "String", StringValue: "queue://elsewhere" };
  await send("orders", "a", { MessageAttributes: { destination: text, "SpanMQ.from": text } });
  await sleep(minuteMs);
  expect(listRecords().map(({ messageAttributes }) => messageAttributes)).toEqual([
    { destination: { dataType: "String", stringValue: text.StringValue, ...lists } },
  ]);
});

test("keeps the SpanMQ attribute for a client's properties and binary body", async () => {
  const { aws, listRecords } = await startRelays(stacks);
  const us = await aws.connect("us");
  await us.send("queue://orders", "text", { properties: { rush: true } });
  await sleep(minuteMs);
  await us.send("queue://orders", new Uint8Array([1, 2, 3]));
  await sleep(minuteMs);
  const seen = listRecords().map(({ body, messageAttributes }) => ({
    body,
    ...JSON.parse(String(messageAttributes.SpanMQ?.stringValue)),
  }));
  expect(seen).toMatchObject([
    { body: "text", properties: { rush: expect.anything() } },
    { body: "AQID", content: "base64" },
  ]);
});

test("delivers a network subscription's message once, without an envelope", async () => {
  const { aws, listRecords } = await startRelays(stacks);
  await (await aws.connect("us")).publish("topic://payments", "paid");
  await sleep(2 * minuteMs);
  const md5OfBody = createHash("md5").update("paid").digest("hex");
  expect(listRecords()).toMatchObject([{ body: "paid", md5OfBody }]);
});
