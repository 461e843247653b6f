import { Duration, Stack } from "aws-cdk-lib";
import { Code, Function as LambdaFunction, Runtime } from "aws-cdk-lib/aws-lambda";
import { Queue } from "aws-cdk-lib/aws-sqs";
import { describe, expect, test } from "vitest";
import { listStackQueues } from "../../../core/broker/stack-queues.ts";
import type { NetworkInput } from "../../../core/config/define-network.ts";
import { maxHandlerTimeoutMs } from "../../../core/config/timing.ts";
import { getBrokerAddresses } from "../../../core/destination/addresses.ts";
import { isFifoName } from "../../../core/destination/fifo.ts";
import type { BrokerStack } from "../../../infra/stack/broker-stack.ts";
import { type Caller, evaluateRequest, type Statement } from "../../../local/iam/policy.ts";
import { sha256 } from "../../support/hash.ts";
import { resolveTemplate } from "../../support/template/deployed.ts";
import { buildTestStack, euAccount, usAccount } from "../../support/template/networks.ts";
import { getSharedTemplate } from "../shared-stacks.ts";

/** Returns two brokers with the given settings, joined by a duplex connector. */
function createNetwork(us: object, eu: object = {}, connector: object = {}): NetworkInput {
  return {
    network: "net",
    bestEffortFifoQueues: [">"],
    brokers: {
      us: {
        ...{ region: "us-east-1", account: usAccount, ...us },
        networkConnectors: [{ name: "us-eu", to: "eu", duplex: true, ...connector }],
      },
      eu: { region: "eu-west-1", account: euAccount, ...eu },
    },
  };
}

const fifoNetwork = createNetwork(
  { queues: ["orders.fifo"], topics: ["prices.fifo"] },
  { queues: ["orders.fifo"] },
);

function listQueues(stack: ReturnType<typeof resolveTemplate>) {
  return stack.ofType("AWS::SQS::Queue").map(({ properties }) => properties);
}

function listFifoNames(stack: ReturnType<typeof resolveTemplate>) {
  return listQueues(stack)
    .map(({ QueueName }) => QueueName.replace(/^spanmq-net-..-/, ""))
    .filter(isFifoName)
    .toSorted();
}

const us = resolveTemplate(buildTestStack(fifoNetwork, "us"));
const eu = resolveTemplate(buildTestStack(fifoNetwork, "eu"));
const both = [us, eu];

describe("a broker's FIFO resources", () => {
  const [ingress, deadLetters, feed] = [
    "sys-ingress.fifo",
    "sys-dead-letters.fifo",
    "sys-feed.fifo",
  ];
  const [inbound, undelivered] = ["in-eu-us_-eu.fifo", "sys-undelivered-us_-eu.fifo"];

  test.for([
    {
      rule: "are absent without a FIFO destination",
      network: createNetwork({ queues: ["orders"], topics: ["prices"] }),
      has: [],
    },
    {
      rule: "include ingress, dead-letter and link queues if a link permits a FIFO queue",
      network: createNetwork({ queues: ["orders.fifo"] }),
      has: [inbound, "q-orders.fifo", deadLetters, ingress, undelivered],
    },
    {
      rule: "omit the destination if only the peer declares it",
      network: createNetwork({}, { queues: ["orders.fifo"] }),
      has: [inbound, deadLetters, ingress, undelivered],
    },
    {
      rule: "include a feed if a link permits a local FIFO topic",
      network: createNetwork({ topics: ["prices.fifo"] }),
      has: [inbound, deadLetters, "sys-feed-prices.fifo", feed, ingress, undelivered],
    },
    {
      rule: "omit the feed if only the peer declares the topic",
      network: createNetwork({}, { topics: ["prices.fifo"] }),
      has: [inbound, deadLetters, ingress, undelivered],
    },
    {
      rule: "omit link queues if no link permits the destination",
      network: createNetwork(
        { topics: ["prices.fifo"] },
        {},
        { excludedDestinations: ["topic://prices.>"] },
      ),
      has: [deadLetters, ingress],
    },
  ])("$rule", ({ network, has }) => {
    expect(listFifoNames(resolveTemplate(buildTestStack(network, "us")))).toEqual(has);
  });

  test("cover destinations declared in CDK code, and the deployment includes them", () => {
    const stack = buildTestStack(createNetwork({ queues: ["orders.fifo"] }), "us");
    stack.topic("prices.fifo");
    stack.queue("more.fifo");
    const broker = resolveTemplate(stack);
    expect(listFifoNames(broker)).toEqual([
      inbound,
      "q-more.fifo",
      "q-orders.fifo",
      deadLetters,
      "sys-feed-prices.fifo",
      feed,
      ingress,
      undelivered,
    ]);
    const [last] = broker.ofType("Custom::SpanMQBroker");
    const own = getBrokerAddresses(
      "net",
      { id: stack.broker, region: "us-east-1", account: usAccount } as never,
      sha256,
    );
    const counted = Object.values(listStackQueues(JSON.parse(last?.properties.slice), own)).flat();
    expect([...counted, own.controlQueue].toSorted()).toEqual(
      listQueues(broker)
        .map(({ QueueName }) => QueueName)
        .toSorted(),
    );
    expect(last?.dependsOn).toEqual(
      expect.arrayContaining(broker.ofType("AWS::SQS::Queue").map(({ logicalId }) => logicalId)),
    );
  });

  test("leave the broker's other resources unchanged", () => {
    const plain = createNetwork({ queues: ["orders"] }, { queues: ["orders"] });
    const fifoNetwork = createNetwork(
      { queues: ["orders", "orders.fifo"] },
      { queues: ["orders"] },
    );
    const [before, after] = [plain, fifoNetwork].map((network) =>
      resolveTemplate(buildTestStack(network, "us")),
    );
    const kinds = [
      "AWS::SQS::Queue",
      "AWS::SQS::QueuePolicy",
      "AWS::Lambda::EventSourceMapping",
      "AWS::SNS::Topic",
      "AWS::DynamoDB::Table",
    ];
    for (const resource of kinds.flatMap((kind) => before?.ofType(kind) ?? []))
      expect(after?.resources).toContainEqual(resource);
  });
});

describe("a FIFO queue", () => {
  const fifo = both.flatMap(listQueues).filter(({ QueueName }) => isFifoName(QueueName));

  test("deduplicates per message group, by id and not by content", () => {
    expect(fifo).toHaveLength(2 * 5 + 2);
    for (const properties of fifo) {
      expect(properties).toMatchObject({
        FifoQueue: true,
        DeduplicationScope: "messageGroup",
        FifoThroughputLimit: "perMessageGroupId",
        MessageRetentionPeriod: 14 * 86_400,
        SqsManagedSseEnabled: true,
      });
      expect(properties.ContentBasedDeduplication).toBeUndefined();
    }
  });

  test("invokes dispatch with batches of ten, no batching window and partial failures", () => {
    const sources = both
      .flatMap((stack) => stack.ofType("AWS::Lambda::EventSourceMapping"))
      .filter(({ properties }) => isFifoName(properties.EventSourceArn));
    expect(sources).toHaveLength(2 + 2 + 2);
    for (const { properties } of sources) {
      expect(properties).toMatchObject({
        BatchSize: 10,
        FunctionResponseTypes: ["ReportBatchItemFailures"],
      });
      expect(properties.MaximumBatchingWindowInSeconds).toBeUndefined();
      expect(properties.FunctionName).toMatch(/-dispatch$/);
    }
  });

  test.for([
    { rule: "six times a short timeout", timeoutSeconds: 10, seconds: 60 },
    {
      rule: "at most four minutes, within the deduplication interval",
      timeoutSeconds: 60,
      seconds: 240,
    },
  ])("that dispatch consumes has a visibility timeout of $rule", ({ timeoutSeconds, seconds }) => {
    const broker = resolveTemplate(buildTestStack(fifoNetwork, "us", { timeoutSeconds }));
    for (const name of ["sys-ingress.fifo", "sys-feed.fifo", "in-eu-us_-eu.fifo"])
      expect(
        broker.named("AWS::SQS::Queue", "QueueName", `spanmq-net-us-${name}`).properties
          .VisibilityTimeout,
        name,
      ).toBe(seconds);
  });

  test.for([0, 1 + maxHandlerTimeoutMs / 1_000, 300, 1.5])(
    "rejects a function timeout of %d s",
    (timeoutSeconds) => {
      const message = `broker us: timeoutSeconds ${timeoutSeconds} must be whole seconds from 1 to 60`;
      expect(() => buildTestStack(fifoNetwork, "us", { timeoutSeconds })).toThrow(message);
    },
  );

  test("redrives to a FIFO queue after 1,000 receives only if dispatch consumes it", () => {
    for (const { QueueName, RedrivePolicy } of fifo) {
      const isEventSource = /-(sys-ingress|sys-feed.*|in-.+)\.fifo$/.test(QueueName);
      expect(RedrivePolicy?.maxReceiveCount, QueueName).toBe(isEventSource ? 1000 : undefined);
      if (isEventSource)
        expect(RedrivePolicy.deadLetterTargetArn).toMatch(/-sys-dead-letters\.fifo$/);
    }
  });

  test("reserves space for the SpanMQ header", () => {
    expect(
      us.named("AWS::SQS::Queue", "QueueName", "spanmq-net-us-sys-ingress.fifo").properties
        .MaximumMessageSize,
    ).toBe(1_048_576 - 8192);
  });
});

test("a FIFO topic has per-group throughput and deduplicates by id", () => {
  const { properties } = us.named("AWS::SNS::Topic", "TopicName", "spanmq-net-us-t-prices.fifo");
  expect(properties).toMatchObject({
    FifoTopic: true,
    FifoThroughputScope: "MessageGroup",
    MaximumMessageSize: 262_144 - 8192,
  });
  expect(properties.ContentBasedDeduplication).toBeUndefined();
});

function sqs(name: string) {
  return `arn:aws:sqs:us-east-1:${usAccount}:spanmq-net-us-${name}`;
}

function peerSqs(name: string) {
  return `arn:aws:sqs:eu-west-1:${euAccount}:spanmq-net-eu-${name}`;
}

describe("role permissions on FIFO queues", () => {
  const may = (name: string, action: string, resource: string): boolean => {
    const caller = { role: `arn:aws:iam::${usAccount}:role/${name}` };
    return (
      evaluateRequest(
        { caller, action, resource, owner: usAccount },
        us.identityPolicy(name),
        [],
      ) === "allowed"
    );
  };

  test.for([
    {
      rule: "dispatch receives from the ingress queue",
      role: "dispatch",
      action: "sqs:ReceiveMessage",
      resource: sqs("sys-ingress.fifo"),
      may: true,
    },
    {
      rule: "dispatch receives from the feed queue",
      role: "dispatch",
      action: "sqs:DeleteMessage",
      resource: sqs("sys-feed.fifo"),
      may: true,
    },
    {
      rule: "dispatch releases messages of the inbound queue",
      role: "dispatch",
      action: "sqs:ChangeMessageVisibility",
      resource: sqs("in-eu-us_-eu.fifo"),
      may: true,
    },
    {
      rule: "dispatch sends to the peer's inbound queue",
      role: "dispatch",
      action: "sqs:SendMessage",
      resource: peerSqs("in-us-us_-eu.fifo"),
      may: true,
    },
    {
      rule: "dispatch sends to the undelivered queue",
      role: "dispatch",
      action: "sqs:SendMessage",
      resource: sqs("sys-undelivered-us_-eu.fifo"),
      may: true,
    },
    {
      rule: "dispatch consumes the undelivered queue",
      role: "dispatch",
      action: "sqs:ReceiveMessage",
      resource: sqs("sys-undelivered-us_-eu.fifo"),
      may: true,
    },
    {
      rule: "dispatch sends to the feed queue",
      role: "dispatch",
      action: "sqs:SendMessage",
      resource: sqs("sys-feed.fifo"),
      may: false,
    },
    {
      rule: "dispatch sends to the FIFO dead-letter queue",
      role: "dispatch",
      action: "sqs:SendMessage",
      resource: sqs("sys-dead-letters.fifo"),
      may: true,
    },
    {
      rule: "control reads the undelivered queue's depth",
      role: "control",
      action: "sqs:GetQueueAttributes",
      resource: sqs("sys-undelivered-us_-eu.fifo"),
      may: true,
    },
    {
      rule: "control probes the FIFO inbound queue",
      role: "control",
      action: "sqs:SendMessage",
      resource: peerSqs("in-us-us_-eu.fifo"),
      may: false,
    },
    {
      rule: "control probes the standard inbound queue",
      role: "control",
      action: "sqs:SendMessage",
      resource: peerSqs("in-us-us_-eu"),
      may: true,
    },
    {
      rule: "deployment reads queue depths",
      role: "deployment",
      action: "sqs:GetQueueAttributes",
      resource: sqs("sys-ingress.fifo"),
      may: true,
    },
  ])("$rule: $may", ({ role, action, resource, may: expected }) => {
    expect(may(`spanmq-net-us-${role}`, action, resource)).toBe(expected);
  });
});

describe("resource policies of FIFO queues", () => {
  const everything: readonly Statement[] = [{ Effect: "Allow", Action: "*", Resource: "*" }];
  const role = (account: string, name: string): Caller => ({
    role: `arn:aws:iam::${account}:role/${name}`,
  });
  const sns = { service: "sns.amazonaws.com" };
  const ownTopic = `arn:aws:sns:us-east-1:${usAccount}:spanmq-net-us-t-prices.fifo`;
  const peerTopic = `arn:aws:sns:eu-west-1:${euAccount}:spanmq-net-eu-t-prices.fifo`;

  test.for<{ rule: string; caller: Caller; to: string; topic?: string; verdict: string }>([
    {
      rule: "local topics may send to the feed queue",
      caller: sns,
      topic: ownTopic,
      to: "sys-feed.fifo",
      verdict: "allowed",
    },
    {
      rule: "a peer's topics may not send to the feed queue",
      caller: sns,
      topic: peerTopic,
      to: "sys-feed.fifo",
      verdict: "denied",
    },
    {
      rule: "a producer in the same account may not send to the feed queue",
      caller: role(usAccount, "shop"),
      to: "sys-feed.fifo",
      verdict: "denied",
    },
    {
      rule: "local topics may send to the dead-letter queue",
      caller: sns,
      topic: ownTopic,
      to: "sys-dead-letters.fifo",
      verdict: "allowed",
    },
    {
      rule: "a producer may send to the ingress queue",
      caller: role(usAccount, "shop"),
      to: "sys-ingress.fifo",
      verdict: "allowed",
    },
    {
      rule: "the peer's dispatch function may send to the inbound queue",
      caller: role(euAccount, "spanmq-net-eu-dispatch"),
      to: "in-eu-us_-eu.fifo",
      verdict: "allowed",
    },
    {
      rule: "topics may not send to the inbound queue",
      caller: sns,
      topic: peerTopic,
      to: "in-eu-us_-eu.fifo",
      verdict: "denied",
    },
    {
      rule: "an administrator may not send to the inbound queue",
      caller: role(usAccount, "admin"),
      to: "in-eu-us_-eu.fifo",
      verdict: "denied",
    },
    {
      rule: "topics may not send to the undelivered queue",
      caller: sns,
      topic: ownTopic,
      to: "sys-undelivered-us_-eu.fifo",
      verdict: "not allowed",
    },
  ])("$rule", ({ caller, topic, to, verdict }) => {
    const context: Record<string, string> = topic === undefined ? {} : { "aws:SourceArn": topic };
    const request = {
      caller,
      action: "sqs:SendMessage",
      resource: sqs(to),
      owner: usAccount,
      context,
    };
    expect(evaluateRequest(request, everything, us.resourcePolicy(sqs(to)))).toBe(verdict);
  });
});

describe("in CDK code", () => {
  const aFunction = (stack: Stack) =>
    new LambdaFunction(stack, "Fn", {
      functionName: "shop",
      runtime: Runtime.NODEJS_26_X,
      handler: "index.handler",
      code: Code.fromInline("exports.handler = async () => {}"),
      timeout: Duration.seconds(10),
    });
  const synthesiseWith = (wire: (us: BrokerStack, shop: LambdaFunction) => void) => {
    const stack = buildTestStack(createNetwork({}), "us");
    const shop = new Stack(stack.node.root as never, "Shop", {
      env: { region: "us-east-1", account: usAccount },
    });
    wire(stack, aFunction(shop));
    return { broker: resolveTemplate(stack), shop: resolveTemplate(shop) };
  };

  test.for([
    { countsFailures: true, target: "sys-dead-letters.fifo", maxReceiveCount: 1000 },
    { countsFailures: false, target: "sys-exhausted-q-orders.fifo", maxReceiveCount: 6 },
  ])(
    "addConsumer redrives to $target after $maxReceiveCount receives",
    ({ countsFailures, target, maxReceiveCount }) => {
      const { broker, shop } = synthesiseWith((stack, fn) =>
        stack.queue("orders.fifo").addConsumer(fn, { countsFailures }),
      );
      expect(shop.ofType("AWS::Lambda::EventSourceMapping")[0]?.properties).toMatchObject({
        EventSourceArn: sqs("q-orders.fifo"),
        BatchSize: 1,
      });
      expect(
        broker.named("AWS::SQS::Queue", "QueueName", "spanmq-net-us-q-orders.fifo").properties,
      ).toMatchObject({
        VisibilityTimeout: 60,
        RedrivePolicy: { deadLetterTargetArn: sqs(target), maxReceiveCount },
      });
    },
  );

  test("grantSend covers the FIFO ingress queue but not the standard one", () => {
    const { shop } = synthesiseWith((stack, fn) => stack.queue("orders.fifo").grantSend(fn));
    const [role] = shop.ofType("AWS::IAM::Role");
    const caller = { role: `arn:aws:iam::${usAccount}:role/${role?.logicalId}` };
    const may = (name: string) =>
      evaluateRequest(
        { caller, action: "sqs:SendMessage", resource: sqs(name), owner: usAccount },
        shop.identityPolicy(role?.logicalId ?? ""),
        [],
      );
    expect(["sys-ingress.fifo", "q-orders.fifo", "sys-ingress"].map(may)).toEqual([
      "allowed",
      "allowed",
      "not allowed",
    ]);
  });

  test("addConsumer rejects a FIFO topic and explains the alternative", () => {
    expect(() => synthesiseWith((stack, fn) => stack.topic("prices.fifo").addConsumer(fn))).toThrow(
      /topic prices\.fifo is FIFO, and SNS cannot deliver .* to a function: declare a queue/,
    );
  });

  test.for([
    { rule: "rejects FIFO to standard", name: "orders.fifo", deadLetterProps: {}, fails: true },
    {
      rule: "rejects standard to FIFO",
      name: "orders",
      deadLetterProps: { fifo: true },
      fails: true,
    },
    {
      rule: "accepts FIFO to FIFO",
      name: "orders.fifo",
      deadLetterProps: { fifo: true },
      fails: false,
    },
  ])("deadLetterQueue $rule", ({ name, deadLetterProps, fails }) => {
    const wire = () =>
      synthesiseWith((stack) =>
        stack.queue(name, {
          deadLetterQueue: {
            queue: new Queue(stack, "Letters", deadLetterProps),
            maxReceiveCount: 3,
          },
        }),
      );
    if (fails)
      expect(wire).toThrow(`queue ${name}: a queue and its deadLetterQueue must both be FIFO`);
    else expect(wire).not.toThrow();
  });
});

test("a network without FIFO destinations has no FIFO resources", () => {
  for (const broker of ["us", "eu"])
    expect(JSON.stringify(getSharedTemplate(broker).resources)).not.toMatch(/fifo/i);
});
