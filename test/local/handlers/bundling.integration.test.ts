import { realpathSync, renameSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { longWait } from "../../support/eventually.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { createAppProject } from "../app/project.ts";
import { startHandler } from "./start-handler.ts";

test.for([
  ["./price", "module"],
  ["./price.js", "module"],
  ["./price", "commonjs"],
  ["@shop/price", "module"],
])(
  "bundles and reloads a handler that imports %s in a %s project",
  async ([path, type], { skip }) => {
    keepInCiIf(path === "./price", skip);
    const { folder, write } = createAppProject({
      "package.json": { type },
      "tsconfig.json": { compilerOptions: { paths: { "@shop/*": ["./*"] } } },
      "main.ts": `import { Price } from "${path}";
      export const handler = async () => [Price.Low, require("node:path").resolve(__dirname)];`,
      "price.ts": "export enum Price { Low = 1 }",
    });
    const { invoke } = await startHandler(join(folder, "main.ts"));
    expect(await invoke()).toEqual([1, folder]);
    write("price.ts", "export enum Price { Low = 20 }");
    expect(await invoke()).toEqual([20, folder]);
  },
);

test.for(["cjs", "esm"] as const)(
  "leaves the AWS SDK out of a bundle in format %s",
  async (format) => {
    const { folder } = createAppProject({
      "main.ts": 'export { handler } from "@aws-sdk/client-made-up";',
      "node_modules/@aws-sdk/client-made-up/index.js": "exports.handler = () => __filename;",
    });
    const bundling = { absWorkingDir: folder, format };
    const { invoke } = await startHandler(join(folder, "main.ts"), { bundling });
    expect(await invoke()).toContain("client-made-up");
  },
);

test("does not bundle a handler that Node.js can load", async () => {
  const { folder } = createAppProject({
    "main.mjs": 'export { handler } from "./lib/where.mjs";',
    "lib/where.mjs": "export const handler = () => import.meta.url;",
  });
  const { invoke } = await startHandler(join(folder, "main.mjs"));
  expect(await invoke()).toMatch(/lib\/where\.mjs$/);
});

test("names the file and line of a syntax error in an imported file", async () => {
  const { folder } = createAppProject({ "main.mjs": 'import "./b.mjs"', "b.mjs": "\nconst = 1" });
  await expect(startHandler(join(folder, "main.mjs"))).rejects.toThrow("b.mjs:2:7");
});

test.for([
  ["(_event, _context, done) => { setImmediate(done, null, 1); }", 1],
  ["async (_event, _context, _done) => 2", 2],
  ["(_event, _context, _done) => 3", 3],
  ["(_event, _context, _done) => {}", null],
] as const)("runs the handler %s", async ([code, result]) => {
  const { folder } = createAppProject({ "main.cjs": `exports.handler = ${code}` });
  const { invoke } = await startHandler(join(folder, "main.cjs"));
  expect([await invoke(), await invoke()]).toEqual([result, result]);
});

test.for([
  ["cjs", "required"],
  ["esm", "imported"],
] as const)(
  "in format %s, finds an external package beside the entry",
  async ([format, result]) => {
    const { folder } = createAppProject({
      "jobs/main.ts": 'export { handler } from "@acme/sharp/resize";',
      "jobs/node_modules/@acme/sharp/package.json": {
        exports: { "./resize": { import: "./a.mjs", require: "./a.cjs" } },
      },
      "jobs/node_modules/@acme/sharp/a.mjs": 'export const handler = () => "imported";',
      "jobs/node_modules/@acme/sharp/a.cjs": 'exports.handler = () => "required";',
    });
    const bundling = { absWorkingDir: folder, format, external: ["@acme/sharp"] };
    const { invoke } = await startHandler(join(folder, "jobs/main.ts"), { bundling });
    expect(await invoke()).toBe(result);
  },
);

test.for([
  [{}, "exports.handler = () => "],
  [{ "asset/package.json": { type: "module" } }, "await 0; export const handler = () => "],
  [{}, "await 0; export const handler = () => "],
] as const)("runs and reloads an asset with %j and %j", async ([files, code]) => {
  const { folder, write } = createAppProject({
    "package.json": { type: "module" },
    "asset/src/index.js": `${code}1`,
    ...files,
  });
  const assetFolder = realpathSync(join(folder, "asset"));
  const { invoke } = await startHandler(join(assetFolder, "src/index.js"), { assetFolder });
  expect(await invoke()).toBe(1);
  write("asset/src/index.js", `${code}20`);
  expect(await invoke()).toBe(20);
});

test.for(["index.mjs", "index.js"])("loads the files of an asset's ES module %s", async (entry) => {
  const { folder } = createAppProject({
    "package.json": { type: "module" },
    [`asset/${entry}`]: `
      import { folder } from "./lib/script.js";
      import { url } from "./lib/module.js";
      export const handler = () => [folder, url];`,
    "asset/lib/script.js": "exports.folder = __dirname;",
    "asset/lib/module.js": "export const url = await import.meta.url;",
  });
  const assetFolder = realpathSync(join(folder, "asset"));
  const { invoke } = await startHandler(join(assetFolder, entry), { assetFolder });
  expect(await invoke()).toEqual([
    join(assetFolder, "lib"),
    expect.stringMatching(/lib\/module\.js$/),
  ]);
});

test("gives a handler Lambda's task root and whole context", async () => {
  const { folder } = createAppProject({
    "main.mjs": "export const handler = (_, context) => [process.env.LAMBDA_TASK_ROOT, context];",
  });
  const env = { AWS_LAMBDA_FUNCTION_MEMORY_SIZE: "512" };
  const { invoke } = await startHandler(join(folder, "main.mjs"), { env });
  expect(await invoke()).toMatchObject([
    folder,
    {
      functionVersion: "$LATEST",
      memoryLimitInMB: "512",
      logGroupName: "/aws/lambda/main",
      logStreamName: "local",
    },
  ]);
});

test("advises a restart if an entry has been renamed", async () => {
  const { folder } = createAppProject({ "main.mjs": "export const handler = () => 1" });
  const { invoke, lines } = await startHandler(join(folder, "main.mjs"));
  renameSync(join(folder, "main.mjs"), join(folder, "other.mjs"));
  const held = invoke();
  await vi.waitUntil(() => lines.length > 0, longWait);
  expect(lines[0]).toMatch(/main\.mjs does not exist.* restart .* Its messages wait\.$/);
  renameSync(join(folder, "other.mjs"), join(folder, "main.mjs"));
  expect(await held).toBe(1);
});
