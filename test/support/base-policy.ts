import type { NetworkInput } from "../../core/config/define-network.ts";
import { createPicks, type Picks } from "./histories/picks.ts";
import { createSeededRandom } from "./hostile/random.ts";

/** What a network's `defaults.policy` has where the test sets nothing. */
export type BasePolicy = "default" | "permissive";

/** The opposite of each safe default: no return, no redelivery limit, and fewer dead letters. */
export const permissivePolicy = {
  replayWhenNoConsumers: false,
  redeliveryPolicy: { maximumRedeliveries: -1, initialRedeliveryDelay: 30_000 },
  deadLetterStrategy: { sharedDeadLetterStrategy: { processNonPersistent: false } },
} as const;

/** Gives each base policy to half of all seeds. */
export function drawBasePolicy(seed: number): BasePolicy {
  return pickBasePolicy(createPicks(createSeededRandom(seed)));
}

export function pickBasePolicy({ pick }: Picks): BasePolicy {
  // The recorded seeds depend on the name of the stream.
  return pick<BasePolicy>("edition", ["default", "permissive"]);
}

/** Applies a base policy. The suites also cover FIFO queues without a home, so it permits those. */
export function withBasePolicy<Input extends object>(input: Input, base?: BasePolicy): Input {
  const { defaults } = input as Pick<NetworkInput, "defaults">;
  const permitted = { bestEffortFifoQueues: [">"], ...input };
  if (base !== "permissive") return permitted;
  const policy = { ...permissivePolicy, ...defaults?.policy };
  return { ...permitted, defaults: { ...defaults, policy } };
}
