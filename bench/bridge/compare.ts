import { availableParallelism } from "node:os";
import { buildLibrary } from "../../scripts/package/library.ts";
import { buildProject } from "../../test/brokers/support/java.ts";
import type { Figure } from "../model/figures.ts";
import { startBenchmarkBroker } from "./broker.ts";
import {
  type CamelSetup,
  type Contender,
  coreBridge,
  describeCamel,
  describeJmsBridge,
  describeSpanMq,
  describeSpanMqToSqs,
} from "./contenders.ts";
import { toArtemisFigures, toSqsFigures } from "./figures.ts";
import { measureBridge, type Result, type Run } from "./measure.ts";
import { startSqsCounter } from "./sqs-counter.ts";
import { formatHeading, formatRow } from "./table.ts";

export interface Plan extends Pick<Run, "messages" | "bytes" | "rounds"> {
  readonly targets: readonly string[];
  /** The modes and round trips apply to an Artemis target. */
  readonly modes: readonly string[];
  readonly roundTrips: readonly number[];
  readonly maxInFlight?: number;
  /** How many SpanMQ processes share the source queue in the second run to SQS. */
  readonly processes: number;
  /** Adds other set-ups of Camel, and `JMSBridgeImpl` where it waits for each round trip. */
  readonly allPeers: boolean;
}

type Log = (line: string) => void;

export const defaultPlan: Plan = {
  targets: ["artemis", "sqs"],
  modes: ["ONCE_AND_ONLY_ONCE", "DUPLICATES_OK", "AT_MOST_ONCE"],
  roundTrips: [0, 70],
  messages: 20_000,
  bytes: 1024,
  rounds: 3,
  processes: availableParallelism(),
  allPeers: false,
};

const sqsCallMs = 15;
const fastestCamel: CamelSetup = { consumers: 50, batches: true };
const otherCamels: readonly CamelSetup[] = [
  { consumers: 25, batches: true },
  { consumers: 100, batches: true },
  { consumers: 100, batches: false },
  { consumers: 200, batches: false },
];

/** Compares `spanmq bridge run` with Artemis's bridges and Camel. Logs a table row for each. */
export async function compareBridges(log: Log, plan = defaultPlan): Promise<Figure[]> {
  if (process.platform !== "linux")
    throw new Error("The bridge benchmark reads /proc. Run it on Linux.");
  await buildLibrary();
  buildProject("java");
  if (plan.targets.includes("sqs")) buildProject("camel");
  const [source, target] = await Promise.all([startBenchmarkBroker(), startBenchmarkBroker()]);
  const { messages, bytes, rounds } = plan;
  const run: Run = { source, target, messages, bytes, rounds, roundTripMs: 0 };
  const figures: Figure[] = [];
  try {
    for (const roundTripMs of plan.targets.includes("artemis") ? plan.roundTrips : [])
      figures.push(...(await compareToArtemis({ ...run, roundTripMs }, plan, log)));
    if (plan.targets.includes("sqs")) figures.push(...(await compareToSqs(run, plan, log)));
    return figures;
  } finally {
    await Promise.all([source.stop(), target.stop()]);
  }
}

async function compareToArtemis(run: Run, plan: Plan, log: Log): Promise<Figure[]> {
  const { roundTripMs } = run;
  const maxInFlight = plan.maxInFlight ?? (roundTripMs === 0 ? 1_000 : 3_000);
  const title = `Artemis to Artemis, ${roundTripMs} ms away`;
  log(formatHeading(title, maxInFlight));
  const results: { mode: string; ours: Result; peers: Result[] }[] = [];
  for (const mode of plan.modes) {
    const ours = await measure(describeSpanMq(mode, maxInFlight), run, log);
    const hasJmsBridge = roundTripMs === 0 || plan.allPeers;
    const peers = hasJmsBridge ? [await measure(describeJmsBridge(mode), run, log)] : [];
    results.push({ mode, ours, peers });
  }
  // The core bridge runs last, so that its brokers are at least as warm as SpanMQ's were.
  const core = await measure(coreBridge, run, log);
  return results.flatMap(({ mode, ours, peers }) =>
    toArtemisFigures(`${title}, ${mode}`, ours, [core, ...peers]),
  );
}

async function compareToSqs(brokerRun: Run, plan: Plan, log: Log): Promise<Figure[]> {
  const { maxInFlight = 1_000 } = plan;
  const title = `Artemis to SQS, ${sqsCallMs} ms a call`;
  log(formatHeading(title, maxInFlight));
  const target = await startSqsCounter(sqsCallMs, plan.bytes);
  const run = { ...brokerRun, target };
  try {
    const ours = await measure(describeSpanMqToSqs(maxInFlight), run, log);
    const scaled = await measure(describeSpanMqToSqs(maxInFlight, plan.processes), run, log);
    const peers: Result[] = [];
    for (const setup of [fastestCamel, ...(plan.allPeers ? otherCamels : [])])
      peers.push(await measure(describeCamel(setup), run, log));
    return toSqsFigures(title, ours, scaled, peers);
  } finally {
    target.stop();
  }
}

async function measure(contender: Contender, run: Run, log: Log): Promise<Result> {
  const result = await measureBridge(contender, run);
  log(formatRow(contender.name, result));
  return result;
}
