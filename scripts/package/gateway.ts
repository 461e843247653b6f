import { stat } from "node:fs/promises";
import { dirname } from "node:path";
import { build } from "esbuild";
import { bundling, requireBanner } from "../../infra/constructs/bundling.ts";
import { packageFile } from "../../infra/package-files.ts";
import { plainEndpointCache, sdkVersionsOnly } from "../bundles.ts";
import { writeNotices } from "./notices.ts";

/** A regression limit for the minified size. The decoder of the users file takes 200 KB of it. */
export const gatewayLimitKb = 2_350;

export function buildGateway(outfile: string): Promise<number> {
  return buildProgram("cli/gateway.entry.ts", outfile);
}

/** Bundles a program into one file with licence notices beside it, and returns its size in bytes. */
export async function buildProgram(entry: string, outfile: string): Promise<number> {
  const { metafile } = await build({
    entryPoints: [packageFile(entry)],
    outfile,
    bundle: true,
    platform: "node",
    format: bundling.format,
    target: bundling.target,
    mainFields: bundling.mainFields,
    minify: bundling.minify,
    keepNames: bundling.keepNames,
    banner: { js: requireBanner },
    plugins: [sdkVersionsOnly, plainEndpointCache],
    metafile: true,
    logLevel: "warning",
  });
  await writeNotices(dirname(outfile), metafile);
  return (await stat(outfile)).size;
}
