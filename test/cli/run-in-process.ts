import pLimit from "p-limit";
import { vi } from "vitest";
import { runCli } from "../../cli/program.ts";
import {
  type CliOptions,
  createDirectory,
  isolateEnvironment,
  type RunningCli,
} from "./run-cli.ts";

/** Commands share this process's directory, variables and streams. */
const inTurn = pLimit(1);

/** Runs a command that ends by itself, and saves the second that a new process takes to start. */
export function runInProcess(
  args: readonly string[],
  { cwd = createDirectory(), env }: Pick<CliOptions, "cwd" | "env"> = {},
): RunningCli["result"] {
  return inTurn(async () => {
    const output = { stdout: "", stderr: "" };
    using cleanups = new DisposableStack();
    for (const name of ["stdout", "stderr"] as const) {
      cleanups.use(vi.spyOn(process[name], "on").mockReturnThis());
      cleanups.use(vi.spyOn(process[name], "write")).mockImplementation((data, done: unknown) => {
        output[name] += typeof data === "string" ? data : new TextDecoder().decode(data);
        if (typeof done === "function") done();
        return true;
      });
    }
    for (const signal of ["SIGINT", "SIGTERM"] as const)
      cleanups.adopt(process.listenerCount(signal), (count) => {
        for (const added of process.listeners(signal).slice(count)) process.off(signal, added);
      });
    cleanups.adopt(process.cwd(), process.chdir);
    process.chdir(cwd);
    cleanups.adopt(process.env, (original) => void Object.assign(process, { env: original }));
    process.env = { ...isolateEnvironment(cwd), SPANMQ_DEFAULT_ROLE: "operator", ...env };
    const code = await runCli(args);
    return { ...output, code };
  });
}
