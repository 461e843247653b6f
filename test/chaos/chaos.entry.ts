import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { summariseOrder } from "../support/histories/order-gate.ts";
import { parseWholeNumber } from "../support/histories/whole-number.ts";
import { runBankCommand } from "./bank/command.ts";
import { expectedFifoRows, expectedRows, fifoCoverageRuns, fullCoverageRuns } from "./coverage.ts";
import { traceMessage } from "./network/trace.ts";
import { runOrderCommand } from "./order/command.ts";
import { runInParallel } from "./parallel.ts";

const help = `npm run --silent chaos -- [--runs N] [--seed S] [--workers W]
npm run --silent chaos -- --seed S --trace BODY

Runs random scenarios with injected faults on a simulated network, a simulated JMS bridge and a
simulated mesh of bridges. After recovery, checks the invariants in
test/chaos/invariants.ts.
test/chaos/windows.ts lists the permitted causes of duplicates.

Prints a JSON report. Exits with code 1 if an invariant is violated. With at least ${fullCoverageRuns}
runs, also exits with code 1 if an expected combination of fault,
port and path never occurred. FIFO packs and handovers must occur within ${fifoCoverageRuns} runs.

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

function readOptions() {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: {
      kind: text,
      runs: text,
      seed: text,
      workers: text,
      trace: text,
      story: text,
      help: { type: "boolean" },
    },
  });
  if (values.help) return "help";
  if (values.kind !== undefined && values.kind !== "order" && values.kind !== "bank")
    throw new TypeError(`--kind must be "order" or "bank", not "${values.kind}"`);
  const runs = parseWholeNumber("runs", values.runs ?? "300");
  return {
    kind: values.kind,
    runs,
    seed: parseWholeNumber("seed", values.seed ?? String(randomInt(1, 1_000_000))),
    workers: Math.max(1, parseWholeNumber("workers", values.workers ?? "1")),
    trace: values.trace ?? values.story,
  };
}

try {
  const options = readOptions();
  if (options === "help") process.stdout.write(`${help}\n`);
  else if (options.kind === "order") process.exitCode = await runOrderCommand(options);
  else if (options.kind === "bank") process.exitCode = await runBankCommand(options);
  else if (options.trace !== undefined)
    process.stdout.write(`${(await traceMessage(options.seed, options.trace)).join("\n")}\n`);
  else {
    const { runs, seed, workers } = options;
    const progress = (line: string) => process.stderr.write(`${line}\n`);
    const report = await runInParallel({ runs, seed, workers }, progress);
    const expected = [
      ...(runs >= fifoCoverageRuns ? expectedFifoRows : []),
      ...(runs >= fullCoverageRuns ? expectedRows : []),
    ];
    const neverFired = expected.filter((row) => !report.faultCounts[row]);
    const order = summariseOrder(report.order);
    const aboveCeiling = order.filter(({ isAboveCeiling }) => isAboveCeiling);
    const output = { seed, ...report, order, neverFired };
    process.stdout.write(`${JSON.stringify(output, null, 2)}\n`);
    process.exitCode = report.broken.length + neverFired.length + aboveCeiling.length > 0 ? 1 : 0;
  }
} catch (error) {
  if (!(error instanceof TypeError)) throw error;
  process.stderr.write(`${error.message}\n\n${help}\n`);
  process.exitCode = 2;
}
