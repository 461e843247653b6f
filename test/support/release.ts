import { execFileSync, spawnSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";

/** The commit of version 0.1. */
export const release = "192ffa0";

const cwd = join(import.meta.dirname, "../..");
const sourceFolders = ["aws", "client", "core", "functions", "infra"];
const projectFiles = ["tsconfig.json", "package.json", "package-lock.json"];

/** False in a shallow clone. */
export const hasHistory =
  spawnSync("git", ["cat-file", "-e", `${release}^{commit}`], { cwd }).status === 0;

/** Extracts the released source into `folder`, where it uses this checkout's dependencies. */
export function extractRelease(folder: string): void {
  const archive = join(folder, "release.tar");
  const paths = [...sourceFolders, ...projectFiles];
  execFileSync("git", ["archive", "--output", archive, release, ...paths], { cwd });
  execFileSync("tar", ["-xf", archive, "-C", folder]);
  symlinkSync(join(cwd, "node_modules"), join(folder, "node_modules"), "junction");
}
