import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  addCounts,
  type Flags,
  parseRunOptions,
  parseWholeNumber,
  print,
  printReport,
  runCommand,
  warn,
} from "../support/histories/seeded-command.ts";
import { type BatchOptions, type Result, runBatch } from "./programs/batch.ts";
import { buildProject, prepareJava } from "./support/java.ts";

/** Each batch gets a new broker, whose stack has to hold the batch's destinations. */
const batchSize = 24;
const traceFolder = join(import.meta.dirname, "../../.cache/programs");

const help = `npm run --silent programs -- [--runs N] [--seed S] [--target activemq]
npm run --silent programs -- --trace S,S

Runs generated JMS programs through activemq-client and Qpid JMS, and checks each history against
test/brokers/programs/rules.ts. Needs JDK 17 or later and Maven.

Prints a JSON report, and exits with code 1 if a rule is violated. The trace of each such program
is saved in .cache/programs. A seed repeats the program, but not its timing.

  --runs N         number of programs (default: 300)
  --seed S         first seed, incremented per program (default: random)
  --trace S,S      run only these seeds, and print their traces
  --target T       gateway, or activemq to check the rules on a real broker (default: gateway)
  --concurrency C  programs that run at once (default: 8)
  --help           show this help`;

await runCommand(help, ["runs", "seed", "trace", "target", "concurrency"], async (flags) => {
  const { seeds, ...options } = parseOptions(flags);
  prepareJava();
  buildProject("programs");
  const results: Result[] = [];
  function onResult(result: Result): void {
    results.push(result);
    if (flags.trace) print(`${result.trace}\n`);
    if (result.violations.length > 0) saveTrace(result, options.target);
  }
  for (let start = 0; start < seeds.length; start += batchSize) {
    await runBatch({ ...options, seeds: seeds.slice(start, start + batchSize), onResult });
    warn(`${results.length} of ${seeds.length} programs`);
  }
  report(results, seeds[0]);
});

function parseOptions(flags: Flags): BatchOptions {
  const { target = "gateway", concurrency = "8", trace } = flags;
  if (target !== "gateway" && target !== "activemq")
    throw new TypeError(`--target must be "gateway" or "activemq", not "${target}"`);
  const { runs, seed } = parseRunOptions(flags);
  const seeds = trace
    ? [...new Set(trace.split(",").map((text) => parseWholeNumber("trace", text)))]
    : Array.from({ length: runs }, (_, index) => seed + index);
  return { target, seeds, concurrency: Math.max(1, parseWholeNumber("concurrency", concurrency)) };
}

function saveTrace({ seed, violations: [first], trace }: Result, target: string): void {
  mkdirSync(traceFolder, { recursive: true });
  writeFileSync(join(traceFolder, `${target}-${seed}.txt`), `${trace}\n`);
  warn(`seed ${seed} violated the rule "${first?.rule}": ${first?.text}`);
}

function report(results: readonly Result[], seed: number | undefined): void {
  const totals = { seed, programs: results.length, deliveries: 0 };
  const seedsByRule: Record<string, number[]> = {};
  const programsByRetriedError: Record<string, number> = {};
  for (const { seed, violations, deliveryCount, retriedErrors } of results) {
    for (const kind of new Set(retriedErrors.map((error) => error.replaceAll(/\S*\d\S*/g, "*"))))
      addCounts(programsByRetriedError, { [kind]: 1 });
    totals.deliveries += deliveryCount;
    for (const rule of new Set(violations.map(({ rule }) => rule)))
      seedsByRule[rule] = [...(seedsByRule[rule] ?? []), seed];
  }
  printReport({ ...totals, seedsByRule, programsByRetriedError }, Object.keys(seedsByRule));
}
