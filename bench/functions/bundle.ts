import { basename, join } from "node:path";
import { build } from "esbuild";
import { packageFile } from "../../infra/package-files.ts";
import { handlerBuildOptions } from "../../scripts/bundles.ts";

/** Bundles an entry file as the package's handlers are bundled, and returns the bundle's path. */
export async function buildBundle(entry: string, folder: string): Promise<string> {
  const outfile = join(folder, `${basename(entry, ".ts")}.mjs`);
  const absWorkingDir = packageFile(".");
  await build({ ...handlerBuildOptions, absWorkingDir, entryPoints: [entry], outfile });
  return outfile;
}
