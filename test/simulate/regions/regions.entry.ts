import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { type OrderResult, summariseOrder } from "../../support/histories/order-gate.ts";
import { parseWholeNumber } from "../../support/histories/whole-number.ts";
import { runInWorkers } from "../../support/histories/workers.ts";
import { drawDepthLag } from "../../support/memory/depth-lag.ts";
import { type RegionRun, runRegionScenario } from "./scenario.ts";

const help = `npm run --silent simulate:regions -- [--runs N] [--seed S] [--workers W]
npm run --silent simulate:regions -- --seed S --trace BODY[,BODY]

Loses the regions of simulated networks with standbys, for good or for a while, and checks the
invariants in test/simulate/regions/invariants.ts. Prints each violation as it is found, and then
a JSON report, whose "order" counts the best-effort runs that reordered. Exits with code 1 if
there was a violation, or they exceed the ceiling in test/support/histories/order-gate.ts.

  --runs N      number of runs (default: 300)
  --seed S      first seed, incremented per run; a seed reproduces its run (default: random)
  --workers W   number of worker threads (default: 1)
  --trace BODY  print the seed's incidents, and each send, delivery and receipt of these messages
  --help        show this help`;

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const warn = (text: string): void => void process.stderr.write(`${text}\n`);

async function runAll(runs: number, seed: number, workers: number): Promise<void> {
  const counts: Record<string, number> = {};
  const broken: Omit<RegionRun, "counts" | "order">[] = [];
  const orderResults: OrderResult[] = [];
  function add({ counts: added, order: result, ...run }: RegionRun): void {
    if (result) orderResults.push(result);
    for (const [name, count] of Object.entries(added)) counts[name] = (counts[name] ?? 0) + count;
    if (run.violations.length === 0) return;
    const violations = run.violations.slice(0, 3);
    broken.push({ ...run, violations });
    warn(`seed ${run.seed}: ${violations.join("; ")}`);
  }
  const entry = new URL("./share.entry.ts", import.meta.url);
  await runInWorkers(entry, { runs, seed, workers }, add, warn);
  const order = summariseOrder(orderResults);
  const aboveCeiling = order.filter(({ isAboveCeiling }) => isAboveCeiling);
  print(JSON.stringify({ seed, runs, counts, order, broken }, null, 2));
  process.exitCode = broken.length + aboveCeiling.length > 0 ? 1 : 0;
}

async function traceMessages(seed: number, bodies: readonly string[]): Promise<void> {
  print(
    (await runRegionScenario(seed, drawDepthLag(seed), { bodies, print })).violations.join("\n"),
  );
}

try {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: { runs: text, seed: text, workers: text, trace: text, help: { type: "boolean" } },
  });
  const seed = parseWholeNumber("seed", values.seed ?? String(randomInt(1, 1_000_000)));
  const runs = parseWholeNumber("runs", values.runs ?? "300");
  const workers = Math.max(1, parseWholeNumber("workers", values.workers ?? "1"));
  if (values.help) print(help);
  else if (values.trace !== undefined) await traceMessages(seed, values.trace.split(","));
  else await runAll(runs, seed, workers);
} catch (error) {
  if (!(error instanceof TypeError)) throw error;
  warn(`${error.message}\n\n${help}`);
  process.exitCode = 2;
}
