import { parse } from "jsonc-parser";
import { renderProject } from "../../cli/project/project-template.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import type { DeploymentSettings } from "../../core/config/schema/deployment.ts";
import { batch } from "../harness/queues.ts";
import { type Limit, limits } from "../limits.ts";

type Policy = NonNullable<NetworkInput["brokers"][string]["destinationPolicies"]>[number];

/** One column of the cost table: changes to the network that `spanmq init` writes, and traffic. */
export interface Variant {
  readonly name: string;
  /** How many messages the producer sends at once. */
  readonly batchSize: number;
  /** @default so few that no cache is warm and no two sends share an invocation */
  readonly sendsPerSecond?: number;
  /** Spaces the sends as independent callers would, in a Poisson process. */
  readonly hasRandomGaps?: boolean;
  readonly lingerMs?: number;
  readonly deployment?: DeploymentSettings;
  /** Further keys for both brokers' destination policies. */
  readonly policy?: Partial<Policy>;
  readonly atMost?: Limit;
}

export const queue = "orders.new";

export const variants: readonly Variant[] = [
  { name: "Unbatched", batchSize: 1, atMost: limits.unbatchedLinkDollars },
  {
    name: "Unbatched, 1 s window",
    batchSize: 1,
    sendsPerSecond: 50,
    deployment: { batchWindowSeconds: 1 },
    atMost: limits.batchWindowDollars,
  },
  {
    name: "Unbatched, direct",
    batchSize: 1,
    policy: { direct: "auto" },
    atMost: limits.directLinkDollars,
  },
  { name: "Batched", batchSize: batch, atMost: limits.auditedLinkDollars },
  {
    name: "Batched, no audit",
    batchSize: batch,
    policy: { enableAudit: false },
    atMost: limits.unauditedLinkDollars,
  },
];

/** Returns the variant's network, under the name that the model expects. */
export function defineNetwork({ deployment, policy }: Partial<Variant>): NetworkInput {
  const file = "network.jsonc";
  const written: NetworkInput = parse(renderProject(".", file)[file] ?? "");
  const destinationPolicies = [{ ...policy, destination: "queue://>" }];
  return {
    ...written,
    network: "model",
    deployment: { ...written.deployment, ...deployment },
    defaults: { ...written.defaults, destinationPolicies },
  };
}
