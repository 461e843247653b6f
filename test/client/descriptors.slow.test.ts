import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { runsReleaseTests } from "../support/release-only.ts";
import { startStubAws, stubBroker } from "./stub-aws.ts";

async function expectAllSent([form, batchSize, invocations]: readonly [string, number, number]) {
  const aws = await startStubAws();
  const env = {
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_ENDPOINT_URL: `http://127.0.0.1:${aws.port}`,
    AWS_ACCESS_KEY_ID: "test",
    AWS_SECRET_ACCESS_KEY: "test",
    SPANMQ_NETWORK: stubBroker.network,
    SPANMQ_BROKER: stubBroker.broker,
    SPANMQ_REGION: stubBroker.region,
  };
  const program = [process.execPath, join(import.meta.dirname, "descriptors.entry.ts")];
  const args = ["-c", 'ulimit -n 1024 && exec "$@"', "sh", ...program, form];
  const run = promisify(execFile)("/bin/sh", [...args, `${batchSize}`, `${invocations}`], { env });
  const failures = Number((await run).stdout);
  const sent = aws.calls
    .filter(({ action }) => action.startsWith("SendMessage"))
    .flatMap(({ body }) => JSON.parse(body).Entries ?? [body]);
  expect(failures).toBe(0);
  // The SDK repeats a call that times out on a busy machine.
  expect(sent.length).toBeGreaterThanOrEqual(batchSize * invocations);
}

const title = "%s handles batches of %i, %i times, with Lambda's 1,024 descriptors";

test.for([["the default connection", 300, 1]] as const)(title, expectAllSent);

test.runIf(runsReleaseTests).for([
  ["client ??= await connect()", 300, 1],
  ["client ??= await connect()", 10, 1],
  ["a shared promise", 300, 1],
  ["connect() in each invocation", 1, 600],
] as const)(title, expectAllSent);
