import { readFileSync } from "node:fs";
import { join } from "node:path";
import { copySources } from "./copy-sources.ts";
import { applyPatch, type Fault } from "./fault.ts";
import { runScript } from "./run-script.ts";
import { findTypeErrors } from "./type-errors.ts";

/** The result for one fault. Only `dies` is a success: the test failed on an assertion. */
export interface Finding {
  readonly fault: string;
  readonly verdict:
    | "dies"
    | "survives"
    | "dies by an exception"
    | "doesn't compile"
    | "its test is gone"
    | "doesn't apply";
  /** The first line of the assertion error, or a description of the problem. */
  readonly why: string;
}

const concurrentTests = 2;

/** Applies each fault alone to a copy of the repository, and checks that its test catches it. */
export async function runFaults(
  faults: readonly Fault[],
  progress: (line: string) => void,
): Promise<readonly Finding[]> {
  const typeErrors = await findTypeErrors(faults, copySources());
  const findings: Finding[] = [];
  const remaining = faults.entries();
  async function runRemaining(): Promise<void> {
    const sources = copySources();
    for (const [index, fault] of remaining) {
      const errors = typeErrors.get(fault);
      const finding: Finding =
        errors === undefined
          ? await runFault(fault, sources)
          : { fault: fault.name, verdict: "doesn't compile", why: errors };
      findings[index] = finding;
      progress(`${index + 1} of ${faults.length} ${fault.name}: ${finding.verdict}`);
    }
  }
  await Promise.all(Array.from({ length: concurrentTests }, runRemaining));
  return findings;
}

async function runFault(fault: Fault, sources: string): Promise<Finding> {
  const toFinding = (verdict: Finding["verdict"], why: string): Finding => ({
    fault: fault.name,
    verdict,
    why,
  });
  try {
    await applyPatch(fault, sources);
  } catch (error) {
    return toFinding("doesn't apply", error instanceof Error ? error.message : String(error));
  }
  try {
    const result = await runNamedTest(fault, sources);
    if (!result) return toFinding("its test is gone", `${fault.file} has no test ${fault.test}`);
    if (result.status === "passed") return toFinding("survives", `${fault.test} passes`);
    const [message = ""] = result.failureMessages;
    return toFinding(
      /\bAssertionError\b/.test(message) ? "dies" : "dies by an exception",
      message.split("\n", 1)[0] ?? "",
    );
  } finally {
    await applyPatch(fault, sources, "--reverse");
  }
}

interface TestResult {
  readonly ancestorTitles: readonly string[];
  readonly title: string;
  readonly status: string;
  readonly failureMessages: readonly string[];
}

/** Runs only the test that the fault names. Returns `undefined` if that test did not run. */
async function runNamedTest(
  { file, test }: Fault,
  sources: string,
): Promise<TestResult | undefined> {
  const report = join(sources, "report.json");
  const pattern = `^\\s*${test.replace(/[.*+?^${}()|[\]\\]/g, "\\$&")}$`;
  await runScript(
    sources,
    "node_modules/vitest/vitest.mjs",
    "run",
    file,
    "-t",
    pattern,
    "--reporter",
    "json",
    "--outputFile",
    report,
  );
  const { testResults } = JSON.parse(readFileSync(report, "utf8")) as {
    testResults: { assertionResults: TestResult[] }[];
  };
  const results = testResults.flatMap(({ assertionResults }) => assertionResults);
  return results.find(
    ({ ancestorTitles, title, status }) =>
      [...ancestorTitles, title].join(" > ") === test && /^(passed|failed)$/.test(status),
  );
}
