import { summariseOrder } from "../support/histories/order-gate.ts";
import {
  parseRunOptions,
  print,
  printReport,
  type RunOptions,
  runCommand,
  runInWorkers,
  warn,
} from "../support/histories/seeded-command.ts";
import { runBankCommand } from "./bank/command.ts";
import { expectedFifoRows, expectedRows, fifoCoverageRuns, fullCoverageRuns } from "./coverage.ts";
import { traceMessage } from "./network/trace.ts";
import { runOrderCommand } from "./order/command.ts";
import { emptyReport, mergeReports } from "./report.ts";
import { runChaosSeed } from "./run.ts";

const help = `npm run --silent chaos -- [--runs N] [--seed S] [--workers W]
npm run --silent chaos -- --seed S --trace BODY

Runs random scenarios with injected faults on a simulated network, a simulated JMS bridge and a
simulated mesh of bridges. After recovery, checks the invariants in
test/chaos/invariants.ts.
test/chaos/windows.ts lists the permitted causes of duplicates.

Prints a JSON report. Exits with code 1 if an invariant is violated. With at least ${fullCoverageRuns}
runs, also exits with code 1 if an expected combination of fault,
port and path never occurred. FIFO packs, local runs and handovers must occur within ${fifoCoverageRuns} runs.

A handover scenario moves the groups of a FIFO queue between consumers. Where order is promised,
any reordering violates an invariant. The report's "order" counts the other runs that reordered.
Exits with code 1 if they exceed the ceiling in test/support/histories/order-gate.ts.

  --runs N      number of runs, each with a network, handover, bridge and mesh scenario
                (default: 300)
  --kind order  run only the order scenario, which exempts no message from the order check.
                Every third seed has a FIFO topic, and the others a FIFO queue with a home.
                --trace then takes message numbers, such as 4,50, and also prints the incidents.
  --kind bank   run only the bank, whose transactional handlers must leave every balance exact
  --seed S      first seed, incremented per run; a seed reproduces its run (default: random)
  --workers W   number of worker threads (default: 1)
  --trace BODY  trace this message through the seed's scenario, call by call (alias: --story)
  --help        show this help`;

await runCommand(help, ["kind", "runs", "seed", "workers", "trace", "story"], async (flags) => {
  const options = parseRunOptions(flags);
  const trace = flags.trace ?? flags.story;
  if (flags.kind === "order") return runOrderCommand(options, trace);
  if (flags.kind === "bank") return runBankCommand(options);
  if (flags.kind !== undefined)
    throw new TypeError(`--kind must be "order" or "bank", not "${flags.kind}"`);
  if (trace === undefined) return runChaosCommand(options);
  print((await traceMessage(options.seed, trace)).join("\n"));
});

async function runChaosCommand(options: RunOptions): Promise<void> {
  let report = emptyReport;
  await runInWorkers(import.meta.resolve("./run.ts"), runChaosSeed, options, (run) => {
    report = mergeReports(report, run);
    for (const { kind, seed, violations } of run.broken) {
      const invariants = violations.map(({ invariant }) => invariant).join("; ");
      warn(`seed ${seed} violated an invariant (${kind}): ${invariants}`);
    }
  });
  const { runs, seed } = options;
  const expected = [
    ...(runs >= fifoCoverageRuns ? expectedFifoRows : []),
    ...(runs >= fullCoverageRuns ? expectedRows : []),
  ];
  const neverFired = expected.filter((row) => !report.faultCounts[row]);
  const broken = report.broken.toSorted((a, b) => a.seed - b.seed);
  const order = summariseOrder(report.order);
  const aboveCeiling = order.filter(({ isAboveCeiling }) => isAboveCeiling);
  const failures = [...broken, ...neverFired, ...aboveCeiling];
  printReport({ seed, ...report, broken, order, neverFired }, failures);
}
