import { describe, expect, test } from "vitest";
import { getBrokerConfig } from "../../../core/config/network.ts";
import { brokerId } from "../../../core/ids.ts";
import { aNetwork, listFaults, parseValidNetwork } from "./parse.ts";

const topic = { broker: "us", destination: "topic://prices" };
const arn = "arn:aws:sqs:us-east-1:123456789012:legacy";

/** Builds a network with one bridge, by default from a queue on `us` to a queue on `eu`. */
function aBridgedNetwork(bridge: object = {}, us: object = {}) {
  return aNetwork(us, {
    jmsBridges: [
      {
        name: "audit",
        source: { broker: "us", destination: "orders" },
        target: { broker: "eu", destination: "audit" },
        qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
        ...bridge,
      },
    ],
  });
}

function parseBridge(bridge: object = {}) {
  return parseValidNetwork(aBridgedNetwork(bridge)).jmsBridges[0];
}

describe("a JMS bridge", () => {
  test("has WildFly's defaults", () => {
    expect(parseBridge()).toEqual({
      name: "audit",
      owner: "us",
      source: { broker: "us", destination: { kind: "queue", name: "orders" } },
      target: { broker: "eu", destination: { kind: "queue", name: "audit" } },
      qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
      maxBatchSize: 1,
      batchWindow: 0,
      failureRetryInterval: 5_000,
      addMessageIDInHeader: false,
      subscription: "bridge.audit",
    });
  });

  test("declares both endpoints and a consumer of its source", () => {
    const network = parseValidNetwork(aBridgedNetwork({ source: topic }));
    const [us, eu] = ["us", "eu"].map((id) => getBrokerConfig(network, brokerId(id)));
    expect([us?.topics, us?.consumers, eu?.queues, eu?.consumers]).toEqual([
      ["prices"],
      [
        {
          destination: "topic://prices",
          count: 1,
          priority: 0,
          durable: { clientID: "bridge", subscriptionName: "bridge.audit" },
        },
      ],
      ["audit"],
      [],
    ]);
  });

  test("is deployed only to its source and target brokers", () => {
    const network = parseValidNetwork(aBridgedNetwork());
    expect(
      ["us", "eu", "ap"].map((id) => getBrokerConfig(network, brokerId(id)).jmsBridges?.length),
    ).toEqual([1, 1, 0]);
  });

  test("runs at the broker in the region of its source's ARN", () => {
    expect(parseBridge({ source: { arn } })).toMatchObject({ owner: "us", source: { arn } });
  });

  test("names its subscription after clientID and subscriptionName", () => {
    const named = { source: topic, clientID: "bridge-1", subscriptionName: "audit" };
    expect(parseBridge(named)?.subscription).toBe("bridge-1.audit");
  });
});

describe("J16 maxBatchTime -1 waits for a full batch as long as Lambda does", () => {
  test.for([
    { rule: "a batch of one does not wait", maxBatchSize: 1, maxBatchTime: -1, seconds: 0 },
    {
      rule: "a larger batch waits at most 300 seconds",
      maxBatchSize: 500,
      maxBatchTime: -1,
      seconds: 300,
    },
    {
      rule: "an explicit time is rounded up to seconds",
      maxBatchSize: 500,
      maxBatchTime: 1_200,
      seconds: 2,
    },
    {
      rule: "a batch of one ignores maxBatchTime",
      maxBatchSize: 1,
      maxBatchTime: 1_200,
      seconds: 0,
    },
  ])("$rule", ({ maxBatchSize, maxBatchTime, seconds }) => {
    expect(parseBridge({ maxBatchSize, maxBatchTime })?.batchWindow).toBe(seconds);
  });
});

const bridgePath = "jmsBridges.0";
describe("reports each bridge error in one line", () => {
  test.for([
    {
      rule: "a missing quality of service",
      bridge: { qualityOfServiceMode: undefined },
      error: `\`${bridgePath}.qualityOfServiceMode\`: is missing; it must be one of AT_MOST_ONCE, DUPLICATES_OK, ONCE_AND_ONLY_ONCE`,
    },
    {
      rule: "a misspelt key",
      bridge: { maxBatchsize: 10 },
      error: `\`${bridgePath}.maxBatchsize\` (10): no such key; did you mean \`maxBatchSize\`?`,
    },
    {
      rule: "an ActiveMQ connection setting",
      bridge: { failoverTimeout: 1 },
      error: `\`${bridgePath}.failoverTimeout\` (1): this ActiveMQ setting does not apply on AWS; remove it`,
    },
    {
      rule: "a user name on an endpoint",
      bridge: { target: { arn, user: "u" } },
      error: `\`${bridgePath}.target.user\` ("u"): this ActiveMQ setting does not apply on AWS; remove it`,
    },
    {
      rule: "a batch time of 0",
      bridge: { maxBatchTime: 0 },
      error: `\`${bridgePath}.maxBatchTime\` (0): must be -1, or milliseconds from 1 to 300000`,
    },
    {
      rule: "an endpoint with both a broker and an ARN",
      bridge: { target: { broker: "eu", arn } },
      error: `\`${bridgePath}.target\` (an object): must be { broker, destination }, { arn } or { amqp }, not { broker, arn }`,
    },
    {
      rule: "an endpoint without a destination",
      bridge: { target: { broker: "eu" } },
      error: `\`${bridgePath}.target\` (an object): must be { broker, destination }, { arn } or { amqp }, not { broker }`,
    },
    {
      rule: "an unknown broker",
      bridge: { target: { broker: "eo", destination: "q" } },
      error: `\`${bridgePath}.target.broker\` ("eo"): there is no broker "eo"; did you mean \`eu\`?`,
    },
    {
      rule: "a pattern as an endpoint",
      bridge: { source: { broker: "us", destination: "orders.>" } },
      error: `\`${bridgePath}.source.destination\` ("orders.>"): must be one destination: wildcards work only in filters, consume() and subscribe()`,
    },
    {
      rule: "a malformed ARN",
      bridge: { target: { arn: "arn:aws:sqs:us-east-1:12345:legacy" } },
      error: `\`${bridgePath}.target.arn\` ("arn:aws:sqs:us-east-1:12345:legacy"): must be the ARN of an SQS queue or an SNS topic, such as arn:aws:sqs:eu-west-1:123456789012:orders`,
    },
    {
      rule: "a source in a region without a broker",
      bridge: { source: { arn: arn.replace("us-east-1", "sa-east-1") } },
      error: `\`${bridgePath}.source.arn\` ("${arn.replace("us-east-1", "sa-east-1")}"): must be in a region that has a broker to run the bridge; for other regions, use the JmsBridge construct`,
    },
    {
      rule: "a target that equals the source",
      bridge: { target: { broker: "us", destination: "queue://orders" } },
      error: `\`${bridgePath}.target\` (an object): must differ from the source, or messages would loop forever`,
    },
    {
      rule: "a subscription name without a client id",
      bridge: { source: topic, subscriptionName: "s" },
      error: `\`${bridgePath}.subscriptionName\` ("s"): needs \`clientID\` as well: together they name a durable subscription`,
    },
    {
      rule: "a client id without a subscription name",
      bridge: { source: topic, clientID: "c" },
      error: `\`${bridgePath}.clientID\` ("c"): needs \`subscriptionName\` as well: together they name a durable subscription`,
    },
    {
      rule: "a clientID when the source is a queue",
      bridge: { clientID: "c" },
      error: `\`${bridgePath}.clientID\` ("c"): applies only when the source is a broker's topic; remove it`,
    },
  ])("$rule", ({ bridge, error }) => {
    expect(listFaults(aBridgedNetwork(bridge))).toEqual([error]);
  });

  test("a durable subscription when the source is a queue", () => {
    expect(listFaults(aBridgedNetwork({ subscriptionName: "s", clientID: "c" }))).toEqual([
      `\`${bridgePath}.subscriptionName\` ("s"): applies only when the source is a broker's topic; remove it`,
      `\`${bridgePath}.clientID\` ("c"): applies only when the source is a broker's topic; remove it`,
    ]);
  });

  test("two bridges with the same name", () => {
    const { jmsBridges, ...network } = aBridgedNetwork() as { jmsBridges?: readonly object[] };
    expect(
      listFaults({ ...network, jmsBridges: [...(jmsBridges ?? []), ...(jmsBridges ?? [])] }),
    ).toEqual([
      '`jmsBridges.1.name` ("audit"): is the name of `jmsBridges.0` too (case is ignored); rename one',
    ]);
  });

  test("two bridge names that differ only in case", () => {
    const { jmsBridges = [], ...network } = aBridgedNetwork() as { jmsBridges?: readonly object[] };
    expect(
      listFaults({ ...network, jmsBridges: [...jmsBridges, { ...jmsBridges[0], name: "Audit" }] }),
    ).toEqual([
      '`jmsBridges.1.name` ("Audit"): is the name of `jmsBridges.0` too (case is ignored); rename one',
    ]);
  });

  test("a name too long for an IAM role", () => {
    const { brokers, jmsBridges } = aBridgedNetwork({ name: "b".repeat(40) }) as {
      brokers: object;
      jmsBridges?: readonly object[];
    };
    expect(listFaults({ network: "n".repeat(30), brokers, jmsBridges })).toEqual([
      `\`${bridgePath}.name\` ("${"b".repeat(40)}"): must have at most 16 characters, to fit in an IAM role name with the network and broker names`,
    ]);
  });
});

describe("the options of a JMS bridge", () => {
  const roleArn = "arn:aws:iam::123456789012:role/writer";
  const withSelector = { source: { arn }, selector: "a = 1" };

  test.for<[object, RegExp]>([
    [{ selector: "a =" }, /selector.*at column/],
    [withSelector, /selector.*needs `unmatched`/],
    [{ ...withSelector, unmatched: "keep" }, /unmatched.*"dead-letter", "discard" or/],
    [{ ...withSelector, unmatched: { arn: "rest" } }, /unmatched.*SQS queue/],
    [{ ...withSelector, unmatched: { arn } }, /unmatched.*loop forever/],
    [{ selector: "a = 1", unmatched: "discard" }, /unmatched.*plain SQS queue/],
    [{ durable: false }, /durable.*topic source/],
    [{ maxRetries: -2 }, /maxRetries.*-1 for no limit/],
    [{ maxRetries: 1, failureRetryInterval: -1 }, /maxRetries.*other than -1/],
    [{ source: { arn, externalId: "shop" } }, /source.externalId.*needs `roleArn`/],
    [
      { source: { arn: arn.replace("sqs", "sns"), roleArn }, durable: false },
      /durable.*with a role/,
    ],
    [{ source: { arn }, pollSeconds: 10 }, /pollSeconds.*with a role/],
    [{ target: { ...topic, roleArn } }, /target.roleArn.*only with `arn`/],
    [{ target: { arn, externalId: "shop" } }, /externalId.*needs `roleArn`/],
    [{ target: { arn, encryptionKey: "alias/shop" } }, /encryptionKey.*ARN of a KMS key/],
    [{ paused: true }, /spanmq bridge pause/],
  ])("rejects %j", ([bridge, error]) => {
    expect(listFaults(aBridgedNetwork(bridge))).toEqual([expect.stringMatching(error)]);
  });

  test("J13 accepts an empty selector, explicit defaults and an interval of -1", () => {
    const defaults = { selector: "", maxRetries: -1, durable: true, removed: false };
    expect(parseBridge(defaults)).toStrictEqual(parseBridge());
    expect(parseBridge({ failureRetryInterval: -1 })?.maxRetries).toBe(0);
  });

  test("a removed bridge keeps its source but declares no consumer of it", () => {
    const config = getBrokerConfig(
      parseValidNetwork(aBridgedNetwork({ removed: true })),
      brokerId("us"),
    );
    expect(config).toMatchObject({ queues: ["orders"], consumers: [] });
  });
});
