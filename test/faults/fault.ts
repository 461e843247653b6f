import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { promisify } from "node:util";

/** A mutation test: a patch that puts a bug in the source, and the test that must catch it. */
export interface Fault {
  readonly name: string;
  /** Absolute path of the patch. */
  readonly patch: string;
  /** Paths of the files that the patch changes. */
  readonly changedFiles: readonly string[];
  /** Path of the test file. */
  readonly file: string;
  /** The titles of the test's suites and of the test itself, joined by ` > `. */
  readonly test: string;
}

const folder = "test/faults";
const headerPattern = /^Dies in: (?<file>\S+)\nTest: (?<test>.+)$/m;

/** Reads the header of every patch in test/faults. */
export function listFaults(): readonly Fault[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith(".patch"))
    .map((name) => {
      const text = readFileSync(`${folder}/${name}`, "utf8");
      const groups = headerPattern.exec(text)?.groups;
      if (!groups)
        throw new Error(
          `${folder}/${name} must begin with the lines "Dies in: <file>" and "Test: <full name>".`,
        );
      return {
        name: name.slice(0, -".patch".length),
        patch: resolve(folder, name),
        changedFiles: text.match(/(?<=^\+\+\+ b\/).+/gm) ?? [],
        file: groups.file ?? "",
        test: groups.test ?? "",
      };
    });
}

/** Runs `git apply` with the fault's patch in `cwd`. */
export async function applyPatch(
  { name, patch }: Fault,
  cwd: string,
  ...flags: readonly ("--check" | "--reverse")[]
): Promise<void> {
  try {
    await promisify(execFile)("git", ["apply", ...flags, patch], { cwd });
  } catch (cause) {
    throw new Error(
      `${folder}/${name}.patch no longer applies. Make the same change to the current code, ` +
        "and put the output of `git diff -U1` below the patch's header.",
      { cause },
    );
  }
}
