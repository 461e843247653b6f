import { expect, test } from "vitest";
import { browseWithBodyStarts as browse } from "../../admin/queues/browse.ts";
import { tail } from "../../admin/queues/tail.ts";
import { createFakeBroker, region, toNetwork } from "./fake-broker.ts";

const request = { broker: "a", destination: "queue://orders" };

/** The queue holds one message. A declared consumer makes SQS enforce the redelivery policy. */
function openNetwork(maxReceiveCount: number, isDeclared: boolean) {
  const messages = [{ MessageId: "m", ReceiptHandle: "r", Body: "waiting", Attributes: {} }];
  const broker = {
    region,
    queues: ["orders"],
    consumers: isDeclared ? [{ destination: "queue://orders" }] : [],
    destinationPolicies: [
      { destination: "queue://>", redeliveryPolicy: { maximumRedeliveries: maxReceiveCount - 1 } },
    ],
  };
  const respond = (input: { WaitTimeSeconds?: number }) =>
    input.WaitTimeSeconds
      ? { Messages: messages.splice(0) }
      : { Attributes: { RedrivePolicy: JSON.stringify({ maxReceiveCount }) } };
  return toNetwork([createFakeBroker({ network: "n", brokers: { a: broker } }, "a", respond)]);
}

test.for([
  { maxReceiveCount: 6, isDeclared: true, force: true },
  { maxReceiveCount: 500, isDeclared: true, force: true },
  { maxReceiveCount: 6, isDeclared: false, force: true },
  { maxReceiveCount: 500, isDeclared: false, force: false },
])("tail recommends a browse that works for %j", async ({ maxReceiveCount, isDeclared, force }) => {
  const network = openNetwork(maxReceiveCount, isDeclared);
  const signal = AbortSignal.abort();
  await expect(tail(network, { ...request, signal, onMessage() {} })).rejects.toThrow(
    force ? '"spanmq browse QUEUE --force"' : '"spanmq browse QUEUE"',
  );
  if (force) await expect(browse(network, request)).rejects.toThrow("--force");
  expect(await browse(network, { ...request, force })).toMatchObject([{ text: "waiting" }]);
});

test("a forced browse receives no more messages than its limit", async () => {
  const sizes: number[] = [];
  const respond = ({ MaxNumberOfMessages: length }: { MaxNumberOfMessages?: number }) => {
    if (length === undefined) return { Attributes: { RedrivePolicy: '{"maxReceiveCount":3}' } };
    sizes.push(length);
    const toMessage = (_: unknown, index: number) => ({
      MessageId: `${sizes.length}-${index}`,
      ReceiptHandle: "r",
      Body: "waiting",
    });
    return { Messages: Array.from({ length }, toMessage) };
  };
  const network = toNetwork([
    createFakeBroker({ network: "n", brokers: { a: { region } } }, "a", respond),
  ]);
  await browse(network, { ...request, force: true, limit: 12, selector: "color = 'red'" });
  expect(sizes).toEqual([10, 2]);
});

test("tail reads a queue whose function counts failures, until a message has used half its receives", async () => {
  const messages = [1, 500].map((count) => ({
    MessageId: `m${count}`,
    ReceiptHandle: "r",
    Body: `received ${count}`,
    Attributes: { ApproximateReceiveCount: String(count) },
  }));
  // SQS's counts lag, so the queue seems empty.
  const respond = (input: { WaitTimeSeconds?: number }) =>
    input.WaitTimeSeconds
      ? { Messages: messages.splice(0) }
      : { Attributes: { RedrivePolicy: '{"maxReceiveCount":1000}' } };
  const a = { region, consumers: [{ destination: "queue://orders", countsFailures: true }] };
  const broker = createFakeBroker({ network: "n", brokers: { a } }, "a", respond);
  const texts: unknown[] = [];
  const tailing = tail(toNetwork([broker]), {
    ...request,
    selector: "JMSXDeliveryCount = 1",
    signal: new AbortController().signal,
    onMessage: ({ text }) => void texts.push(text),
  });
  await expect(tailing).rejects.toThrow("has used 500 of its 1000 receives");
  expect(texts).toEqual(["received 1"]);
});
