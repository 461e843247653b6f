import { parseWholeNumber } from "../../support/histories/whole-number.ts";
import { type RunOptions, runInWorkers } from "../../support/histories/workers.ts";
import { findBodies } from "../cells.ts";
import { coverageRuns, listNeverFired } from "./coverage.ts";
import { type OrderRun, runOrderScenario } from "./scenario.ts";

interface OrderReport {
  readonly runs: number;
  /** Repeat one with `--kind order --runs 1 --seed S`. */
  readonly broken: readonly Omit<OrderRun, "counts">[];
  /** How often each fault and situation occurred, by subject. */
  readonly counts: Readonly<Record<string, number>>;
  readonly neverFired: readonly string[];
}

/** The first few violations of a run are enough to trace it. */
const maxListedViolations = 5;

/** Runs `npm run chaos -- --kind order`, and returns its exit code. */
export async function runOrderCommand(
  options: RunOptions & { readonly trace: string | undefined },
): Promise<number> {
  if (options.trace !== undefined) {
    const numbers = options.trace
      .split(",")
      .map((body) => parseWholeNumber("trace", body.slice(body.indexOf("/") + 1)));
    process.stdout.write(`${(await traceOrderScenario(options.seed, numbers)).join("\n")}\n`);
    return 0;
  }
  const report = await runOrderScenarios(options, (line) => process.stderr.write(`${line}\n`));
  process.stdout.write(`${JSON.stringify({ seed: options.seed, ...report }, null, 2)}\n`);
  return report.broken.length + report.neverFired.length > 0 ? 1 : 0;
}

/** Splits the seeds among workers, and adds up their results. */
async function runOrderScenarios(
  options: RunOptions,
  progress: (line: string) => void,
): Promise<OrderReport> {
  const broken: Omit<OrderRun, "counts">[] = [];
  const totals = new Map<string, number>();
  function addRun({ subject, seed, violations, counts }: OrderRun): void {
    for (const [situation, count] of Object.entries(counts)) {
      const key = `${subject}: ${situation}`;
      totals.set(key, (totals.get(key) ?? 0) + count);
    }
    if (violations.length === 0) return;
    broken.push({ subject, seed, violations: violations.slice(0, maxListedViolations) });
    progress(`seed ${seed} (${subject}) violated ${violations[0]}`);
  }
  await runInWorkers(new URL("./share.entry.ts", import.meta.url), options, addRun, progress);
  return {
    runs: options.runs,
    broken: broken.toSorted((a, b) => a.seed - b.seed),
    counts: Object.fromEntries([...totals].toSorted(([a], [b]) => a.localeCompare(b))),
    neverFired: options.runs >= coverageRuns ? listNeverFired(totals) : [],
  };
}

/** Lists a run's incidents, marked `#`, among the calls that handled the messages with these numbers. */
export async function traceOrderScenario(
  seed: number,
  numbers: readonly number[],
): Promise<readonly string[]> {
  const lines: string[] = [];
  await runOrderScenario(seed, (line) => {
    const bodies = findBodies(line);
    const isAbout = numbers.some((number) => bodies.some((body) => body.endsWith(`/${number}`)));
    if (isAbout || (line.includes(" # ") && bodies.length === 0)) lines.push(line);
  });
  return lines;
}
