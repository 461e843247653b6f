import { createPicks, type Picks } from "../../../support/histories/picks.ts";
import { createSeededRandom } from "../../../support/hostile/random.ts";
import type { Job, Outage, Output, Settings } from "../program.ts";
import { listOpeningSteps, type WorkerProgram } from "./generate.ts";

const oversizedCount = 9;
/** Nine of these exceed the bytes of one DynamoDB transaction. */
const paddingBytes = 500_000;

/**
 * Generates listeners that forward messages. Without a transaction, they meet an outage. With one,
 * they meet a job with large outputs, or too many. Check `listenerSeeds` after changing a choice.
 */
export function generateListenerProgram(seed: number): WorkerProgram {
  const picks = createPicks(createSeededRandom(seed));
  const { pick, chance, upTo } = picks;
  const settings: Settings = {
    client: pick("client", ["activemq-client", "activemq-client", "qpid-jms"]),
    gatewayCount: 1,
    maxRedeliveries: pick("limit", [1, 2]),
    hasRedeliveryPolicy: chance("policy", 0.5),
    hasAtomicCommits: chance("atomic", 0.65),
  };
  const isOrdered = chance("ordered", 0.35);
  const source = isOrdered ? "ordered.in" : "queue.in";
  const output = isOrdered ? "ordered.out" : "queue.out";
  const inputs = Array.from(
    { length: 3 + upTo("inputs", 6) },
    (_, index): Output => ({
      destination: source,
      message: `m${index + 1}`,
      ...(isOrdered && { group: "x" }),
    }),
  );
  const isTransacted = chance("transacted", 0.5);
  const exceedsBytes = settings.hasAtomicCommits && chance("bytes", 0.6);
  const oversizedInput = isTransacted ? `m${upTo("oversized", 3)}` : undefined;

  function listOutputs(input: Output): Output[] {
    const isOversized = input.message === oversizedInput;
    return Array.from(
      { length: isOversized ? oversizedCount : upTo("outputs", 3) },
      (_, index) => ({
        ...input,
        destination: output,
        message: `${input.message}-out${index + 1}`,
        ...(isOversized && exceedsBytes && { paddingBytes }),
      }),
    );
  }

  const job: Job = {
    source,
    output,
    hasListeners: true,
    workerCount: 1,
    mode: isTransacted ? "transacted" : "auto",
    prefetch: pick("prefetch", [1, 1_000]),
    usesFailover: chance("failover", 0.6),
    defersDeletes: false,
    batchSize: 1,
    resends: false,
    outputsByInput: Object.fromEntries(inputs.map((input) => [input.message, listOutputs(input)])),
    incidents: isTransacted ? [] : [{ ...pickOutage(picks), afterDeliveries: 1 }],
    ...(oversizedInput && !exceedsBytes && { oversizedInput, maxSends: oversizedCount - 1 }),
  };
  const steps = listOpeningSteps(job, inputs, false);
  return { seed, ...settings, destinations: [source, output], steps, job };
}

function pickOutage({ pick }: Picks): Outage {
  return {
    type: "outage",
    calls: "sends",
    effect: pick("effect", ["throttled", "failed", "response-lost"]),
    durationMs: pick("duration", [10_000, 10_000, 40_000]),
    pausesWorker: false,
  };
}
