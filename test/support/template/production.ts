import type { NetworkInput } from "../../../core/config/define-network.ts";
import { euAccount, usAccount } from "./networks.ts";

export const usKey = `arn:aws:kms:us-east-1:${usAccount}:key/11111111-1111-1111-1111-111111111111`;
export const euKey = `arn:aws:kms:eu-west-1:${euAccount}:key/22222222-2222-2222-2222-222222222222`;

/** Two accounts with every deployment setting, FIFO, adopted destinations, a standby and a bridge. */
export const production: NetworkInput = {
  network: "shop",
  bestEffortFifoQueues: ["orders.fifo"],
  deployment: {
    permissionsBoundary: "boundary",
    tags: { team: "orders" },
    logLevel: "warn",
    systemLogLevel: "warn",
    batchWindowSeconds: 2,
    logRetentionDays: 90,
    memorySize: 1024,
    maxConcurrency: 4,
    alarmTopic: "on-call",
    dashboard: true,
  },
  brokers: {
    us: {
      region: "us-east-1",
      account: usAccount,
      deployment: {
        encryptionKey: usKey,
        operatorsRoleArn: `arn:aws:iam::${usAccount}:role/team/operators`,
        readOnlyRoleArn: `arn:aws:iam::${usAccount}:role/viewers`,
      },
      queues: ["orders", "orders.fifo", "late"],
      topics: ["prices", "prices.fifo", "late"],
      consumers: [{ destination: "topic://prices", clientID: "a", subscriptionName: "b" }],
      destinationPolicies: [
        { destination: "topic://prices", redeliveryPolicy: { maximumRedeliveries: 3 } },
        { destination: "queue://payments", standby: { broker: "eu", mode: "sync" } },
      ],
      adoptedDestinations: ["queue://late", "topic://late"],
    },
    eu: { region: "eu-west-1", account: euAccount, deployment: { encryptionKey: euKey } },
  },
  links: ["us <-> eu"],
  jmsBridges: [
    {
      name: "archive",
      source: { broker: "us", destination: "topic://prices" },
      target: { broker: "eu", destination: "queue://archive" },
      qualityOfServiceMode: "DUPLICATES_OK",
    },
  ],
};
