import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { packageFile } from "../../infra/package-files.ts";
import { buildLibrary } from "../../scripts/package/library.ts";

/** Builds the package, and copies it into a project. */
export function installPackage(project: string): void {
  // This leaves out the API reference, which is slow to build.
  const env = { ...process.env, npm_command: "ci" };
  execFileSync(process.execPath, [packageFile("scripts/package.ts")], { env });
  copyPackage(project);
}

/** Like `installPackage`, but builds only the library's modules. */
export async function installLibrary(project: string): Promise<void> {
  await buildLibrary();
  copyPackage(project);
}

function copyPackage(project: string): void {
  for (const name of ["package.json", "cdk.json", "dist"])
    cpSync(packageFile(name), join(project, "node_modules/spanmq", name), { recursive: true });
}
