import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sha256 } from "../../../aws/crypto/keys.ts";
import { mapConcurrently } from "../../../core/batches.ts";
import { quickStartFlags, startJava } from "../support/java.ts";

export interface TestResult {
  readonly name: string;
  readonly durationMs: number;
  /** Absent if the test passed. */
  readonly error?: string;
}

interface RunOptions {
  readonly url: string;
  readonly concurrency: number;
  onResult(result: TestResult): void;
}

/** These read the one dead-letter queue, so they run in turn, beside the others. */
const readsDeadLetters = /DLQ|Dlq|AllRolledBack|testRepeatedRedelivery/;
/** These depend on the form of their queues' names, so the broker creates the queues on first use. */
const needsOwnQueueNames = /Wildcard|QueueTopicComposite/;

/** Runs the named tests against an OpenWire server, in one JVM. */
export async function runTests(
  names: readonly string[],
  { url, concurrency, onResult }: RunOptions,
): Promise<TestResult[]> {
  // Some tests create a broker's data folder.
  const cwd = mkdtempSync(join(tmpdir(), "spanmq-activemq-suite-"));
  const flags = [...quickStartFlags, "-Xmx400m"];
  const settings = { url, tests: names };
  const java = await startJava("SuiteRunner", settings, { project: "activemq-suite", cwd, flags });

  async function runTest(name: string): Promise<TestResult> {
    const startedAt = Date.now();
    const usesDeclaredQueues = !needsOwnQueueNames.test(name);
    const answer = await java.request<string>({ name, usesDeclaredQueues });
    const durationMs = Date.now() - startedAt;
    const result = answer === "passed" ? { name, durationMs } : { name, durationMs, error: answer };
    onResult(result);
    return result;
  }

  try {
    // A fixed, mixed order keeps the heavy tests of one class from running together.
    const mixed = names.toSorted((left, right) => sha256(left).localeCompare(sha256(right)));
    const serial = mixed.filter((name) => readsDeadLetters.test(name));
    const parallel = mixed.filter((name) => !readsDeadLetters.test(name));
    const results = await Promise.all([
      mapConcurrently(serial, 1, runTest),
      mapConcurrently(parallel, concurrency, runTest),
    ]);
    return results.flat();
  } finally {
    await java.kill();
    rmSync(cwd, { recursive: true, force: true });
  }
}
