import { vi } from "vitest";
import { runCli } from "../../cli/program.ts";
import {
  type CliOptions,
  createDirectory,
  isolateEnvironment,
  type RunningCli,
} from "./run-cli.ts";

/**
 * Runs a command that ends by itself, and saves the second that a new process takes to start.
 * Commands share this process's directory, variables and streams, so run one at a time.
 */
export async function runInProcess(
  args: readonly string[],
  { cwd = createDirectory(), env }: Pick<CliOptions, "cwd" | "env"> = {},
): RunningCli["result"] {
  const output = { stdout: "", stderr: "" };
  using cleanups = new DisposableStack();
  for (const name of ["stdout", "stderr"] as const) {
    cleanups.use(vi.spyOn(process[name], "on").mockReturnThis());
    cleanups.use(vi.spyOn(process[name], "write")).mockImplementation((text) => {
      output[name] += text;
      return true;
    });
  }
  cleanups.adopt(process.cwd(), process.chdir);
  process.chdir(cwd);
  cleanups.adopt(process.env, (original) => Object.assign(process, { env: original }));
  process.env = { ...isolateEnvironment(cwd), ...env };
  const code = await runCli(args);
  return { ...output, code };
}
