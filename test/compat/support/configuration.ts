import type { Network, NetworkInput } from "../../../infra/index.ts";
import { importFrom } from "./checkout.ts";

const replay = {
  replayWhenNoConsumers: true,
  replayDelay: 5,
  selectorAware: true,
  rateLimit: 6,
  rateDuration: 7_000,
};
const deadLettering = { processExpired: false, processNonPersistent: true, expiration: 8 };

/** ActiveMQ's connector keys that are accepted with a warning. */
const ignoredKeys = {
  uri: "static:(tcp://example.invalid:61616)",
  userName: "user",
  password: "example",
  remoteUserName: "user",
  remotePassword: "example",
  clientIdToken: "_",
  useBrokerNamesAsIdSeed: true,
  dispatchAsync: true,
  alwaysSyncSend: true,
  useCompression: true,
  advisoryPrefetchSize: 1,
  advisoryAckPercentage: 75,
  gcDestinationViews: true,
  gcSweepTime: 1,
  checkDuplicateMessagesOnDuplex: true,
};

/** Sets every key of 0.1 and causes each of its warnings. */
const everyKey: NetworkInput = {
  $schema: "network.schema.json",
  network: "keys",
  brokers: {
    us: {
      region: "us-east-1",
      account: "111111111111",
      queues: ["orders.fifo", { name: "old", removed: true }],
      topics: [
        { name: "prices", producers: "spanmq" },
        { name: "news", producers: "any" },
      ],
      consumers: [
        { destination: "queue://old", count: 2, priority: 3, selector: "a = 1" },
        { destination: "topic://prices", clientID: "app", subscriptionName: "all" },
      ],
      advisorySupport: false,
      autoCreateDestinations: ["queue://auto.>"],
      subscriptionGrace: 1,
      peerLease: 200,
      removalPolicy: "destroy",
      networkConnectors: [
        {
          ...ignoredKeys,
          name: "every-key",
          to: "eu",
          messageTTL: 2,
          consumerTTL: 3,
          conduitSubscriptions: false,
          conduitNetworkQueueSubscriptions: true,
          conduitSelectors: "ignore",
          decreaseNetworkConsumerPriority: true,
          consumerPriorityBase: -7,
          suppressDuplicateQueueSubscriptions: true,
          suppressDuplicateTopicSubscriptions: false,
          prefetchSize: 4,
          dynamicallyIncludedDestinations: ["topic://prices?forceDurable=true"],
          staticallyIncludedDestinations: ["queue://static.>"],
          excludedDestinations: ["queue://local.>"],
          dynamicOnly: true,
          syncDurableSubs: true,
          destinationFilter: "unmatched",
          autoStart: false,
        },
        {
          name: "leaving",
          to: "eu",
          staticBridge: true,
          staticallyIncludedDestinations: ["a"],
          removed: true,
        },
        { name: "ring", to: "eu", duplex: true, networkTTL: -1, conduitSelectors: "union" },
      ],
      destinationPolicies: [
        {
          ...replay,
          destination: "queue://a",
          enableAudit: false,
          useConsumerPriority: false,
          strictOrderDispatch: true,
          expireMessagesPeriod: 9,
          deadLetterStrategy: { discarding: {} },
        },
        {
          destination: "queue://b",
          conditionalNetworkBridgeFilterFactory: replay,
          deadLetterStrategy: {
            sharedDeadLetterStrategy: { ...deadLettering, deadLetterQueue: "dead" },
          },
        },
        {
          destination: "topic://c",
          deadLetterStrategy: {
            individualDeadLetterStrategy: {
              ...deadLettering,
              queuePrefix: "q.",
              queueSuffix: ".q",
              topicPrefix: "t.",
              topicSuffix: ".t",
              useQueueForQueueMessages: false,
              useQueueForTopicMessages: false,
              destinationPerDurableSubscriber: true,
            },
          },
        },
      ],
    },
    eu: {
      region: "eu-west-1",
      account: "111111111111",
      queues: ["orders.fifo"],
      removalPolicy: "retain",
      networkConnectors: [{ to: "ap", networkTTL: -1 }],
    },
    ap: {
      region: "ap-south-1",
      account: "111111111111",
      queues: ["orders.fifo"],
      networkConnectors: [{ to: "us", networkTTL: -1 }],
    },
    sa: { region: "sa-east-1", account: "111111111111", queues: ["orders.fifo"] },
  },
  links: ["ap <-> sa", "eu -> sa"],
  jmsBridges: [
    {
      name: "out",
      source: { broker: "us", destination: "topic://news" },
      target: { broker: "sa", destination: "topic://news" },
      qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
      clientID: "bridge",
      subscriptionName: "news",
      maxBatchSize: 20,
      maxBatchTime: 1_500,
      failureRetryInterval: 2_000,
      maxRetries: -1,
      addMessageIDInHeader: true,
    },
    {
      name: "back",
      source: { broker: "sa", destination: "topic://news" },
      target: { broker: "us", destination: "topic://news" },
      qualityOfServiceMode: "DUPLICATES_OK",
    },
    {
      name: "in",
      source: { arn: "arn:aws:sqs:us-east-1:111111111111:external" },
      target: { broker: "us", destination: "queue://old" },
      qualityOfServiceMode: "AT_MOST_ONCE",
    },
  ],
};

export async function readEveryKey(checkout: string, input = everyKey): Promise<Network> {
  const { defineNetwork, readNetwork } = await importFrom(checkout, "infra/index.ts");
  return readNetwork(defineNetwork(input));
}
