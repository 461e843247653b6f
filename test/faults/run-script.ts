import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** Runs a Node script in the folder `sources`. */
export async function runScript(
  sources: string,
  script: string,
  ...args: readonly string[]
): Promise<{ readonly failed: boolean; readonly stdout: string }> {
  try {
    const { stdout } = await promisify(execFile)(process.execPath, [script, ...args], {
      cwd: sources,
    });
    return { failed: false, stdout };
  } catch (error) {
    const { stdout } = error as { readonly stdout?: string };
    if (stdout === undefined) throw error;
    return { failed: true, stdout };
  }
}
