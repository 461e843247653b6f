import { execFile } from "node:child_process";
import { readdir, readFile, rm, stat } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { promisify } from "node:util";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { bundling, moduleAliases } from "../infra/constructs/bundling.ts";

/** The size and load time of a bundled Lambda handler. */
export interface Bundle {
  readonly handler: string;
  /** The minified size. */
  readonly bytes: number;
  /** Milliseconds to load it in a fresh Node process, the median of three. */
  readonly loadMs: number;
}

/**
 * Each handler's maximum minified size in KB. These are regression limits, not targets: each is the
 * size in 0.6, or in its first release, plus 10%, so that a dependency that slows cold starts is
 * noticed.
 */
export const bundleLimitsKb: Readonly<Record<string, number>> = {
  amqp: 1143,
  dispatch: 814,
  "dispatch-large": 992,
  control: 950,
  deployment: 836,
  failover: 1010,
  "outbox-sweep": 1009,
  relay: 1027,
  standby: 841,
  transfer: 783,
  "transfer-large": 943,
};

/** Each SDK client imports its whole package.json, and reads only the version. */
export const sdkVersionsOnly: Plugin = {
  name: "sdk-versions-only",
  setup({ onLoad }) {
    onLoad({ filter: /@aws-sdk.client-[\w-]+.package\.json$/ }, async ({ path }) => {
      const { version } = JSON.parse(await readFile(path, "utf8"));
      return { contents: JSON.stringify({ version }), loader: "json" };
    });
  },
};

/**
 * DynamoDB's client builds an LRU cache for endpoint discovery, which none of its commands uses.
 * A map has the same methods, and saves the cache's 7 KB of libraries.
 */
export const plainEndpointCache: Plugin = {
  name: "plain-endpoint-cache",
  setup({ onResolve, onLoad }) {
    const namespace = "endpoint-cache";
    onResolve({ filter: /^mnemonist\/lru-cache$/ }, ({ path, importer }) =>
      importer.includes(namespace) ? { path, namespace } : undefined,
    );
    onLoad({ filter: /.*/, namespace }, () => ({
      contents: "export default class extends Map { constructor() { super(); } peek = this.get; }",
    }));
  },
};

/** Empties `outdir`, bundles every handler into it as for deployment, and measures the bundles. */
export async function measureBundles(outdir: string): Promise<readonly Bundle[]> {
  const entries = await listHandlerEntries();
  await rm(outdir, { recursive: true, force: true });
  await build({ ...handlerBuildOptions, entryPoints: entries, entryNames: "[name]", outdir });
  const bundles: Bundle[] = [];
  for (const entry of entries) bundles.push(await measureBundle(entry, outdir));
  return bundles.sort((a, b) => (a.handler < b.handler ? -1 : 1));
}

/** Lists the entry file of every Lambda handler. */
export async function listHandlerEntries(): Promise<string[]> {
  const files = await readdir("functions");
  const entries = files.filter((file) => file.endsWith(".entry.ts"));
  // These use the client and the admin API, which `functions` must not import.
  const applications = [
    "client/outbox-sweep.entry.ts",
    "client/relay.entry.ts",
    "admin/failover.entry.ts",
  ];
  return [...entries.map((file) => join("functions", file)), ...applications];
}

/** The options of the package's handlers. A checkout bundles without the plugins. */
export const handlerBuildOptions = {
  bundle: true,
  minify: bundling.minify,
  plugins: [addStackNames(), sdkVersionsOnly, plainEndpointCache],
  platform: "node",
  format: bundling.format,
  target: bundling.target,
  mainFields: bundling.mainFields,
  outExtension: { ".js": ".mjs" },
  alias: moduleAliases,
  banner: { js: bundling.banner },
  footer: { js: bundling.footer },
  logLevel: "warning",
} satisfies BuildOptions;

/** Only bundles get this import, because the local runtime loads entries into the user's process. */
function addStackNames(): Plugin {
  const module = JSON.stringify(
    resolve(import.meta.dirname, "../functions/telemetry/stack-names.ts"),
  );
  return {
    name: "add-stack-names",
    setup(plugin) {
      plugin.onLoad({ filter: /\.entry\.ts$/ }, async ({ path }) => ({
        contents: `import ${module};${await readFile(path, "utf8")}`,
        loader: "ts",
      }));
    },
  };
}

async function measureBundle(entry: string, outdir: string): Promise<Bundle> {
  const file = resolve(outdir, basename(entry).replace(/\.ts$/, ".mjs"));
  const loadTimesMs = [
    await measureLoadMs(file),
    await measureLoadMs(file),
    await measureLoadMs(file),
  ];
  return {
    handler: basename(entry, ".entry.ts"),
    bytes: (await stat(file)).size,
    loadMs: loadTimesMs.toSorted((a, b) => a - b)[1] ?? Number.NaN,
  };
}

async function measureLoadMs(file: string): Promise<number> {
  const script =
    "const t = performance.now(); await " +
    `import(${JSON.stringify(file)}); console.log(performance.now() - ` +
    "t);";
  // Lambda sets the region, which the relay reads as it loads.
  const env = { ...process.env, AWS_REGION: "us-east-1" };
  const args = ["--input-type=module", "--eval", script];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env });
  return Number(stdout);
}
