import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { importFrom } from "./checkout.ts";
import { addToSurface, type Surface } from "./surface.ts";
import { TypeReader } from "./type-reader.ts";

export interface PublicTypes {
  /** By import path, such as `spanmq/admin`. */
  readonly exports: Record<string, Surface>;
  /** By the commands that print it. */
  readonly json: Record<string, Surface>;
}

/** The file that prints the `--json` output of each command. */
const jsonCommands = {
  "bridge list, status, start, stop, pause, resume": "cli/commands/bridge-manage.ts",
  "bridge run": "cli/commands/bridge-run.ts",
  check: "cli/commands/check.ts",
  console: "cli/admin/console.ts",
  "consumers, durables": "cli/admin/consumers.ts",
  delete: "cli/admin/delete.ts",
  destinations: "cli/admin/destinations.ts",
  dlq: "cli/admin/dlq.ts",
  doctor: "cli/admin/doctor.ts",
  durable: "cli/admin/durable.ts",
  export: "cli/commands/export.ts",
  gateway: "cli/commands/gateway.ts",
  import: "cli/commands/import.ts",
  init: "cli/commands/init.ts",
  link: "cli/admin/link.ts",
  local: "cli/commands/local.ts",
  "browse, tail, purge": "cli/admin/messages.ts",
  "promote --end": "cli/admin/promote.ts",
  "promote, replay": "cli/admin/recovery.ts",
  receive: "cli/message-format.ts",
  scheduled: "cli/admin/scheduled.ts",
  send: "cli/commands/send.ts",
  status: "cli/admin/status.ts",
  why: "cli/admin/why.ts",
};

/** The functions that print JSON, with the position of the printed argument. */
const printedArguments = { toJson: 0, printListing: 0, log: 1 };

/**
 * Describes every export of every entry point, and what `--json` prints. A type that `released`
 * exports is described once and referred to by name. Newer types are described where they are used.
 */
export async function readPublicTypes(
  checkout: string,
  released?: PublicTypes,
): Promise<PublicTypes> {
  const entries = await listEntryPoints(checkout);
  const values = await listExportedValues(checkout, Object.values(entries));
  // An older release lacks some of the commands.
  const printers = Object.entries(jsonCommands).filter(([commands, file]) =>
    released ? commands in released.json : existsSync(join(checkout, file)),
  );
  const files = [...Object.values(entries), ...printers.map(([, file]) => file)];
  return TypeReader.run(checkout, files, (reader) => {
    for (const [entry, file] of Object.entries(entries)) {
      for (const [name, symbol] of reader.listExports(file))
        if (!released || released.exports[entry]?.[`export ${name}`]) reader.nameType(name, symbol);
    }
    const types: PublicTypes = { exports: {}, json: {} };
    const described = new Set<string>();
    for (const [entry, file] of Object.entries(entries)) {
      const surface: Surface = {};
      for (const [name, symbol] of reader.listExports(file)) {
        const isValue = values.has(`${file} ${name}`);
        addToSurface(surface, `export ${name}`, "declared");
        if (isValue) addToSurface(surface, `export ${name}`, "value");
        // Several entry points can export one symbol. The first describes it.
        if (described.has(`${name} ${symbol.id}`)) continue;
        described.add(`${name} ${symbol.id}`);
        reader.describeType(surface, name, symbol);
        if (isValue) reader.describeValue(surface, `value ${name}`, symbol);
      }
      types.exports[entry] = surface;
    }
    for (const [commands, file] of printers)
      types.json[commands] = reader.describeArguments(file, printedArguments);
    return types;
  });
}

/** Lists the exports that exist at run time, as `<file> <name>`. */
async function listExportedValues(checkout: string, files: string[]): Promise<Set<string>> {
  const { metafile } = await build({
    absWorkingDir: checkout,
    entryPoints: [...new Set(files)],
    outdir: "unused",
    bundle: true,
    write: false,
    metafile: true,
    format: "esm",
    platform: "node",
    packages: "external",
  });
  return new Set(
    Object.values(metafile.outputs).flatMap(({ entryPoint, exports }) =>
      exports.map((name) => `${entryPoint} ${name}`),
    ),
  );
}

/** Maps each import path of package.json to its source file. */
async function listEntryPoints(checkout: string): Promise<Record<string, string>> {
  const { libraryEntries } = await importFrom(checkout, "scripts/package/layout.ts");
  const manifest = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
  const entries: Record<string, string> = {};
  for (const [path, target] of Object.entries<{ import?: string }>(manifest.exports)) {
    const file = libraryEntries[/([^/]+)\.js$/.exec(target.import ?? "")?.[1] ?? ""];
    if (file) entries[path.replace(".", "spanmq")] = file;
  }
  return entries;
}
