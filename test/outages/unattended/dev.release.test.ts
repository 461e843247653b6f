// A service under `spanmq dev`, in real time, with a `RegionFailover` in each region.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runCli, startCli } from "../../cli/run-cli.ts";
import { createAppProject } from "../../local/app/project.ts";

const { folder: cwd } = createAppProject({
  "network.jsonc": {
    network: "shop",
    brokers: { us: { region: "us-east-1" }, eu: { region: "eu-west-1" } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  },
  "app.mjs": `
    import { App, Duration } from "aws-cdk-lib";
    import { BrokerStack, loadNetworkSync, RegionFailover, SpanMqFunction } from "spanmq/cdk";
    const app = new App();
    const network = loadNetworkSync();
    const waits = { promoteAfter: Duration.minutes(30), endAfter: Duration.minutes(30) };
    const automatic = { ...waits, referenceRegion: "us-west-2" };
    for (const [id, to, from] of [["Us", "us", "eu"], ["Eu", "eu", "us"]]) {
      const stack = new BrokerStack(app, id, { network, broker: to });
      stack.queue("orders").addConsumer(new SpanMqFunction(stack, "Bill", { entry: "bill.ts" }));
      new RegionFailover(stack, "Failover", { network, from, to, automatic });
    }`,
  "bill.ts": `
    import { createHandler } from "spanmq";
    export const handler = createHandler(({ text }) => console.log("billed", text));`,
});

test("fail and restore lead through the whole cycle", { timeout: 900_000 }, async () => {
  const dev = startCli(["dev", "--port", "0", "--write-env", ".env"], { cwd, isInteractive: true });
  await dev.waitFor("stderr", "Press Ctrl-C to stop");
  const exports = readFileSync(join(cwd, ".env"), "utf8").matchAll(/^export (\w+)=(.*)$/gm);
  const env = Object.fromEntries([...exports].map(([, name, value]) => [name, value]));
  const run = async (...args: string[]) => (await runCli(args, { cwd, env })).stdout;
  await expect
    .poll(() => run("status"), { timeout: 120_000, interval: 10_000 })
    .toMatch(/FAILOVER +MODE +NEXT +PRIMARY.*us -> eu +automatic +- +up/s);

  dev.child.stdin.write("fail us lambda\n");
  await dev.waitFor("stderr", "Failed lambda in us.");
  await run("send", "orders", "waiting", "--broker", "us");
  dev.child.stdin.write("fail us\n");
  await dev.waitFor("stdout", '"state":"promoted"');
  dev.child.stdin.write("restore us\n");
  await dev.waitFor("stdout", '"state":"standby"');
  await run("send", "orders", "new", "--broker", "us");
  await dev.waitFor("stdout", "billed new");

  dev.child.kill("SIGINT");
  const { stdout, stderr } = await dev.result;
  expect(stdout.match(/\w+\/Bill \| billed .*/g)).toEqual([
    "Eu/Bill | billed waiting",
    "Us/Bill | billed new",
  ]);
  expect(stdout + stderr).toContain("shortened to 20 seconds");
  // `dev` blocks and reports a call to another host, and warns of one that IAM would deny.
  expect(stdout + stderr).not.toMatch(/amazonaws|does not answer|warning: .*Failover/);
});
