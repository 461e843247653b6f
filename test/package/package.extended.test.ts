/** Installs the package into projects outside the checkout. Needs git and the npm registry. */
import { once } from "node:events";
import {
  cpSync,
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
import { App } from "aws-cdk-lib";
import { build, transform } from "esbuild";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import ordersManifest from "../../examples/orders/package.json" with { type: "json" };
import { buildNetwork, defineNetwork, readNetwork } from "../../infra/index.ts";
import manifest from "../../package.json" with { type: "json" };
import { runsReleaseTests } from "../support/release-only.ts";
import { Project } from "./support/project.ts";
import { createRelease, type Release } from "./support/release.ts";

const network = defineNetwork({
  network: "orders",
  brokers: {
    us: { region: "us-east-1", consumers: [{ destination: "queue://receipts" }] },
    eu: { region: "eu-west-1" },
  },
  links: ["us <-> eu"],
  jmsBridges: [
    {
      name: "mail",
      source: { broker: "us", destination: "queue://outbox" },
      target: { broker: "eu", destination: "queue://inbox" },
      qualityOfServiceMode: "DUPLICATES_OK",
    },
  ],
});

const oldestNode = manifest.engines.node.match(/\d+\.\d+\.\d+/)?.[0] ?? expect.fail("no engines");
const cdkPackages = (["aws-cdk", "aws-cdk-lib", "constructs"] as const).map(
  (name) => `${name}@${manifest.devDependencies[name]}`,
);
/** What examples/orders needs beyond the packages of a new CDK app. */
const ordersPackages = Object.entries({
  ...ordersManifest.dependencies,
  esbuild: ordersManifest.devDependencies.esbuild,
})
  .filter(([name]) => name !== "spanmq")
  .map(([name, version]) => `${name}@${version}`);
const synth = ["cdk", "synth", "--quiet", "--no-notices", "--no-lookups"];

let workspace: string;
let release: Release;

beforeAll(async () => {
  workspace = mkdtempSync(join(tmpdir(), "spanmq-package-"));
  release = await createRelease(join(workspace, "source"));
});

afterAll(() => rmSync(workspace, { recursive: true, force: true }));

describe("the tarball", () => {
  test("passes publint", async () => {
    expect(await release.source.run(["npm", "run", "publint", "--", release.tarball])).toContain(
      "All good",
    );
  });

  test("contains the schema and the docs, and no tests or TypeScript source", async () => {
    const files = (await release.source.run(["tar", "-tzf", release.tarball])).split("\n");
    expect(files).toContain("package/docs/network.schema.json");
    expect(files).toContain("package/docs/guides/plain-sdk.md");
    const source = files.filter((file) => /\/(test|bench)\/|(?<!\.d)\.ts$/.test(file));
    expect(source.filter((file) => !file.startsWith("package/examples/"))).toEqual([]);
  });
});

describe("a client-only project that has its own AWS SDK and zod", () => {
  let project: Project;

  beforeAll(async () => {
    project = new Project(join(workspace, "client"));
    project.write("package.json", { private: true });
    project.write("orders.json", network);
    await project.install(release.tarball, "@aws-sdk/client-sqs@3", "zod@4", "@types/node@24");
  });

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

  test.for(["await import", "require"])(
    "loads the client with %s, and no emulator with it",
    async (load) => {
      const script = `(async () => {
      const { connect } = ${load}("spanmq");
      console.log(typeof connect, Object.keys(require.cache).filter((file) => file.includes("emulators")));
    })()`;
      expect(await project.run(["node", "--eval", script])).toBe("function []");
    },
  );

  test("bundles the client into a CommonJS file, as NodejsFunction does", async () => {
    project.write(
      "handler.mjs",
      'import * as spanmq from "spanmq"; console.log(typeof spanmq.onceInLambda);',
    );
    await build({
      entryPoints: [project.path("handler.mjs")],
      outfile: project.path("handler.cjs"),
      bundle: true,
      platform: "node",
    });
    expect(await project.run(["node", "handler.cjs"])).toBe("function");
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
    expect(await project.run(["node", tsc, ...flags, ...files])).toBe("");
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
    ["esm", "p-limit"],
    ["cjs", "@middy/core"],
    ["lambda/dispatch", "@aws-sdk/client-sqs"],
  ])("dist/%s has a licence notice for %s", ([folder, name]) => {
    expect(project.read(`node_modules/spanmq/dist/${folder}/THIRD-PARTY-NOTICES.txt`)).toContain(
      `\n${name} `,
    );
  });
});

describe("an app made by cdk init", () => {
  let project: Project;

  beforeAll(async () => {
    project = new Project(join(workspace, "app"));
    await project.run([
      release.source.path("node_modules/.bin/cdk"),
      "init",
      "--language",
      "typescript",
      "--generate-only",
      "--no-notices",
    ]);
    project.addProgram("cdk-app.ts.txt", "bin/app.ts");
    project.addProgram("jest-test.ts.txt", "test/app.test.ts");
    await project.install(release.tarball, ...cdkPackages, ...ordersPackages);
  });

  test.for(runsReleaseTests ? ["commonjs", "module"] : ["commonjs"])(
    "of type %s compiles, and synthesises the same resources as the source",
    async (type) => {
      const original = project.read("package.json");
      onTestFinished(() => project.write("package.json", original));
      project.write("package.json", { ...JSON.parse(original), type });
      await project.run(
        [...synth, "--no-path-metadata", "--no-asset-metadata", "--no-version-reporting"],
        {
          NETWORK: JSON.stringify(network),
        },
      );

      const context = {
        ...JSON.parse(project.read("cdk.json")).context,
        "aws:cdk:bundling-stacks": [],
      };
      const app = new App({ outdir: join(workspace, `expected-${type}`), context });
      buildNetwork(app, readNetwork(network));
      const { stacks } = app.synth();
      expect(stacks).toHaveLength(2);
      for (const { templateFile, template } of stacks) {
        expect(parseResources(project.read(`cdk.out/${templateFile}`))).toEqual(
          parseResources(JSON.stringify(template)),
        );
      }
    },
  );

  test("uses SpanMQ in its Jest tests", async () => {
    expect(JSON.parse(await project.run(["jest", "--json"]))).toMatchObject({
      success: true,
      numPassedTests: 2,
    });
  });

  describe.concurrent("lends its packages to the installed examples/orders, which", () => {
    let orders: Project;

    beforeAll(() => {
      orders = new Project(join(workspace, "orders"));
      cpSync(project.path("node_modules/spanmq/examples/orders"), orders.folder, {
        recursive: true,
      });
      cpSync(project.path("package-lock.json"), orders.path("package-lock.json"));
      symlinkSync(project.path("node_modules"), orders.path("node_modules"));
      orders.useCurrentNode();
    });

    test("compiles and passes its unit tests", async () => {
      await orders.run(["npm", "run", "types"]);
      expect(await orders.run(["npm", "test"])).toMatch(/pass 5\b/);
    });

    test("synthesises functions that load without node_modules", async () => {
      await orders.run([...synth, "--output", "../orders-assembly"]);
      const assembly = new Project(join(workspace, "orders-assembly"));
      const [consumers, api] = ["over the credit limit", "accepted an attachment"].map((text) =>
        globSync("*/index.mjs", { cwd: assembly.folder }).find((file) =>
          assembly.read(file).includes(text),
        ),
      );
      const load = (file?: string) =>
        assembly.run([
          process.execPath,
          "--eval",
          `import("./${file}").then((m) => console.log(...Object.keys(m)))`,
        ]);
      expect(await load(consumers)).toBe("archive bill remind");
      await expect(load(api)).rejects.toThrow("set SPANMQ_NETWORK");
    });

    test("handles each message once, in its sender's trace, and survives the loss of us", async () => {
      const output = await orders.run(["npm", "start"]);
      const findTraces = (text: string) =>
        [...output.matchAll(new RegExp(`trace ([0-9a-f]{8})\\] ${text}`, "g"))].map(([, id]) => id);
      expect(findTraces("accepted o-1")).toHaveLength(2);
      for (const [sent, handled] of [
        ["accepted o-1", "billed 25 for o-1"],
        ["accepted o-1", "reminded ada@example.com of o-1"],
        ["accepted an attachment", "archived 3000000 bytes for o-1"],
        ["accepted o-2", "billed 25 for o-2"],
        ["accepted o-2", "reminded ada@example.com of o-2"],
      ] as const)
        expect(findTraces(handled), output).toEqual([expect.toBeOneOf(findTraces(sent))]);
    });
  });
});

describe(`a project on Node ${oldestNode}, the oldest supported version`, () => {
  let project: Project;

  beforeAll(async () => {
    project = new Project(join(workspace, "oldest node"));
    project.write("package.json", { private: true });
    project.write("orders.json", network);
    await project.useNode(oldestNode);
    await project.install("--no-package-lock", "--engine-strict", release.tarball, ...cdkPackages);
    expect(await project.run(["node", "--version"])).toBe(`v${oldestNode}`);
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

  test("spanmq/testing runs a bridge from CommonJS", async () => {
    project.addProgram("embedded.cjs");
    await project.run(["node", "embedded.cjs"]);
    expect(JSON.parse(project.read("result.json"))).toEqual({ text: "bridged", failures: [] });
  });

  test("spanmq demo --keep passes its checks and runs until Ctrl-C", async () => {
    const demo = project.start(["spanmq", "demo", "--keep"]);
    onTestFinished(() => void demo.kill("SIGKILL"));
    const errors = text(demo.stderr);
    const exit = once(demo, "exit");
    let output = "";
    for await (const line of createInterface(demo.stdout)) {
      output += `${line}\n`;
      if (line.includes("Press Ctrl-C")) demo.kill("SIGINT");
    }
    expect(output, await errors).toMatch(/All checks passed\..*Press Ctrl-C/s);
    expect(await exit).toEqual([0, null]);
  });
});

/** Returns a template's resources by logical id, without the hashes of their code. */
function parseResources(template: string): unknown {
  return JSON.parse(template, (key, value) => (key === "S3Key" ? undefined : value)).Resources;
}
