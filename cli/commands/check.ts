import type { Command } from "commander";
import type { OwnerStatement } from "../../core/config/existing-access.ts";
import { CliError, describeError } from "../errors.ts";
import {
  fileArgumentHelp,
  inferAccounts,
  loadNetworkFile,
  resolveNetworkFile,
} from "../network-file.ts";
import { pluralize, print, printStatus, toJson } from "../output.ts";

interface CheckFlags {
  readonly strict?: boolean;
  readonly policies?: boolean;
  readonly json?: boolean;
}

interface CheckReport {
  readonly errors: readonly string[];
  readonly warnings: readonly { readonly id: string; readonly message: string }[];
  readonly statements?: readonly OwnerStatement[];
  readonly summary?: string;
}

const examples = `
Examples:
  spanmq check
  spanmq check production.jsonc --strict --json`;

export function addCheckCommand(program: Command): void {
  program
    .command("check")
    .description("validate a network file without calling AWS")
    .argument("[file]", fileArgumentHelp)
    .option("--strict", "fail on warnings too")
    .option("--policies", "also print policy statements for same-account existing resources")
    .option("--json", "print the result as JSON")
    .addHelpText("after", examples)
    .action(runCheck);
}

async function runCheck(
  fileArgument: string | undefined,
  { strict, json, policies = false }: CheckFlags,
): Promise<void> {
  const file = await resolveNetworkFile(fileArgument);
  const { errors, warnings, statements = [], summary } = await checkFile(file, policies);
  const ok = errors.length === 0 && !(strict && warnings.length > 0);
  if (json) {
    print(toJson({ file, ok, errors, warnings, ...(statements.length > 0 && { statements }) }));
  } else {
    for (const error of errors) printStatus(error);
    for (const { id, message } of warnings) printStatus(`warning (${id}): ${message}`);
    await printStatements(statements);
    if (ok) print(`${file} is valid. ${summary}`);
  }
  if (!ok)
    throw new CliError(
      `The check found ${pluralize(errors.length, "error")} and ` +
        `${pluralize(warnings.length, "warning")}.`,
    );
}

async function printStatements(statements: readonly OwnerStatement[]): Promise<void> {
  const { describeOwnerStatement } = await import("../../core/config/existing-access.ts");
  for (const statement of statements) print(describeOwnerStatement(statement));
}

async function checkFile(file: string, includeSameAccount: boolean): Promise<CheckReport> {
  const { describeConfigWarning } = await import("../../core/config/warnings/warning.ts");
  const { listOwnerStatements } = await import("../../core/config/existing-access.ts");
  const { checkStackLimits } = await import("../../core/config/deployment/stack-limits.ts");
  try {
    const config = await loadNetworkFile(file);
    const { network, brokers, connectors, jmsBridges, warnings } = config;
    const counts = [
      pluralize(brokers.length, "broker"),
      pluralize(connectors.length, "one-way link"),
      pluralize(jmsBridges.length, "bridge"),
    ];
    return {
      errors: checkStackLimits(config),
      warnings: warnings.map((warning) => ({
        id: warning.warning,
        message: describeConfigWarning(warning),
      })),
      statements: listOwnerStatements(inferAccounts(config), { includeSameAccount }),
      summary: `Network ${network}: ${counts.join(", ")}.`,
    };
  } catch (error) {
    return { errors: describeError(error).split("\n"), warnings: [] };
  }
}
