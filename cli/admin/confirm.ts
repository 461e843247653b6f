import { createInterface } from "node:readline";
import { CliError, exitCodes } from "../errors.ts";
import { escapeLine } from "../output.ts";

export interface ConfirmFlags {
  readonly yes?: boolean;
}

export const yesOption = ["-y, --yes", "do not ask for confirmation"] as const;

/** Throws unless the user agrees. Without a terminal, only `--yes` is agreement. */
export async function confirm(consequence: string, { yes }: ConfirmFlags): Promise<void> {
  if (yes) return;
  const text = escapeLine(consequence);
  if (!process.stdin.isTTY) throw new CliError(`${text} Pass --yes to confirm.`, exitCodes.usage);
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await new Promise<string>((resolve) => {
    terminal.once("close", () => resolve(""));
    terminal.question(`${text} Continue? [y/N] `, resolve);
  });
  terminal.close();
  if (!/^y(es)?$/i.test(answer.trim())) throw new CliError("Cancelled. Nothing was changed.");
}
