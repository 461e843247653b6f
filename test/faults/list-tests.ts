import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { promisify } from "node:util";
import { scratchFolder } from "../support/scratch-folder.ts";
import type { Fault } from "./fault.ts";

type TestName = Pick<Fault, "file" | "test">;

/** Returns the faults that name no test. Loads a file only if its text does not show the title. */
export async function findMissingTests(faults: readonly Fault[]): Promise<readonly Fault[]> {
  let missing = faults;
  for (const flag of ["--static-parse", "--no-static-parse"]) {
    const files = missing.map(({ file }) => file);
    const tests = files.length > 0 ? await listTests(files, flag) : [];
    missing = missing.filter(
      (fault) => !tests.some(({ file, test }) => file === fault.file && test === fault.test),
    );
  }
  return missing;
}

/** Asks vitest for the full names of the tests in these files. */
async function listTests(files: readonly string[], flag: string): Promise<TestName[]> {
  const outputFile = join(scratchFolder(), "list.json");
  const vitest = "node_modules/vitest/vitest.mjs";
  await promisify(execFile)(process.execPath, [
    vitest,
    "list",
    flag,
    "--json",
    outputFile,
    ...new Set(files),
  ]);
  const listed = JSON.parse(readFileSync(outputFile, "utf8")) as readonly {
    readonly file: string;
    readonly name: string;
  }[];
  return listed.map(({ file, name }) => ({ file: relative(".", file), test: name }));
}
