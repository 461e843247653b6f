import { execFile } from "node:child_process";
import { cpSync, globSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { isBuiltin } from "node:module";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { App, Stack } from "aws-cdk-lib";
import { type BundlingOptions, OutputFormat } from "aws-cdk-lib/aws-lambda-nodejs";
import { build } from "esbuild";
import { beforeAll, expect, test } from "vitest";
import { sharedPackages } from "../../infra/application/shared-packages.ts";
import { SpanMqFunction } from "../../infra/application/spanmq-function.ts";
import { packageFile } from "../../infra/package-files.ts";
import { createQueueEvent } from "../../local/events/builders.ts";
import manifest from "../../package.json" with { type: "json" };
import { esmFolder, functionEntries, functionFolder } from "../../scripts/package/layout.ts";
import { buildForFunctions, libraryOptions } from "../../scripts/package/library.ts";
import { listen } from "../client/stub-aws.ts";
import { StubAccount } from "../support/frozen-function/stub-account.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const workspace = scratchFolder();
const projectRoot = join(workspace, "project");
const installed = join(projectRoot, "node_modules/spanmq");
const [entry, depsLockFilePath] = [
  join(projectRoot, "handler.mjs"),
  join(projectRoot, "package-lock.json"),
];
let defaultBundle: string;

beforeAll(async () => {
  symlinkSync(packageFile("node_modules"), join(workspace, "node_modules"), "junction");
  cpSync(packageFile("package.json"), join(installed, "package.json"));
  cpSync(join(import.meta.dirname, "programs/shared-sdk.mjs"), entry);
  writeFileSync(depsLockFilePath, "{}");
  await buildForFunctions(join(installed, functionFolder));
  const outdir = join(installed, esmFolder);
  await build({ ...libraryOptions, entryPoints: functionEntries, outdir, write: true });
  defaultBundle = bundle({});
});

/** Returns the file that `SpanMqFunction` would deploy. */
function bundle(bundling: BundlingOptions, outdir = scratchFolder(), root = projectRoot): string {
  const stack = new Stack(new App({ outdir }));
  new SpanMqFunction(stack, "Bill", {
    entry: join(root, "handler.mjs"),
    projectRoot: root,
    depsLockFilePath: join(root, "package-lock.json"),
    bundling,
  });
  return join(outdir, globSync("asset.*/index.*js", { cwd: outdir })[0] ?? "");
}

/** Handles a message, which sends a large one. */
async function expectWorkingFunction(file: string): Promise<void> {
  const brokers = { test: { region: "us-east-1", largeMessages: true } };
  const account = await StubAccount.start({ network: "test", brokers });
  const uploadedBytes: number[] = [];
  const s3 = createServer(async (request, response) => {
    uploadedBytes.push((await buffer(request)).length);
    response.end();
  });
  const env = {
    ...account.getEnvironment(),
    AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${await listen(s3)}`,
  };
  const event = JSON.stringify(createQueueEvent("orders", [{ body: "m" }]));
  const script = `import("${pathToFileURL(file)}")
    .then(({ handler }) => handler(${event}, {}))
    .then((result) => console.log(JSON.stringify(result)))`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--eval", script], { env });
  expect(JSON.parse(stdout)).toEqual({
    batchItemFailures: [],
    // The handler reads its queue's receive limit, and then sends.
    mocked: [expect.stringContaining("q-orders"), expect.stringContaining("ingress")],
    // The send uses the handler's connection, so the configuration is read once.
    traced: ["GetItemCommand"],
    sharesErrors: true,
  });
  expect(uploadedBytes).toEqual([2 ** 21]);
}

test("a function shares its SDK, error classes and connection", () =>
  expectWorkingFunction(defaultBundle));

test("so does a minified ES module", () =>
  expectWorkingFunction(
    bundle({ format: OutputFormat.ESM, minify: true, mainFields: ["module", "main"] }),
  ));

test("so does a function that leaves the SDK to Lambda", async () => {
  const file = bundle({ bundleAwsSDK: false }, join(projectRoot, "cdk.out"));
  expect(readFileSync(file, "utf8")).not.toContain(functionFolder);
  await expectWorkingFunction(file);
});

test("a bundle has the application's zod and SDK core, and no other copy as code", () => {
  const code = readFileSync(defaultBundle, "utf8");
  expect(code).toMatch(/^\/\/ .*node_modules\/zod\//m);
  for (const name of ["\\$ZodType", "parseKnownFiles", "NodeHttpHandler"])
    expect(code.match(new RegExp(`^ *(var )?${name}\\d* = `, "gm")), name).toHaveLength(1);
});

test.for<BundlingOptions>([
  { externalModules: ["zod"] },
  { esbuildArgs: { "--external:zod": true } },
])("a function with %j keeps SpanMQ's own zod", (bundling) => {
  const code = readFileSync(bundle(bundling), "utf8");
  expect([code.includes(esmFolder), code.includes('require("zod")')]).toEqual([true, false]);
});

test("a function handles messages in a project that forces zod 3", async () => {
  const root = join(workspace, "zod-3");
  cpSync(projectRoot, root, { recursive: true });
  const zod = join(root, "node_modules/zod");
  // The package of zod 4 includes the code of zod 3.
  cpSync(packageFile("node_modules/zod/v3"), zod, { recursive: true });
  writeFileSync(join(zod, "package.json"), '{ "version": "3.25.76", "type": "module" }');
  await expectWorkingFunction(bundle({}, scratchFolder(), root));
});

test("synthesis checks each package that only the build for functions imports", () => {
  const ordinary = listImportedPackages(esmFolder);
  const shared = listImportedPackages(functionFolder).filter((name) => !ordinary.includes(name));
  expect(shared.sort()).toEqual(sharedPackages.toSorted());
});

function listImportedPackages(folder: string): string[] {
  const files = globSync("*.js", { cwd: join(installed, folder) });
  const code = files.map((file) => readFileSync(join(installed, folder, file), "utf8")).join();
  const names = code.match(/(?<=(from |import |import\()")(@[\w-]+\/)?[\w-]+(?=["/])/g);
  return [...new Set(names)].filter((name) => !isBuiltin(name));
}

test("every path to a module for functions selects the same build", () => {
  const targets = Object.values<object | string>(manifest.exports).map(Object);
  for (const name of Object.keys(functionEntries))
    for (const target of targets.filter((each) => each.import === `./${esmFolder}/${name}.js`))
      expect(Object.entries(target)[0]).toEqual([
        "spanmq-function",
        { import: `./${functionFolder}/${name}.js` },
      ]);
});

test("the embedded S3 client has its licence notice", () => {
  const notices = readFileSync(join(installed, functionFolder, "THIRD-PARTY-NOTICES.txt"), "utf8");
  expect(notices).toContain("\n@aws-sdk/client-s3 ");
});
