import { once } from "node:events";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { readCodeBlocks } from "../../support/code-blocks.ts";
import { synth } from "./fixtures.ts";
import { Project } from "./project.ts";
import type { Release } from "./release.ts";

const guide = "docs/guides/lambda-consumer.md";

export const guideFiles = [
  "bin/app.ts",
  "src/orders.ts",
  "src/bill.ts",
  "src/checkout.ts",
  "test/bill.test.ts",
];

/** Runs the real `cdk init` in `parent`/app, without installing anything. */
export async function runCdkInit(parent: string, release: Release): Promise<Project> {
  const project = new Project(join(parent, "app"));
  const cdk = release.source.path("node_modules/.bin/cdk");
  await project.run([cdk, "init", "--language", "typescript", "--generate-only", "--no-notices"]);
  // The project pins this CLI, which cannot read the assemblies of every later library.
  const library = `dependencies.aws-cdk-lib=${manifest.devDependencies["aws-cdk-lib"]}`;
  await project.run(["npm", "pkg", "set", library]);
  return project;
}

/** Runs `spanmq init`, and adds the Lambda guide's code as printed. */
export async function followLambdaGuide(project: Project): Promise<void> {
  const report = JSON.parse(await project.run(["spanmq", "init", "--json"]));
  expect(report).toMatchObject({ created: ["network.jsonc"], appFile: "bin/app.ts" });
  const links =
    /^"links".*/m.exec(readFileSync(guide, "utf8"))?.[0] ?? expect.fail("the guide has no links");
  project.write("network.jsonc", project.read("network.jsonc").replace(/^ +"links".*/m, links));
  const app = project.read("bin/app.ts");
  // The guide repeats the lines that init prints, so they compile in a copy of the app.
  project.write("bin/printed.ts", app + report.linesToAdd.join("\n"));
  const blocks = readCodeBlocks(guide);
  for (const name of guideFiles) {
    const code = blocks.get(name) ?? expect.fail(`the guide has no ${name}`);
    project.write(name, name === "bin/app.ts" ? app + code : code);
  }
}

/** Synthesises the guide's app, and loads its consumer with no node_modules in reach. */
export async function expectWorkingAssembly(project: Project): Promise<void> {
  const assembly = new Project(project.path("../assembly"));
  await project.run([...synth, "--strict", "--output", assembly.folder]);
  expect(assembly.read("Eu.template.json")).toContain("countsFailures");
  const bundle = globSync("*/index.js", { cwd: assembly.folder }).find((file) =>
    assembly.read(file).includes("`billed "),
  );
  const script = `typeof require("./${bundle}").handler`;
  expect(await assembly.run([process.execPath, "--print", script])).toBe("function");
}

/** Runs the guide's app with `spanmq dev`, and sends an order, which its own region bills. */
export async function expectWorkingDev(project: Project): Promise<void> {
  const dev = project.start(["spanmq", "dev", "--port", "0", "--json"]);
  onTestFinished(() => void dev.kill("SIGKILL"));
  const exit = once(dev, "exit");
  const summary = once(createInterface(dev.stdout), "line");
  let output = "";
  for await (const line of createInterface(dev.stderr)) {
    output += `${line}\n`;
    if (/queue:\/\/orders\.new|cannot be loaded/.test(line)) dev.kill("SIGINT");
    if (!line.includes("Press Ctrl-C")) continue;
    const { environment } = JSON.parse((await summary)[0]);
    await project.run(["spanmq", "send", "orders.new", '{"id":"o-1","amount":25}'], environment);
  }
  expect(output).toMatch(/us +Us\/Bill +queue:\/\/orders\.new +ok/);
  expect(output).not.toContain("do not run locally");
  expect(await exit).toEqual([0, null]);
}
