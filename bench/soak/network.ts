import type { NetworkInput } from "../../core/config/define-network.ts";

/** The first queue has the default redelivery policy. The second has no redelivery limit. */
export const queues = ["queue://limited", "queue://unlimited"] as const;

export const networkName = "soak";
export const regions = { a: "us-east-1", b: "eu-west-1" } as const;

/** Messages cross a link from broker a to broker b. `enableAudit` makes both deduplicate. */
export function defineSoakNetwork(enableAudit: boolean): NetworkInput {
  return {
    network: networkName,
    brokers: {
      a: {
        region: regions.a,
        networkConnectors: [{ name: "a-b", to: "b" }],
        destinationPolicies: queues.map((destination) => ({ destination, enableAudit })),
      },
      b: {
        region: regions.b,
        queues: ["limited", "unlimited"],
        destinationPolicies: [
          { destination: queues[0], enableAudit, visibilityTimeoutSeconds: 3 },
          { destination: queues[1], enableAudit, redeliveryPolicy: { maximumRedeliveries: -1 } },
        ],
      },
    },
  };
}
