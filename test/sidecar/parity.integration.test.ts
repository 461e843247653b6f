// Makes the same seeded calls at the endpoint and at a plain emulated queue, with the real SDK.

import * as sdk from "@aws-sdk/client-sqs";
import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { createSqsEndpoint } from "../../sidecar/endpoint.ts";
import { startSqsServer } from "../../sidecar/server.ts";
import { getAddresses } from "../combinations/network.ts";
import { runsReleaseTests } from "../support/release-only.ts";
import { seed } from "../support/seed.ts";
import type { Input } from "../support/virtual-aws/tables.ts";
import { region, useEndpointNetwork } from "./local-network.ts";

const getNetwork = useEndpointNetwork();
const callCount = Number(process.env.SPANMQ_SQS_CALLS ?? (runsReleaseTests ? 120 : 50));

/** Chooses the second arbitrary about once in twelve times. */
const mostly = <T>(usual: fc.Arbitrary<T>, ...rare: T[]) =>
  fc.oneof({ arbitrary: usual, weight: 11 }, { arbitrary: fc.constantFrom(...rare), weight: 1 });

const attribute = mostly<Input>(
  fc.constantFrom<Input>(
    { DataType: "String", StringValue: 'é "😀" <&>' },
    { DataType: "String.label", StringValue: "v" },
    { DataType: "Number.int", StringValue: "-17" },
    { DataType: "Binary.gif", BinaryValue: Uint8Array.of(0, 1, 255) },
  ),
  { DataType: "Number", StringValue: "x" },
  { DataType: "String", StringValue: "" },
  { DataType: "Text", StringValue: "v" },
);
const attributeName = mostly(fc.constantFrom("a", "Z", "bar.x", "bar.y", "b-_"), "AWS.a", "a..b");
const numbered = (length: number) =>
  Object.fromEntries(
    Array.from({ length }, (_, index) => [`n${index}`, { DataType: "String", StringValue: "v" }]),
  );
const message = fc.record({
  body: mostly(fc.constantFrom("a", '{"Type":"Notification"}', "é😀\r\n\t<&>"), "\u0001", "\uffff"),
  attributes: mostly<Input>(
    fc.dictionary(attributeName, attribute, { maxKeys: 3, noNullPrototype: true }),
    numbered(10),
    numbered(11),
  ),
  group: mostly(fc.constantFrom("g1", "g2"), "a b"),
  delay: mostly<number | undefined>(fc.constant(undefined), 901, -1),
  repeats: mostly(fc.constant(false), true),
});
const ids = mostly(
  fc.constantFrom<string[]>(["a"], ["a", "b"], ["a", "b", "c"]),
  [],
  ["a", "a"],
  ["a:"],
  [..."abcdefghijk"],
);
const step = fc.record({
  kind: fc.constantFrom(
    "send",
    "send",
    "sendBatch",
    "receive",
    "receive",
    "delete",
    "deleteBatch",
    "release",
    "releaseBatch",
    "depth",
    "invalid",
  ),
  messages: fc.array(message, { minLength: 3, maxLength: 3 }),
  ids,
  system: fc.constantFrom(
    [],
    ["All"],
    ["ApproximateReceiveCount"],
    ["SentTimestamp", "MessageGroupId"],
  ),
  // Without names, the emulator returns every attribute, and AWS none.
  names: fc.constantFrom(["All"], ["All"], [".*"], ["a", "n3"], ["bar.*"], ["missing"]),
  invalid: fc.constantFrom<[string, Input]>(
    ["ReceiveMessage", { MaxNumberOfMessages: 11 }],
    ["ReceiveMessage", { WaitTimeSeconds: 21 }],
    ["ChangeMessageVisibilityBatch", { Entries: [] }],
    ["DeleteMessageBatch", { Entries: [] }],
  ),
});
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** Values that each queue chooses for itself. Only their presence is compared. */
const ownValues = /^(MessageId|ReceiptHandle|SequenceNumber|SenderId|\w+Timestamp|Message)$/;

function normalize(output: Input): unknown {
  const text = JSON.stringify(output, (key, value) => {
    if (key === "$metadata" || (Array.isArray(value) && value.length === 0)) return undefined;
    // The emulator gives this prefix to every code, and AWS only to some.
    if (key === "error" || key === "Code") return value?.replace("AWS.SimpleQueueService.", "");
    return ownValues.test(key) ? "present" : value;
  });
  return JSON.parse(text);
}

/** An application that holds the messages that it has received, until a step settles them. */
function createApplication(client: sdk.SQSClient, QueueUrl: string) {
  const isFifo = QueueUrl.endsWith(".fifo");
  const held: Input[] = [];
  let sentCount = 0;
  const call = (action: string, input: Input): Promise<Input> =>
    client
      .send(new (sdk as Input)[`${action}Command`]({ QueueUrl, ...input }))
      .catch(({ name }) => ({ error: name }));

  function toInput({ body, attributes, group, delay, repeats }: Step["messages"][number]): Input {
    sentCount += 1;
    const id = repeats ? "repeated" : `${group}-${sentCount}`;
    return {
      MessageBody: `${String(sentCount).padStart(5, "0")}${body}`,
      MessageAttributes: attributes,
      DelaySeconds: delay,
      ...(isFifo && { MessageGroupId: group, MessageDeduplicationId: id.replace(" ", "") }),
    };
  }

  async function receive({ system, names }: Pick<Step, "system" | "names">): Promise<Input> {
    const input = { MessageSystemAttributeNames: system, MessageAttributeNames: names };
    const { Messages = [], error } = await call("ReceiveMessage", {
      ...input,
      MaxNumberOfMessages: 10,
    });
    const getGroupOrder = (): Input[] =>
      Messages.filter(({ Attributes }: Input) => Attributes?.MessageGroupId === "g1");
    const sorted = Messages.toSorted((a: Input, b: Input) => (a.Body < b.Body ? -1 : 1));
    held.push(...sorted);
    // The emulator's digest covers the attributes that it has left out. See messages.test.ts.
    if (names[0] !== "All") for (const each of sorted) each.MD5OfMessageAttributes = undefined;
    return { error, Messages: sorted, order: getGroupOrder().map(({ Body }) => Body) };
  }

  function settle(action: string, isBatch: boolean, extra: Input): Promise<Input> | Input {
    const Entries = held
      .splice(0, isBatch ? 10 : 1)
      .map(({ ReceiptHandle }, index) => ({ Id: `e${index}`, ReceiptHandle, ...extra }));
    if (isBatch) return call(`${action}Batch`, { Entries });
    return Entries[0] ? call(action, Entries[0]) : {};
  }

  async function run({ kind, messages, ids, invalid, ...selection }: Step): Promise<Input> {
    const [first] = messages as [Step["messages"][number]];
    const isBatch = kind.endsWith("Batch");
    if (kind === "send") return call("SendMessage", toInput(first));
    if (kind === "sendBatch") {
      const Entries = ids.map((Id, index) => ({ Id, ...toInput(messages[index] ?? first) }));
      return call("SendMessageBatch", { Entries });
    }
    if (kind === "receive") return receive(selection);
    if (kind.startsWith("delete")) return settle("DeleteMessage", isBatch, {});
    if (kind.startsWith("release"))
      return settle("ChangeMessageVisibility", isBatch, { VisibilityTimeout: 0 });
    if (kind === "invalid") return call(...invalid);
    return call("GetQueueAttributes", { AttributeNames: ["VisibilityTimeout", "FifoQueue"] });
  }

  return { run };
}

test.each(["jobs", "jobs.fifo"])(
  `answers for %s as a plain queue does, seed ${seed}`,
  async (name) => {
    const network = getNetwork();
    const problems: Error[] = [];
    const server = await startSqsServer({
      network: "shop",
      broker: "us",
      env: network.environmentFor(region),
      port: 0,
      onProblem: (problem) => problems.push(problem),
    });
    onTestFinished(server.close);
    const credentials = { accessKeyId: "test", secretAccessKey: "test" };
    const client = new sdk.SQSClient({ region, credentials, endpoint: server.url });
    onTestFinished(() => client.destroy());
    const { sqs } = network.clientsFor(region);
    const Attributes = {
      VisibilityTimeout: "600",
      ...(name.endsWith(".fifo") && { FifoQueue: "true" }),
    };
    const plainQueue = await sqs.send(
      new sdk.CreateQueueCommand({ QueueName: `plain-${name}`, Attributes }),
    );
    const ownQueue = await client.send(new sdk.GetQueueUrlCommand({ QueueName: name }));
    const plain = createApplication(sqs, String(plainQueue.QueueUrl));
    const endpoint = createApplication(client, String(ownQueue.QueueUrl));
    const us = getAddresses("us");

    async function readDepth(QueueUrl: string | undefined): Promise<number> {
      const command = new sdk.GetQueueAttributesCommand({ QueueUrl, AttributeNames: ["All"] });
      const { Attributes: counts = {} } = await sqs.send(command);
      return (
        Number(counts.ApproximateNumberOfMessages) +
        Number(counts.ApproximateNumberOfMessagesNotVisible)
      );
    }

    async function compare(next: Step): Promise<number> {
      const expected = normalize(await plain.run(next));
      expect(normalize(await endpoint.run(next)), JSON.stringify(next)).toEqual(expected);
      const depth = await readDepth(plainQueue.QueueUrl);
      // A routed message reaches the queue after its send has returned.
      const hasArrived = async () =>
        expect(await readDepth(us.queueUrl(us.queue(name)))).toBe(depth);
      await vi.waitFor(hasArrived, { timeout: 20_000, interval: 10 });
      return depth;
    }

    for (const next of await fc.sample(step, { seed, numRuns: callCount })) {
      let depth = await compare(next);
      // With over ten messages, the two queues could choose different ones for a receive.
      while (depth > 7) {
        await compare({ ...next, kind: "receive" });
        depth = await compare({ ...next, kind: "deleteBatch" });
      }
    }
    expect(problems).toEqual([]);
  },
  120_000,
);

test("passes a call's trace header on to a listed queue", async () => {
  const network = getNetwork();
  const { sqs } = network.clientsFor(region);
  const { QueueUrl } = await sqs.send(new sdk.CreateQueueCommand({ QueueName: "mail" }));
  // The grant for a listed queue is the application's own, so no stack has it.
  const env = { ...network.environmentFor(region), AWS_SESSION_TOKEN: "task" };
  const options = { network: "shop", broker: "us", env, origin: "", pass: ["mail"] };
  const endpoint = await createSqsEndpoint(options);
  onTestFinished(endpoint.close);
  const traceHeader = "Root=1-5759e988-bd862e3fe1be46a994272793;Sampled=1";
  await endpoint.call("SendMessage", { QueueUrl, MessageBody: "a" }, { traceHeader });

  const MessageSystemAttributeNames = ["AWSTraceHeader" as const];
  expect(
    await sqs.send(new sdk.ReceiveMessageCommand({ QueueUrl, MessageSystemAttributeNames })),
  ).toMatchObject({ Messages: [{ Attributes: { AWSTraceHeader: traceHeader } }] });
});

test("serves a dead letter from the queue that the redrive policy names", async () => {
  const env = getNetwork().environmentFor(region);
  const endpoint = await createSqsEndpoint({ network: "shop", broker: "us", env, origin: "" });
  onTestFinished(endpoint.close);
  const call = (action: string, QueueUrl: string, input: Input): Promise<Input> =>
    endpoint.call(action, { QueueUrl, ...input });
  const { Attributes } = await call("GetQueueAttributes", "once", { AttributeNames: ["All"] });
  const { deadLetterTargetArn } = JSON.parse(Attributes.RedrivePolicy);
  await call("SendMessage", "once", { MessageBody: "poison" });
  for (const WaitTimeSeconds of [20, 1])
    await call("ReceiveMessage", "once", { VisibilityTimeout: 0, WaitTimeSeconds });

  expect(await call("ReceiveMessage", deadLetterTargetArn, { WaitTimeSeconds: 20 })).toMatchObject({
    Messages: [{ Body: "poison" }],
  });
});
