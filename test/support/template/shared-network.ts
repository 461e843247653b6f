import type { NetworkInput } from "../../../core/config/define-network.ts";
import type { Statement } from "../../../local/iam/policy.ts";
import { euAccount, usAccount } from "./networks.ts";
import { euKey, usKey } from "./production.ts";

export const standbyKey = euKey;
export const legacyKey = usKey.replaceAll("1111-", "3333-");

const redeliveryPolicy = { maximumRedeliveries: 5 };

/** A network with everything that a grant must follow: keys, buckets, a standby, existing queues. */
export const shared: NetworkInput = {
  network: "shop",
  bestEffortFifoQueues: ["jobs.fifo"],
  brokers: {
    us: {
      region: "us-east-1",
      account: usAccount,
      largeMessages: true,
      deployment: { encryptionKey: usKey },
      queues: [
        "orders.new",
        "jobs.fifo",
        {
          name: "legacy",
          arn: `arn:aws:sqs:us-east-1:${usAccount}:legacy`,
          encryptionKey: legacyKey,
        },
      ],
      topics: ["prices", "alerts"],
      consumers: [
        { destination: "queue://orders.new" },
        { destination: "topic://prices", function: "topicConsumer" },
        {
          destination: "topic://prices",
          clientID: "audit",
          subscriptionName: "prices",
        },
      ],
      destinationPolicies: [
        {
          destination: "queue://orders.>",
          standby: { broker: "eu", mode: "sync" },
          redeliveryPolicy,
        },
        { destination: "topic://>", redeliveryPolicy },
      ],
    },
    eu: {
      region: "eu-west-1",
      account: euAccount,
      largeMessages: true,
      deployment: { encryptionKey: standbyKey },
    },
  },
  links: ["us <-> eu"],
};

/** Lists what a policy allows, however its statements are grouped. */
export function listAccess(statements: readonly Statement[]): string[] {
  const lines = statements.flatMap(({ Action, Resource, Condition }) =>
    [Action]
      .flat()
      .flatMap((action) =>
        [Resource]
          .flat()
          .map((arn) => `${action} ${arn} ${JSON.stringify(Condition) ?? ""}`.trim()),
      ),
  );
  return [...new Set(lines)].sort();
}
