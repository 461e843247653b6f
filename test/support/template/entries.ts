import type { NetworkInput } from "../../../core/config/define-network.ts";
import { euAccount, usAccount } from "./networks.ts";
import { usKey } from "./production.ts";

const entrySources = [
  euAccount,
  "arn:aws:s3:::partner",
  `arn:aws:events:us-east-1:${usAccount}:rule/signups`,
  `arn:aws:sns:af-south-1:${usAccount}:news-*`,
  `arn:aws:iam::${euAccount}:role/nightly`,
];

/** Standard and FIFO entry queues with each kind of source, with and without a customer's key. */
export const entryNetwork: NetworkInput = {
  network: "events",
  bestEffortFifoQueues: ["jobs.fifo"],
  defaults: {
    queues: [
      { name: "uploads", entry: true },
      { name: "jobs.fifo", entry: true },
    ],
    topics: [{ name: "partner", entry: true, entrySources }],
  },
  brokers: {
    us: { region: "us-east-1", account: usAccount, deployment: { encryptionKey: usKey } },
    eu: { region: "eu-west-1", account: usAccount },
  },
  links: ["us -> eu"],
};
