import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { readReachable } from "../../../../scripts/package/declarations.ts";
import { currentCheckout, importFrom } from "../checkout.ts";
import { Compiler } from "../compiler.ts";

/** A module is named by its path without an extension. */
export interface Declarations {
  /** The module of each import path, such as `spanmq/admin`. */
  readonly entries: Readonly<Record<string, string>>;
  readonly modules: Readonly<Record<string, string>>;
}

/** Version 0.1 had no `exports`. Its documentation named these modules. */
const firstModules = ["client/index", "infra/index", "local/network", "local/runtime"];

export async function emitDeclarations(checkout: string): Promise<Declarations> {
  using compiler = new Compiler();
  const entries = await listEntries(checkout);
  const files = Object.values(entries).map((module) => join(checkout, `${module}.ts`));
  const config = compiler.configure(files, { noEmit: false, rootDir: checkout, outDir: "." });
  const flags = ["--noCheck", "--declaration", "--emitDeclarationOnly", "--removeComments"];
  const tsc = join(currentCheckout, "node_modules/typescript/bin/tsc");
  execFileSync(process.execPath, [tsc, "-p", config, ...flags], { stdio: "inherit" });
  return { entries, modules: await readReachable(compiler.folder, Object.values(entries)) };
}

async function listEntries(checkout: string): Promise<Declarations["entries"]> {
  const { exports } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
  if (!exports) return Object.fromEntries(firstModules.map((name) => [`spanmq/${name}.ts`, name]));
  const { libraryEntries } = await importFrom(checkout, "scripts/package/layout.ts");
  const entries: Record<string, string> = {};
  for (const [path, target] of Object.entries<{ import?: string }>(exports)) {
    const file = libraryEntries[basename(target.import ?? "", ".js")];
    if (file) entries[path.replace(".", "spanmq")] = file.replace(/\.ts$/, "");
  }
  return entries;
}
