import type { BenchNetwork } from "../harness/network.ts";
import type { QueueHandle } from "../harness/queues.ts";
import { type Limit, limits } from "../limits.ts";

/** A link or bridge whose throughput is measured. `hops` counts its queue-to-queue moves. */
export interface Route {
  readonly way: "link" | "bridge";
  /** The delivery mode. */
  readonly mode: "audited" | "enableAudit: false" | "ONCE_AND_ONLY_ONCE" | "DUPLICATES_OK";
  readonly hops: number;
  readonly isAudited: boolean;
  /** The `destination` attribute, for messages sent to the ingress queue. */
  readonly destination?: string;
  first(world: BenchNetwork): QueueHandle;
  last(world: BenchNetwork): QueueHandle;
}

const link = { way: "link", hops: 2, first: ({ a }: BenchNetwork) => a.ingress } as const;
const bridge = { way: "bridge", hops: 1 } as const;

/** A link and a bridge, each with and without deduplication. */
export const routes: readonly Route[] = [
  {
    ...link,
    mode: "audited",
    isAudited: true,
    destination: "queue://far",
    last: ({ b }) => b.queue("far"),
  },
  {
    ...link,
    mode: "enableAudit: false",
    isAudited: false,
    destination: "queue://swift",
    last: ({ b }) => b.queue("swift"),
  },
  {
    ...bridge,
    mode: "ONCE_AND_ONLY_ONCE",
    isAudited: true,
    first: ({ a }) => a.queue("exact"),
    last: ({ b }) => b.targetOf("exact"),
  },
  {
    ...bridge,
    mode: "DUPLICATES_OK",
    isAudited: false,
    first: ({ a }) => a.queue("doubling"),
    last: ({ b }) => b.targetOf("doubling"),
  },
];

/** Returns the route's minimum throughput relative to the bare loop. */
export function getThroughputLimit({ mode }: Pick<Route, "mode">): Limit {
  return mode === "enableAudit: false" ? limits.unauditedLinkRatio : limits.throughputRatio;
}
