import type { ReleasedInput } from "../released-input.ts";

const account = "111111111111";

/** A network with the keys that 0.6 added. Broker `eu` overrides the edition's defaults. */
export const keysSince06: ReleasedInput = {
  network: "sixth",
  edition: 2026,
  defaults: {
    queues: ["clicks", "jobs", "transcode"],
    topics: ["news"],
    policy: { direct: "auto" },
    destinationPolicies: [{ destination: "queue://jobs", direct: "auto" }],
  },
  brokers: {
    us: {
      region: "us-east-1",
      account,
      largeMessages: true,
      deployment: { alarmTopic: `arn:aws:sns:us-east-1:${account}:alarms` },
      queues: [{ name: "uploads", entry: true, entrySources: ["arn:aws:s3:::uploads"] }],
      consumers: [{ destination: "queue://transcode", worker: true }],
    },
    eu: {
      region: "eu-west-1",
      account,
      largeMessages: true,
      deployment: {
        alarmOnErrors: false,
        fairTopics: false,
        restrictBodyWrites: false,
        restrictEntryBuckets: false,
      },
    },
  },
  links: ["us <-> eu"],
};
