// Follows the outage runbook's four steps under `spanmq dev`, with the standby guide's network.
// `test/outages/runbook-output.test.ts` compares what the commands print with the page.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { minRecoveredAgeMs } from "../../core/config/standby-waits.ts";
import { runCli, startCli } from "../cli/run-cli.ts";
import { createAppProject } from "../local/app/project.ts";
import { runsReleaseTests } from "../support/release-only.ts";
import { type RunbookStep, readRunbookNetwork, readRunbookSteps } from "../support/runbook.ts";

const steps = readRunbookSteps();
const { folder: cwd } = createAppProject({
  "network.jsonc": readRunbookNetwork(),
  "app.mjs": `
    import { App } from "aws-cdk-lib";
    import { BrokerStack, loadNetworkSync, SpanMqFunction } from "spanmq/cdk";
    const app = new App();
    const network = loadNetworkSync();
    for (const [id, broker] of [["Us", "us"], ["Eu", "eu"]]) {
      const stack = new BrokerStack(app, id, { network, broker });
      stack.queue("orders.new").addConsumer(new SpanMqFunction(stack, "Bill", { entry: "bill.ts" }));
    }`,
  "bill.ts": `
    import { createHandler } from "spanmq";
    export const handler = createHandler(({ text, recovery }) =>
      console.log("billed", text, recovery ?? "new"));`,
});

/** The variables that point a command at the local network. */
let env: Record<string, string>;

// In CI, the tutorial takes `spanmq dev` through a promotion.
const options = { timeout: 600_000, skip: !runsReleaseTests };

test("the runbook's main path recovers each message once", options, async () => {
  expect(steps.map(({ heading }) => heading)).toEqual([
    "1. Confirm the failure",
    "2. Move the producers",
    "3. Promote the standby",
    "4. End the promotion",
  ]);
  const [confirm, move, promote, end] = steps;
  const dev = startCli(["dev", "--port", "0", "--write-env", ".env"], { cwd, isInteractive: true });
  await dev.waitFor("stderr", "Press Ctrl-C to stop");
  const exports = readFileSync(join(cwd, ".env"), "utf8").matchAll(/^export (\w+)=(.*)$/gm);
  env = Object.fromEntries([...exports].map(([, name, value]) => [name, value]));
  async function drill(command: string, answer: string): Promise<void> {
    dev.child.stdin.write(`${command}\n`);
    await dev.waitFor("stderr", answer);
  }
  async function send(broker: string, text: string, ...flags: string[]): Promise<void> {
    const args = ["send", "orders.new", text, "--broker", broker, ...flags];
    const { code, stderr } = await runCli(args, { cwd, env });
    expect(code, stderr).toBe(0);
  }

  await send("us", "before");
  await dev.waitFor("stdout", " ok ");
  await drill("fail us lambda", "Failed lambda in us.");
  await send("us", "waiting", "--count", "3");
  // A returning primary checks only older messages. A promotion on AWS takes longer than that, but
  // a local one can be quicker.
  const messagesAreOld = sleep(minRecoveredAgeMs);
  await drill("fail us", "Failed the region of us.");

  expect(await follow(confirm)).toEqual([1]);
  expect(await follow(move)).toEqual([]);
  await send("eu", "during");
  expect(await follow(promote, "--yes")).toEqual([0]);
  await messagesAreOld;
  await drill("restore us", "Restored the region of us.");
  expect(await follow(end)).toEqual([0]);
  await send("us", "after");

  await dev.waitFor("stdout", "billed after");
  dev.child.kill("SIGINT");
  const billed = (await dev.result).stdout.match(/\w+\/Bill \| billed .*/g);
  expect(billed?.toSorted()).toEqual([
    "Eu/Bill | billed during new",
    ...Array(3).fill("Eu/Bill | billed waiting promoted"),
    "Us/Bill | billed after new",
    "Us/Bill | billed before new",
  ]);
});

/** Runs a step's commands, and returns their exit codes. */
async function follow(
  step: RunbookStep | undefined,
  ...flags: string[]
): Promise<(number | null)[]> {
  const codes: (number | null)[] = [];
  for (const [program, ...args] of step?.commands ?? []) {
    expect(program).toBe("spanmq");
    codes.push((await runCli([...args, ...flags], { cwd, env })).code);
  }
  return codes;
}
