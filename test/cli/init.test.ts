import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import recommendedFlags from "aws-cdk-lib/recommended-feature-flags.json" with { type: "json" };
import { Command } from "commander";
import { parse } from "jsonc-parser";
import { describe, expect, test, vi } from "vitest";
import { addInitCommand } from "../../cli/project/init.ts";
import { loadNetworkFile } from "../../infra/config/load-file.ts";
import { packageFile } from "../../infra/package-files.ts";
import { folderWith } from "../support/folder-with.ts";

const cdkProject = {
  "cdk.json": '\ufeff{ "app": "npx tsc && npx tsx shop.ts" }',
  "shop.ts": 'import * as cdk from "aws-cdk-lib";\nconst shop = new cdk.App();',
  "package.json": "{}",
};

/** Runs the command, and returns what it printed. */
async function init(folder: string, ...flags: string[]): Promise<string> {
  using write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  const program = new Command().exitOverride().configureOutput({ writeErr() {} });
  addInitCommand(program);
  await program.parseAsync(["init", folder, ...flags], { from: "user" });
  return write.mock.calls.map(([text]) => text).join("");
}

function readFiles(folder: string): Record<string, string> {
  return Object.fromEntries(
    readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]),
  );
}

test.for<[string[], string, string]>([
  [[], "us-east-1", "eu-west-1"],
  [["--region", "eu-north-1"], "eu-north-1", "eu-north-1"],
  [["--region", "US-East-2, eu-north-1"], "us-east-2", "eu-north-1"],
  [["--region", "us-east-2", "--region", "eu-north-1"], "us-east-2", "eu-north-1"],
])("init %j writes and prints the regions %s and %s", async ([flags, us, eu]) => {
  const folder = folderWith({});
  expect(await init(folder, ...flags)).toContain(`us is in ${us}, and broker eu is in ${eu}`);
  const { brokers } = await loadNetworkFile(join(folder, "network.jsonc"), {
    account: "123456789012",
  });
  expect(brokers.map(({ region }) => region)).toEqual([us, eu]);
});

test.for<[string, Record<string, string>, string]>([
  ["--region Stockholm", {}, "one or two AWS regions"],
  ["--region us-east-1,us-east-2,us-west-2", {}, "one or two AWS regions"],
  ["--region us-east-1,cn-north-1", {}, "partition"],
  ["--region eu-north-1", { "network.json": "{}" }, "Edit its regions"],
  ["--template servce", {}, "network, service"],
  ["--template service", cdkProject, "existing cdk.json"],
])("init %s fails without writing a file", async ([flags, files, error]) => {
  const folder = folderWith(files);
  await expect(init(folder, ...flags.split(" "))).rejects.toThrow(error);
  expect(readFiles(folder)).toEqual(files);
});

describe("in a CDK project, init", () => {
  test("adds only the network file, and prints the lines to add", async () => {
    const folder = folderWith(cdkProject);
    expect(await init(folder)).toMatch(
      /shop\.ts.*\n.*import.*\n.*loadNetworkSync\(\);\n.*new BrokerStack\(shop, "Us".*\n.*"Eu"/,
    );
    expect(readFiles(folder)).toEqual({ ...cdkProject, "network.jsonc": expect.any(String) });
  });

  test.for<[Record<string, string>, string]>([
    [{ "shop.ts": 'const cdk = require("aws-cdk-lib");' }, 'require("spanmq/cdk")'],
    [{ "network.json": "{}" }, "buildNetwork(shop, loadNetworkSync())"],
    [{ "network.ts": "" }, "readNetwork(network)"],
    [{ "pnpm-lock.yaml": "" }, "pnpm add --save-dev esbuild"],
    [{ "cdk.json": '{ "app": "python3 app.py" }' }, '--app "node app.mjs"'],
  ])("adapts to %j", async ([files, text]) => {
    expect(await init(folderWith({ ...cdkProject, ...files }))).toContain(text);
  });

  test("writes a separate app with --template network", async () => {
    expect(await init(folderWith(cdkProject), "--template", "network")).toMatch(
      /Created .*app.mjs/,
    );
  });
});

test.for([
  [{}, []],
  [{}, ["--template", "service"]],
  [{ "app.mjs": "" }, []],
  [cdkProject, []],
] as const)("prints its advice apart from the commands to paste (%#)", async ([files, flags]) => {
  const output = await init(folderWith(files), ...flags);
  expect(output).toMatch(/Next steps.*:\n( {2}np[mx] [^#\n]+\n)+\n.*not on the npm registry/);
});

test.for(["network", "service"])("a second init adds nothing to the %s template", async (name) => {
  const folder = folderWith({});
  await init(folder, "--template", name);
  for (const flags of [[], ["--template", name]])
    expect(JSON.parse(await init(folder, "--json", ...flags))).toMatchObject({
      created: [],
      linesToAdd: [],
    });
});

test.for(["network", "service"])(
  "the %s template has every feature flag that the installed CDK recommends",
  async (name) => {
    const folder = folderWith({});
    await init(folder, "--template", name);
    const { context } = JSON.parse(readFileSync(join(folder, "cdk.json"), "utf8"));
    expect(context).toEqual(recommendedFlags);
  },
);

test("the service template names the packages that an existing package.json lacks", async () => {
  const output = await init(folderWith({ "package.json": "{}" }), "--template", "service");
  expect(output).toMatch(/npm install zod\n.*esbuild tsx typescript\n.*\n.*spanmq dev/);
});

test("the service template has the example's network, and says that it copies messages", async () => {
  const folder = folderWith({});
  await init(folder, "--template", "service");
  const text = readFileSync(join(folder, "network.jsonc"), "utf8");
  const { $schema: _, ...network } = parse(text);
  expect(network).toEqual(parse(readFileSync("examples/service/network.jsonc", "utf8")));
  expect(text).toMatch(/copies .* to the other region.*\n.*"standby": "sync"/);
});

test("plain init offers a standby in a comment, and links to the costs page", async () => {
  const folder = folderWith({});
  await init(folder);
  const text = readFileSync(join(folder, "network.jsonc"), "utf8");
  expect(parse(text).links).toEqual(["us <-> eu"]);
  const edited = text.replace(/^ +"links".*/m, "").replace('// "links"', '"links"');
  expect(parse(edited).links).toEqual([{ link: "us <-> eu", standby: "sync" }]);

  // A price in the user's file would go stale.
  expect(text).not.toMatch(/\$\d/);
  const [, page = "none"] = /node_modules\/spanmq\/(\S+costs\.md)/.exec(text) ?? [];
  expect(existsSync(packageFile(page))).toBe(true);
});

test.for<[Record<string, string>, string]>([
  [{}, "npm test"],
  [{ "package.json": '{ "scripts": { "test": "jest" } }' }, "npx tsx --test src/*.test.ts"],
])("beside the files %j, the service template suggests %s", async ([files, command]) => {
  const report = JSON.parse(await init(folderWith(files), "--template", "service", "--json"));
  expect(report.nextSteps).toContain(command);
});
