// Runs each example that is a CDK app, as `spanmq dev` would.
import { cpSync, existsSync, globSync, writeFileSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { expect, test, vi } from "vitest";
import { defaultRegions, renderNetwork } from "../../cli/project/project-template.ts";
import { connect } from "../../client/index.ts";
import { type LocalApp, startNetwork } from "../../local/index.ts";
import { createAppProject } from "../local/app/project.ts";
import { dayMs } from "../support/durations.ts";
import { longWait } from "../support/eventually.ts";
import { startExample } from "./start-example.ts";

interface Flow {
  readonly start: (app: LocalApp) => Promise<unknown>;
  readonly prints: readonly string[];
}

const body = JSON.stringify({ id: "o-1", email: "ada@example.com", amount: 25 });
const post = (app: LocalApp, path: string, body: string | Uint8Array<ArrayBuffer>) =>
  fetch(`${app.outputs.Us?.ApiUrl}${path}`, { method: "POST", body });
const send = async (app: LocalApp, queue: string) => (await app.connect("us")).send(queue, body);

/** `checkout` has its own story. The other examples have only containers, which do not run locally. */
const flows: Record<string, Flow> = {
  service: { start: (app) => post(app, "", body), prints: ["billed 25"] },
  orders: {
    async start(app) {
      await post(app, "orders", body);
      await post(app, "orders/o-1/attachments", new Uint8Array(3_000_000));
      await app.tickNow("us");
      await app.skipTime(dayMs);
    },
    prints: ["invoiced 25", "archived 3000000", "reminded ada", "tracked o-1"],
  },
  "data-residency": {
    async start(app) {
      const env = app.environmentFor("eu-west-1");
      await using clinic = await connect({ network: "patients", broker: "clinic", env });
      await clinic.send("admissions", JSON.stringify({ caseId: "c-1", amount: 25, name: "Ada" }));
    },
    prints: ['billed {"caseId":"c-1","amount":25}'],
  },
  "aws-events": { start: (app) => send(app, "signups"), prints: ["received"] },
  "other-team": { start: (app) => send(app, "orders.new"), prints: ["billing"] },
};

for (const file of globSync("examples/*/app.{ts,mjs}")) {
  const name = basename(dirname(file));
  test(`${name} runs without a warning`, async () => {
    const { folder, write } = createAppProject({});
    cpSync(dirname(file), folder, { recursive: true });
    write("cdk.json", { app: `"${process.execPath}" ${basename(file)}` });
    // This example uses the project's own network.
    const networkFile = join(folder, "network.jsonc");
    if (!existsSync(networkFile)) writeFileSync(networkFile, renderNetwork(defaultRegions));
    const lines: string[] = [];
    await using app = await startNetwork({
      app: folder,
      onHandlerOutput: (line) => lines.push(line),
    });
    expect(await app.waitForRouting(120_000)).toEqual([]);
    await flows[name]?.start(app);
    for (const text of flows[name]?.prints ?? [])
      await vi.waitFor(() => expect(lines.join("\n")).toContain(text), longWait);
    expect(app.warnings).toEqual([]);
    expect(lines.filter((line) => line.includes("not checked"))).toEqual([]);
  }, 400_000);
}

test("checkout's story passes its own checks", { timeout: 400_000 }, async () => {
  const { folder } = createAppProject({});
  cpSync("examples/checkout", folder, { recursive: true });
  const PATH = [dirname(process.execPath), process.env.PATH].join(delimiter);
  const story = startExample("checkout/story.mjs", folder, { PATH }, "operator");
  expect(await story.exitCode, story.output()).toBe(0);
  expect(story.output()).toContain("expired o-5");
});
