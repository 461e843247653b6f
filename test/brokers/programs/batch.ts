import { login, quickStartFlags, startJava } from "../support/java.ts";
import { generateProgram } from "./generate.ts";
import { getProgramName, type Program } from "./program.ts";
import { findViolations, listRetried, type Violation } from "./rules.ts";
import { ProgramRun } from "./run.ts";
import { type Target, targets } from "./targets.ts";
import { formatTrace } from "./trace.ts";

export interface Result {
  readonly seed: number;
  readonly violations: readonly Violation[];
  readonly deliveryCount: number;
  /** The errors of the steps that succeeded when they were repeated. */
  readonly retriedErrors: readonly string[];
  readonly trace: string;
}

export interface BatchOptions {
  readonly target: keyof typeof targets;
  readonly seeds: readonly number[];
  /** Programs mostly wait, so one JVM runs several at once. */
  readonly concurrency: number;
  readonly onResult?: (result: Result) => void;
}

/** Runs and checks the programs of some seeds, on a broker that starts for them. */
export async function runBatch(options: BatchOptions): Promise<Result[]> {
  const programs = options.seeds.map(generateProgram);
  const target = await targets[options.target](programs);
  try {
    return await runOnTarget(programs, target, options);
  } finally {
    await target.stop();
  }
}

async function runOnTarget(
  programs: Program[],
  target: Target,
  options: BatchOptions,
): Promise<Result[]> {
  const [port] = target.listPorts({ client: "activemq-client", hasAtomicCommits: false });
  const deadLetterUrl = `tcp://127.0.0.1:${port}`;
  const flags = [...quickStartFlags, "-Xmx256m"];
  const java = await startJava(
    "ProgramRunner",
    { deadLetterUrl, ...login },
    { project: "programs", flags },
  );

  const results: Result[] = [];
  const waiting = programs.values();
  async function runWaiting(): Promise<void> {
    for (const program of waiting) {
      const ledger = await new ProgramRun(program, target, java).run();
      const violations = findViolations(ledger, target.rules);
      const name = new RegExp(`\\b${getProgramName(program)}\\b`);
      const problems = target.problems.filter((problem) => name.test(problem));
      const trace = formatTrace(ledger, violations, problems);
      const result = {
        seed: program.seed,
        violations,
        deliveryCount: ledger.deliveries.length,
        retriedErrors: listRetried(ledger).map(({ error = "" }) => error),
        trace,
      };
      results.push(result);
      options.onResult?.(result);
    }
  }
  await Promise.all(Array.from({ length: options.concurrency }, runWaiting)).finally(java.kill);
  return results;
}
