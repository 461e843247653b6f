import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { commonJsFolder, esmFolder, libraryEntries } from "./layout.ts";

const emitFolder = "dist/declarations";
const relativeImport = /((?:from |import ?\(?)")(\.[^"]+)\.ts"/g;

/** Writes the declarations that the entry points reach, once for each module format. */
export async function buildDeclarations(): Promise<void> {
  await emitDeclarations();
  const roots: string[] = [];
  for (const [name, source] of Object.entries(libraryEntries)) {
    const module = source.replace(/\.ts$/, "");
    roots.push(module);
    await writeDeclaration(name, `export * from "./types/${module}.js";\n`);
  }
  for (const [module, text] of Object.entries(await readReachable(emitFolder, roots)))
    await writeDeclaration(
      join("types", module),
      roots.includes(module) ? text : exportAllTypes(text),
    );
  await rm(emitFolder, { recursive: true });
}

/**
 * A project with `declaration` needs an import path for each type that it infers. The compiler
 * finds the types that no entry point exports through `./internal-types/*` in package.json.
 */
function exportAllTypes(declarations: string): string {
  return declarations.replaceAll(/^(interface|type) /gm, "export $&");
}

/** Returns the declarations of `roots` and of all that they import, by path without an extension. */
async function readReachable(
  folder: string,
  roots: readonly string[],
): Promise<Record<string, string>> {
  const texts: Record<string, string> = {};
  const reachable = new Set(roots);
  // The loop also visits the modules that it adds.
  for (const module of reachable) {
    const text = await readFile(join(folder, `${module}.d.ts`), "utf8");
    for (const [, , imported = ""] of text.matchAll(relativeImport))
      reachable.add(join(dirname(module), imported));
    texts[module] = text.replaceAll(relativeImport, '$1$2.js"');
  }
  return texts;
}

/** Skips type checking, which `npm run types` does. */
async function emitDeclarations(): Promise<void> {
  const flags = [
    "--noEmit",
    "false",
    "--noCheck",
    "--emitDeclarationOnly",
    "--rootDir",
    ".",
    "--outDir",
    emitFolder,
  ];
  const tsc = spawn(
    process.execPath,
    ["node_modules/typescript/bin/tsc", "-p", "tsconfig.build.json", ...flags],
    { stdio: "inherit" },
  );
  const [exitCode] = await once(tsc, "exit");
  if (exitCode !== 0) throw new Error("tsc could not emit declarations. Fix the errors above.");
}

async function writeDeclaration(module: string, text: string): Promise<void> {
  for (const folder of [esmFolder, commonJsFolder]) {
    const path = join(folder, `${module}.d.ts`);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, text);
  }
}
