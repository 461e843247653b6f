/**
 * Installs the package once, outside the checkout and on the oldest supported Node. Needs the npm
 * registry. The release tests next to this file cover other installs and whole applications.
 */
import { once } from "node:events";
import {
  existsSync,
  globSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { type BuildOptions, build, transform } from "esbuild";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { functionEntries, maxClientFiles, nodeTarget } from "../../scripts/package/layout.ts";
import { keepInCiIf, runsReleaseTests } from "../support/release-only.ts";
import { network, oldestNode, synth } from "./support/fixtures.ts";
import { Project } from "./support/project.ts";
import { createRelease, type Release } from "./support/release.ts";
import {
  expectWorkingAssembly,
  expectWorkingDev,
  followLambdaGuide,
  runCdkInit,
} from "./support/stock-project.ts";
import { TutorialReader } from "./support/tutorial-reader.ts";
import { readTutorialSteps } from "./support/tutorial-steps.ts";

let workspace: string;
let release: Release;
let project: Project;

beforeAll(async () => {
  workspace = mkdtempSync(join(tmpdir(), "spanmq-package-"));
  release = await createRelease(join(workspace, "source"));
  project = new Project(join(workspace, "oldest node"));
  project.write("package.json", { private: true });
  project.write("orders.json", network);
  await project.useNode(oldestNode);
  expect(await project.run(["node", "--version"])).toBe(`v${oldestNode}`);
  await project.install(
    "--engine-strict",
    release.tarball,
    "@aws-sdk/client-sqs@3",
    "zod@4",
    "@types/node@26",
  );
});

afterAll(() => rmSync(workspace, { recursive: true, force: true }));

describe("the tarball", () => {
  test("passes publint", async () => {
    expect(await release.source.run(["npm", "run", "publint", "--", release.tarball])).toContain(
      "All good",
    );
  });

  test("contains the schema and the docs, and no tests, source maps or TypeScript source", async () => {
    const files = (await release.source.run(["tar", "-tzf", release.tarball])).split("\n");
    expect(files).toContain("package/docs/network.schema.json");
    expect(files).toContain("package/docs/guides/plain-sdk.md");
    expect(files).toContain("package/dist/reference/README.md");
    expect(files).toContain("package/dist/reference/spanmq/admin/README.md");
    const source = files.filter((file) => /\/(test|bench)\/|(?<!\.d)\.ts$|\.map$/.test(file));
    expect(source.filter((file) => !file.startsWith("package/examples/"))).toEqual([]);
  });
});

describe("a client-only project that has its own AWS SDK and zod", () => {
  test("has one copy of each SDK package and of zod", () => {
    const installed = Object.keys(JSON.parse(project.read("package-lock.json")).packages);
    expect(installed).toContain("node_modules/spanmq");
    const nested = /\/node_modules\/(@aws-sdk|@smithy|zod)\b/;
    expect(installed.filter((folder) => nested.test(folder))).toEqual([]);
  });

  test.for(["aws-cdk-lib", "constructs", "esbuild", "fauxqs", "dynalite"])(
    "does not install %s",
    (name) => {
      expect(existsSync(project.path(`node_modules/${name}`))).toBe(false);
    },
  );

  test.for(["await import", "require"])("shares classes between entries with %s", async (load) => {
    const script = `(async () => {
      const { SpanMqError } = ${load}("spanmq");
      const { connectAdmin } = ${load}("spanmq/admin");
      const options = { network: "", broker: "us", region: "us-east-1" };
      await connectAdmin(options).catch((error) => console.log(error instanceof SpanMqError));
    })()`;
    expect(await project.run(["node", "--eval", script])).toBe("true");
  });

  test.for(["import", "require"])("loads only what the client needs with %s", async (load) => {
    const loaded = await listLoaded(`${load}("spanmq")`);
    expect(loaded.filter((url) => url.includes("/spanmq/dist/")).length).toBeLessThanOrEqual(
      maxClientFiles,
    );
    expect(new Set(loaded.join().match(/(?<=@aws-sdk\/client-)\w+/g))).toEqual(
      new Set(["dynamodb", "sns", "sqs"]),
    );
    expect(loaded.filter((url) => /emulators|\/zod\/|undici/.test(url))).toEqual([]);
  });

  test("loads no AWS SDK with spanmq/core", async () => {
    expect((await listLoaded('import("spanmq/core")')).join()).not.toMatch(/@aws-sdk|@smithy/);
  });

  test.for<[string, BuildOptions]>([
    ["handler.cjs", { format: "cjs" }],
    ["handler.mjs", { format: "esm", mainFields: ["module", "main"] }],
  ])("bundles the client into %s", async ([file, options]) => {
    const contents = 'import * as spanmq from "spanmq"; console.log(typeof spanmq.onceInLambda);';
    const outfile = join(workspace, file); // No node_modules is in reach there.
    const stdin = { contents, resolveDir: project.folder };
    await build({ ...options, stdin, outfile, bundle: true, platform: "node" });
    expect(await project.run(["node", outfile])).toBe("function");
  });

  test.for<string[]>([[], ["spanmq-function"]])(
    "loads in a function with an older runtime, with the conditions %j",
    async (conditions) => {
      const version = `${nodeTarget.replace("node", "")}.0`;
      const runtime = new Project(join(workspace, "function"));
      await runtime.useNode(version);
      const contents = Object.keys(functionEntries)
        .map((name) => `export * as ${name} from "spanmq${name === "client" ? "" : `/${name}`}";`)
        .join("\n");
      await build({
        stdin: { contents, resolveDir: project.folder },
        outfile: runtime.path("handler.cjs"),
        conditions,
        bundle: true,
        platform: "node",
      });
      const script = '[process.version, typeof require("./handler.cjs").client.connect].join()';
      expect(await runtime.run(["node", "--print", script])).toBe(`v${version},function`);
    },
  );

  test("has handlers whose stack traces name their functions", async () => {
    const script = `import("./node_modules/spanmq/dist/lambda/dispatch/index.mjs")
      .then(({ handler }) => handler({ Records: [] }, {}))
      .catch(({ stack }) => console.log(stack))`;
    expect(await project.run([process.execPath, "--eval", script])).toMatch(
      /AwsSetupError: no AWS region.*\n +at readAwsSetup \(.*\n +at readEnvironment \(/,
    );
  });

  test("has no import() in CommonJS, which Jest lacks, except one with a fallback", async () => {
    const folder = project.path("node_modules/spanmq/dist");
    const imports: string[] = [];
    for (const file of globSync(["cjs/*.js", "emulators/*.cjs"], { cwd: folder })) {
      const source = readFileSync(join(folder, file), "utf8");
      if (!/\bimport\s*\(/.test(source)) continue;
      // esbuild converts each real import(), and none in a comment or a string.
      const { code } = await transform(source, { supported: { "dynamic-import": false } });
      imports.push(...(code.match(/.*Promise\.resolve\(\)\.then\(\(\) => __toESM\(.*/g) ?? []));
    }
    expect(imports).toEqual([expect.stringMatching(/return await .*pathToFileURL\)\(path\)/)]);
  });

  test("compiles a typed client in both module formats without skipLibCheck", async () => {
    const files = ["typed.mts", "typed.cts"];
    for (const file of files) project.addProgram("typed-client.ts.txt", file);
    const tsc = release.source.path("node_modules/typescript/bin/tsc");
    const flags = ["--strict", "--noEmit", "--module", "nodenext", "--types", "node"];
    expect(await project.run([process.execPath, tsc, ...flags, ...files])).toBe("");
  });

  test("checks a network file", async () => {
    expect(await project.run(["spanmq", "check", "orders.json"])).toContain("is valid");
  });

  test.for([
    ["spanmq", "local", "orders.json", "--port", "0"],
    ["spanmq", "demo"],
    ["node", "--eval", 'require("spanmq/testing").startNetwork("orders.json")'],
  ])("%s %s says what to install", async (command) => {
    await expect(project.run(command)).rejects.toThrow(
      "npm install --save-dev aws-cdk-lib constructs",
    );
  });

  test.for([
    ["emulators", "fauxqs"],
    ["emulators", "dynalite"],
    ["console", "preact"],
    ["console", "@dagrejs/dagre"],
    ["esm", "hono"],
    ["esm", "zod"],
    ["cjs", "zod"],
    ["esm", "@smithy/core"],
    ["cjs", "@smithy/core"],
    ["esm", "p-limit"],
    ["cjs", "@middy/core"],
    ["lambda/dispatch", "@aws-sdk/client-sqs"],
    ["gateway", "rhea"],
  ])("dist/%s has a licence notice for %s", ([folder, name]) => {
    expect(project.read(`node_modules/spanmq/dist/${folder}/THIRD-PARTY-NOTICES.txt`)).toContain(
      `\n${name} `,
    );
  });
});

describe("that project with the CDK", () => {
  beforeAll(() => {
    // Links save installing the CDK's thousands of files.
    for (const name of ["aws-cdk-lib", "constructs", ".bin/cdk"])
      symlinkSync(
        release.source.path(`node_modules/${name}`),
        project.path(`node_modules/${name}`),
      );
    rmSync(project.path("package-lock.json"));
  });

  test("loads every compiled module, so each Node API that they import exists", async () => {
    const folder = "./node_modules/spanmq/dist/esm";
    const modules = readdirSync(project.path(folder)).filter(
      (name) => name.endsWith(".js") && name !== "spanmq.js",
    );
    expect(modules).toContain("client.js");
    project.write("load-all.mjs", modules.map((name) => `import "${folder}/${name}";`).join("\n"));
    await expect(project.run(["node", "load-all.mjs"])).resolves.toBe("");
  });

  test.runIf(runsReleaseTests)(
    "compiles every entry point in both module formats with the oldest supported types",
    async () => {
      const tools = new Project(join(workspace, "oldest types"));
      tools.write("package.json", { private: true });
      await tools.install("typescript@5.9", "@types/node@20");
      const imports = Object.keys(manifest.exports)
        .filter((path) => !path.endsWith(".json") && !path.includes("*"))
        .map((path, index) => `export * as entry${index} from "spanmq${path.slice(1)}";`);
      const files = ["entries.mts", "entries.cts"];
      for (const file of files) project.write(file, imports.join("\n"));
      project.addProgram("typed-client.ts.txt", "typed.mts");
      const tsc = tools.path("node_modules/typescript/bin/tsc");
      const flags = ["--strict", "--noEmit", "--module", "nodenext", "--target", "es2022"];
      const types = ["--types", "node", "--typeRoots", tools.path("node_modules/@types")];
      expect(
        await project.run([process.execPath, tsc, ...flags, ...types, ...files, "typed.mts"]),
      ).toBe("");
    },
  );

  test("synthesises the app of spanmq init without esbuild or a lock file", async () => {
    expect(existsSync(project.path("node_modules/esbuild"))).toBe(false);
    await project.run(["spanmq", "init"]);
    await project.run([...synth, "--output", "../assembly"]);

    // The assets load on Lambda's Node version, with no node_modules in reach.
    const assembly = new Project(join(workspace, "assembly"));
    const handlers = readdirSync(assembly.folder)
      .map((name) => `./${name}/index.mjs`)
      .filter((file) => existsSync(assembly.path(file)));
    expect(handlers).toHaveLength(3);
    for (const file of handlers) {
      const script = `import("${file}").then(({ handler }) => console.log(typeof handler))`;
      expect(await assembly.run([process.execPath, "--eval", script])).toBe("function");
    }
  });

  test("synthesises a gateway whose bundle runs without node_modules", async () => {
    project.addProgram("gateway-app.cjs");
    await project.run(["node", "gateway-app.cjs", "../gateway-assembly"]);
    const assembly = new Project(join(workspace, "gateway-assembly"));
    // The task's role can read only assets with this extension.
    const [bundle = ""] = globSync("asset.*.mjs", { cwd: assembly.folder });
    expect(assembly.read("Messaging.template.json")).toContain(bundle.replace("asset.", "/"));
    const help = await assembly.run([process.execPath, bundle, "gateway", "--help"]);
    expect(help).toContain("--openwire-port");
  });

  test("synthesises a sidecar whose Docker context runs without node_modules", async () => {
    project.addProgram("sidecar-app.cjs");
    await project.run(["node", "sidecar-app.cjs", "../sidecar-assembly"]);
    const assembly = new Project(join(workspace, "sidecar-assembly"));
    const [context = ""] = globSync("asset.*", { cwd: assembly.folder });
    const copied = /^COPY \S+ (.*) \/app\/$/m.exec(assembly.read(`${context}/Dockerfile`))?.[1];
    const files = globSync("*", { cwd: join(assembly.folder, context) });
    expect(files.toSorted()).toEqual(`Dockerfile ${copied}`.split(" ").toSorted());
    const help = await assembly.run([process.execPath, `${context}/sidecar.mjs`, "sqs", "--help"]);
    expect(help).toContain("--sqs-port");
  });

  test("spanmq local replicates both ways between a plain-SDK process and a client process", async () => {
    project.addProgram("plain-sdk.mjs");
    project.addProgram("client.mjs");
    const local = project.start(["spanmq", "local", "orders.json", "--port", "0", "--json"]);
    onTestFinished(() => void local.kill("SIGKILL"));
    const errors = text(local.stderr);
    const exit = once(local, "exit");
    const ready = await createInterface(local.stdout)[Symbol.asyncIterator]().next();
    if (ready.done) throw new Error(`spanmq local did not start:\n${await errors}`);
    const { environment, consoleUrl } = JSON.parse(ready.value);
    expect(await (await fetch(new URL("/main.js", consoleUrl))).text()).toContain("Topology");
    const status = await fetch(new URL("/api/status", consoleUrl), {
      method: "POST",
      headers: { authorization: `Bearer ${consoleUrl.split("#token=")[1]}` },
      body: "{}",
    });
    expect(await status.json()).toMatchObject({ network: "orders" });

    const [order, receipt] = await Promise.all([
      project.run(["node", "client.mjs"], environment),
      project.run(["node", "plain-sdk.mjs"], environment),
    ]);
    expect(JSON.parse(order)).toEqual({ text: "order 1", brokerPath: ["us"] });
    expect(receipt).toBe("receipt for order 1");

    local.kill("SIGINT");
    expect(await exit).toEqual([0, null]);
  });
});

describe("an unchanged project from cdk init, with the Lambda guide's code", () => {
  let stock: Project;

  beforeAll(async () => {
    stock = await runCdkInit(join(workspace, "stock"), release);
    await stock.install(release.tarball, "zod", "esbuild");
    await followLambdaGuide(stock);
  });

  test("builds, and passes its Jest tests", async () => {
    await stock.run(["npm", "run", "build"]);
    expect(JSON.parse(await stock.run(["jest", "--json"]))).toMatchObject({ numPassedTests: 2 });
  });

  test("synthesises without a warning", () => expectWorkingAssembly(stock));

  // The tutorial also runs the packed `spanmq dev`.
  test.runIf(runsReleaseTests)("runs under spanmq dev", () => expectWorkingDev(stock));

  test("lends its packages to the tutorial, whose local steps work as printed", async () => {
    const steps = readTutorialSteps();
    expect(steps).toContainEqual({ kind: "stop" });
    const reader = new TutorialReader(join(workspace, "tutorial"), stock);
    for (const step of steps) await reader.follow(step);
    expect(reader.billedOrders.toSorted()).toEqual(["o-1", "o-2", "o-3", "o-4", "o-5", "o-6"]);
  });

  // One entry at a time, because the compiler also finds a type through any other that is imported.
  test.for(Object.keys(manifest.exports).filter((path) => /^\.(\/\w+)?$/.test(path)))(
    "can declare the types that entry point %s names, in both module formats",
    async (path, { skip }) => {
      keepInCiIf(path === "./admin", skip);
      const template = readFileSync("test/package/programs/inferred-types.ts.txt", "utf8");
      const files = ["inferred.mts", "inferred.cts"];
      onTestFinished(() => rmSync(stock.path("inferred"), { recursive: true }));
      for (const file of files)
        stock.write(`inferred/${file}`, template.replace("ENTRY", `spanmq${path.slice(1)}`));
      stock.write("inferred/tsconfig.json", { extends: "../tsconfig.json", files });
      expect(await stock.run(["tsc", "-p", "inferred"])).toBe("");
    },
  );
});

/** Lists the files and internal modules that an expression loads, on the Node of the tests. */
async function listLoaded(expression: string): Promise<string[]> {
  project.write(
    "list-loaded.cjs",
    `const urls = [];
    require("node:module").registerHooks({
      load(url, context, next) {
        urls.push(url);
        return next(url, context);
      },
    });
    const print = () => console.log(JSON.stringify([...urls, ...process.moduleLoadList]));
    Promise.resolve(${expression}).then(print);`,
  );
  return JSON.parse(await project.run([process.execPath, "list-loaded.cjs"]));
}
