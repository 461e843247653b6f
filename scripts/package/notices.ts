import { existsSync } from "node:fs";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Metafile } from "esbuild";

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string | { readonly type: string };
  readonly author?: string | { readonly name: string };
}

/** Writes the licence and notice files of every package in a bundle next to that bundle. */
export async function writeNotices(
  folder: string,
  metafile: Metafile,
  extraPackageFolders: readonly string[] = [],
): Promise<void> {
  const packagesByText = new Map<string, Set<string>>();
  for (const packageFolder of [...listBundledPackages(metafile), ...extraPackageFolders]) {
    const manifest: Manifest = JSON.parse(
      await readFile(join(packageFolder, "package.json"), "utf8"),
    );
    const text =
      (await readLicenceFiles(packageFolder)) ||
      (await describeDeclaredLicence(packageFolder, manifest));
    const packages = packagesByText.get(text) ?? new Set();
    packagesByText.set(text, packages.add(`${manifest.name} ${manifest.version}`));
  }
  const sections = [...packagesByText].map(
    ([text, packages]) => `${[...packages].join("\n")}\n\n${text}\n`,
  );
  const heading = "The files in this folder contain code from the following packages.\n";
  await writeFile(
    join(folder, "THIRD-PARTY-NOTICES.txt"),
    [heading, ...sections].join(`\n${"=".repeat(80)}\n`),
  );
}

function listBundledPackages({ outputs }: Metafile): readonly string[] {
  const inputs = Object.values(outputs).flatMap((output) => Object.keys(output.inputs));
  const folders = inputs.flatMap(
    (input) => input.match(/^.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? [],
  );
  return [...new Set(folders)].toSorted();
}

async function readLicenceFiles(packageFolder: string): Promise<string> {
  const names = (await readdir(packageFolder)).filter((name) =>
    /^(licen[cs]e|notice|copying)/i.test(name),
  );
  const texts = await Promise.all(
    names.toSorted().map((name) => readFile(join(packageFolder, name), "utf8")),
  );
  return texts.join("\n").trim();
}

/** Some packages name their licence but are published without its text. */
async function describeDeclaredLicence(
  packageFolder: string,
  { name, license, author }: Manifest,
): Promise<string> {
  const id = typeof license === "string" ? license : license?.type;
  const holder = typeof author === "object" ? author.name : (author ?? `the authors of ${name}`);
  const readme = join(packageFolder, "README.md");
  const copyright = existsSync(readme)
    ? (await readFile(readme, "utf8")).match(/Copyright \(c\).*/)?.[0]
    : undefined;
  const notice = `${id} licence. ${copyright ?? `Copyright (c) ${holder}`}`;
  if (id === "MIT-0") return notice; // MIT-0 does not require its text to be included.
  if (id === "MIT")
    return `${notice}\n\n${await readFile(new URL("mit-licence.txt", import.meta.url), "utf8")}`;
  // SpanMQ's own LICENSE file has the Apache-2.0 text.
  if (id === "Apache-2.0")
    return `${notice}\n\n${await readFile(new URL("../../LICENSE", import.meta.url), "utf8")}`;
  throw new Error(`${name} has no licence file, so it cannot be bundled. Move it to dependencies.`);
}
