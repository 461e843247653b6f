import type { ReleasedInput } from "../released-input.ts";

const account = "111111111111";

/** A network with the keys that 0.5 added. */
export const keysSince05: ReleasedInput = {
  network: "fifth",
  deployment: { stableMessageIds: true },
  requireFifoHomes: true,
  bestEffortFifoQueues: ["logs.>"],
  defaults: {
    queues: ["jobs", "orders.fifo", "logs.app.fifo"],
    destinationPolicies: [{ destination: "queue://orders.fifo", home: "us" }],
  },
  brokers: {
    us: {
      region: "us-east-1",
      account,
      queues: [
        { name: "uploads", entry: true, entrySources: ["arn:aws:s3:::uploads", "210987654321"] },
      ],
      topics: [{ name: "signups", entry: true }],
      consumers: [{ destination: "topic://signups", clientID: "app", subscriptionName: "mail" }],
    },
    eu: { region: "eu-west-1", account, deployment: { stableMessageIds: false } },
  },
  links: ["us <-> eu"],
};
