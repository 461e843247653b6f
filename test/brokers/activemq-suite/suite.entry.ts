import {
  type Flags,
  parseWholeNumber,
  print,
  runCommand,
} from "../../support/histories/seeded-command.ts";
import { prepareActiveMqSuite } from "../support/java.ts";
import { findDifference, type KnownDifference, minPassedCount } from "./known-failures.ts";
import { runTests, type TestResult } from "./run-tests.ts";
import { startActiveMq, startSpanMq } from "./servers.ts";
import { groupByBroker, readTestNames, testListFile } from "./test-list.ts";

const help = `npm run activemq-suite -- [--only REGEX] [--target NAME] [--concurrency N]

Runs ActiveMQ's own JMS tests through the gateway of a local broker, and prints how many pass.
Exits with code 1 after a failure that known-failures.ts does not list, or if a whole run passes
fewer than ${minPassedCount} tests. Needs Java, Maven and an idle machine.

  --only REGEX     run the tests of tests.txt whose names match (default: all)
  --target NAME    spanmq, or activemq for a real broker (default: spanmq)
  --concurrency N  how many tests run at once (default: 5)
  --help           show this help`;

await runCommand(help, ["only", "target", "concurrency"], async (flags) => {
  const { names, usesGateway, concurrency } = parseOptions(flags);

  function explain(result: TestResult): KnownDifference | undefined {
    const difference = findDifference(result);
    return usesGateway || difference?.affectsActiveMq ? difference : undefined;
  }

  process.env.POWERTOOLS_METRICS_DISABLED = "true";
  prepareActiveMqSuite(testListFile);
  const results: TestResult[] = [];
  for (const group of groupByBroker(names)) {
    const server = usesGateway ? await startSpanMq(group.length) : await startActiveMq();
    const groupResults = await runTests(group, {
      url: server.url,
      concurrency,
      onResult: (result) => print(describeResult(result, explain(result)?.documentedAs)),
    }).finally(server.stop);
    results.push(...groupResults);
  }

  const failed = results.filter(({ error }) => error !== undefined);
  const unexpected = failed.filter((result) => !explain(result));
  const passedCount = results.length - failed.length;
  const passesTooFew = flags.only === undefined && passedCount < minPassedCount;
  for (const { name } of unexpected) print(`Unexpected failure: ${name}`);
  if (passesTooFew) print(`At least ${minPassedCount} tests must pass.`);
  print(
    `${passedCount} of ${results.length} passed, ` +
      `${failed.length - unexpected.length} known failures, ${unexpected.length} unexpected`,
  );
  if (unexpected.length > 0 || passesTooFew) process.exitCode = 1;
});

function parseOptions({ only = "", target = "spanmq", concurrency = "5" }: Flags) {
  if (target !== "spanmq" && target !== "activemq")
    throw new TypeError(`--target ${target}: must be spanmq or activemq`);
  const pattern = new RegExp(only);
  const names = readTestNames().filter((name) => pattern.test(name));
  if (names.length === 0) throw new TypeError(`--only ${only}: no test matches`);
  return {
    names,
    usesGateway: target === "spanmq",
    concurrency: Math.max(1, parseWholeNumber("concurrency", concurrency)),
  };
}

function describeResult({ name, durationMs, error }: TestResult, difference?: string): string {
  const title = `${name} (${(durationMs / 1_000).toFixed(1)} s)`;
  if (error === undefined) return `passed ${title}`;
  // An assertion can print two whole messages, and the test's line comes last.
  const reason = error.replace(/[\s\0]+/g, " ").replace(/^(.{400}).+(.{200})$/, "$1 ... $2");
  return difference ? `known  ${title}: ${difference}: ${reason}` : `FAILED ${title}: ${reason}`;
}
