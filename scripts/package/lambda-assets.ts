import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { build } from "esbuild";
import { prebuiltHandlerFolder } from "../../infra/package-files.ts";
import { handlerBuildOptions, listHandlerEntries } from "../bundles.ts";
import { listFunctionNames } from "./function-names.ts";
import { writeNotices } from "./notices.ts";

/** Builds one deployable folder per Lambda handler, so that synthesis needs no bundler. */
export async function buildLambdaAssets(): Promise<void> {
  for (const entry of await listHandlerEntries())
    await buildLambdaAsset(entry, prebuiltHandlerFolder(entry));
}

async function buildLambdaAsset(entry: string, folder: string): Promise<void> {
  const outfile = join(folder, "index.mjs");
  const mapFile = `${outfile}.map`;
  const { metafile } = await build({
    ...handlerBuildOptions,
    entryPoints: [entry],
    outfile,
    sourcemap: "external",
    sourcesContent: false,
    metafile: true,
  });
  const names = listFunctionNames(await readFile(outfile, "utf8"), await readFile(mapFile, "utf8"));
  await writeFile(join(folder, "names.json"), JSON.stringify(names));
  await rm(mapFile);
  await writeNotices(folder, metafile);
}
