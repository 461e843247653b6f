import type { ReleasedInput } from "./released-input.ts";

const account = "111111111111";
const key = `arn:aws:kms:us-east-1:${account}:key/11111111-2222-3333-4444-555555555555`;
const role = `arn:aws:iam::${account}:role/example`;
const existingQueue = `arn:aws:sqs:us-east-1:${account}:existing`;
const amqp = {
  url: ["amqps://one.example.invalid", "amqps://two.example.invalid"],
  destination: "queue://orders",
  credentials: { secretId: "broker-login", encryptionKey: key },
  tls: { servername: "example.invalid" },
  maxMessageBytes: 1_000_000,
};
const meshBridges = ["a", "b", "c"].flatMap((from, _index, all) =>
  all
    .filter((to) => to !== from)
    .map((to) => ({
      name: `${from}-to-${to}`,
      source: { broker: "eu", destination: `topic://mesh.${from}` },
      target: { broker: "eu", destination: `topic://mesh.${to}` },
      qualityOfServiceMode: "DUPLICATES_OK" as const,
    })),
);

/** A network with the keys and kinds of resources that 0.2 added. */
export const laterKeys: ReleasedInput = {
  network: "later",
  headerEncoding: "base64",
  deployment: { tags: { team: "orders" }, logLevel: "warn", logRetentionDays: 7 },
  brokers: {
    us: {
      region: "us-east-1",
      account,
      queues: [
        "retried",
        "retried.fifo",
        "adopted",
        "Consumer.billing.VirtualTopic.orders",
        { name: "existing", arn: existingQueue, encryptionKey: key },
      ],
      topics: [
        "VirtualTopic.orders",
        "prices.fifo",
        { name: "existing", arn: `arn:aws:sns:us-east-1:${account}:existing` },
      ],
      adoptedDestinations: ["adopted"],
      consumers: [{ destination: "topic://prices.fifo", clientID: "app", subscriptionName: "all" }],
      networkConnectors: [
        { name: "replies", to: "eu", bridgeTempDestinations: false, useVirtualDestSubs: true },
      ],
      destinationPolicies: [
        { destination: "queue://retried.fifo", redeliveryPolicy: {} },
        {
          destination: "queue://retried",
          visibilityTimeoutSeconds: 45,
          allConsumersExclusiveByDefault: true,
          messageGroups: false,
          redeliveryPolicy: {
            maximumRedeliveries: 3,
            initialRedeliveryDelay: 2_000,
            redeliveryDelay: 3_000,
            useExponentialBackOff: true,
            backOffMultiplier: 2,
            maximumRedeliveryDelay: 60_000,
            useCollisionAvoidance: true,
            collisionAvoidancePercent: 10,
          },
        },
        {
          destination: "queue://temporary.>",
          gcInactiveDestinations: true,
          inactiveTimeoutBeforeGC: 3_600_000,
        },
      ],
      virtualDestinations: [
        {
          compositeQueue: "fan",
          forwardTo: ["queue://retried", { destination: "topic://large", selector: "size > 1" }],
          forwardOnly: false,
          sendWhenNotMatched: true,
        },
        { compositeTopic: "copied", forwardTo: ["queue://copies"] },
        { virtualTopic: "VirtualTopic.>", prefix: "Consumer.*.", selectorAware: true, local: true },
        { mirroredQueue: "watched", prefix: "Mirror.", postfix: ".copy" },
      ],
      useVirtualDestSubs: true,
      useVirtualDestSubsOnCreation: true,
      catchUpRate: 500,
      rebalanceClusterClients: true,
      deployment: {
        encryptionKey: key,
        permissionsBoundary: "boundary",
        operatorsRoleArn: role,
        readOnlyRoleArn: `${role}-reader`,
        operatorQueues: [existingQueue],
        restrictUnsubscribe: true,
        memorySize: 512,
        maxConcurrency: 20,
        alarmTopic: "alarms",
        alarmAfterSeconds: 600,
        dashboard: true,
      },
    },
    eu: {
      region: "eu-west-1",
      account,
      queues: ["retried.fifo"],
      topics: ["prices.fifo"],
      useVirtualTopics: false,
      useMirroredQueues: true,
    },
  },
  links: [{ link: "us <-> eu", name: "main", networkTTL: 2, bridgeTempDestinations: true }],
  jmsBridges: [
    {
      name: "selected",
      source: { broker: "us", destination: "topic://prices.fifo" },
      target: {
        arn: "arn:aws:sqs:eu-west-1:222222222222:partner.fifo",
        roleArn: "arn:aws:iam::222222222222:role/partner",
        externalId: "example",
      },
      qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
      durable: false,
      selector: "size > 1",
      maxRetries: 5,
    },
    {
      name: "plain",
      source: { arn: `arn:aws:sqs:us-east-1:${account}:plain` },
      target: { broker: "us", destination: "queue://imported" },
      qualityOfServiceMode: "DUPLICATES_OK",
      selector: "size > 1",
      unmatched: "discard",
    },
    {
      name: "from-amqp",
      source: { amqp },
      target: { broker: "us", destination: "queue://imported" },
      qualityOfServiceMode: "DUPLICATES_OK",
      pollSeconds: 30,
      vpc: { subnetIds: ["subnet-11111111"], securityGroupIds: ["sg-11111111"] },
    },
    {
      name: "to-amqp",
      source: { broker: "us", destination: "queue://exported" },
      target: { amqp: { ...amqp, destination: "queue://exported" } },
      qualityOfServiceMode: "DUPLICATES_OK",
      removed: true,
    },
    ...meshBridges,
  ],
};
