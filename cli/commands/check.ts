import { type Command, Option } from "commander";
import type { OwnerStatement } from "../../core/config/existing-access.ts";
import type { BrokerDefinition, Network } from "../../core/config/network.ts";
import { getMaxBatchingSeconds } from "../../core/config/timing.ts";
import { CliError, describeError, hasErrorCode } from "../errors.ts";
import {
  fileArgumentHelp,
  inferAccounts,
  loadNetworkFile,
  resolveNetworkFile,
  selectBroker,
} from "../network-file.ts";
import { pluralize, print, printStatus, toJson } from "../output.ts";

interface CheckFlags {
  readonly strict?: boolean;
  readonly policies?: boolean;
  readonly deployed?: boolean;
  readonly broker?: string;
  readonly json?: boolean;
}

interface Finding {
  readonly id: string;
  readonly message: string;
}

interface CheckReport {
  readonly errors: readonly string[];
  readonly warnings: readonly Finding[];
  /** These never fail the check. */
  readonly suggestions?: readonly Finding[];
  readonly statements?: readonly OwnerStatement[];
  readonly summary?: string;
}

const examples = `
Examples:
  spanmq check
  spanmq check production.jsonc --strict --json
  spanmq check --deployed && cdk deploy --all`;

export function addCheckCommand(program: Command): void {
  program
    .command("check")
    .description("validate a network file without calling AWS")
    .argument("[file]", fileArgumentHelp)
    .option("--strict", "fail on warnings too")
    .option("--policies", "also print policy statements for same-account existing resources")
    .option("--deployed", "also ask AWS for destinations that the file must adopt")
    .addOption(
      new Option("-b, --broker <name>", "ask only this broker").implies({ deployed: true }),
    )
    .option("--json", "print the result as JSON")
    .addHelpText("after", examples)
    .action(runCheck);
}

async function runCheck(fileArgument: string | undefined, flags: CheckFlags): Promise<void> {
  const { strict, json } = flags;
  const file = await resolveNetworkFile(fileArgument);
  const {
    errors,
    warnings,
    suggestions = [],
    statements = [],
    summary,
  } = await checkFile(file, flags);
  // The file has no way to confirm a region that is newer than this release.
  const ok = errors.length === 0 && !(strict && warnings.some(({ id }) => id !== "new-region"));
  if (json) {
    print(
      toJson({
        file,
        ok,
        errors,
        warnings,
        ...(suggestions.length > 0 && { suggestions }),
        ...(statements.length > 0 && { statements }),
      }),
    );
  } else {
    for (const error of errors) printStatus(error);
    for (const { id, message } of warnings) printStatus(`warning (${id}): ${message}`);
    for (const { id, message } of suggestions) printStatus(`suggestion (${id}): ${message}`);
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

async function checkFile(
  file: string,
  { policies: includeSameAccount = false, deployed, broker }: CheckFlags,
): Promise<CheckReport> {
  const { describeConfigWarning } = await import("../../core/config/warnings/warning.ts");
  const { listOwnerStatements } = await import("../../core/config/existing-access.ts");
  const { checkStackLimits } = await import("../../core/config/deployment/stack-limits.ts");
  const { checkTopicFeeds } = await import("../../core/config/deployment/topic-feeds.ts");
  const { getBrokerConfig } = await import("../../core/config/network.ts");
  const { checkRegions } = await import("../regions.ts");
  const { describeProtections } = await import("../../core/config/protection.ts");
  const { suggestHomes } = await import("../../core/config/home-suggestions.ts");
  try {
    const config = await loadNetworkFile(file);
    const { network, brokers, connectors, jmsBridges, warnings } = config;
    const counts = [
      pluralize(brokers.length, "broker"),
      pluralize(connectors.length, "one-way link"),
      pluralize(jmsBridges.length, "bridge"),
    ];
    const conflicts = deployed ? await checkDeployedBrokers(config, broker) : [];
    const sharedFeeds = brokers.flatMap(
      ({ id }) => checkTopicFeeds(getBrokerConfig(config, id)) ?? [],
    );
    return {
      errors: [...checkStackLimits(config), ...conflicts],
      warnings: [
        ...warnings.map((warning) => ({
          id: warning.warning,
          message: describeConfigWarning(warning),
        })),
        ...checkRegions(brokers),
        ...sharedFeeds.map((message) => ({ id: "shared-fifo-feed", message })),
      ],
      suggestions: suggestHomes(config).map((message) => ({ id: "fifo-home", message })),
      statements: listOwnerStatements(inferAccounts(config), { includeSameAccount }),
      summary: [
        `Network ${network}: ${counts.join(", ")}.`,
        ...describeProtections(config).map((line) => `Protected: ${line}.`),
        ...brokers.flatMap(describeBatchWindow),
      ].join("\n"),
    };
  } catch (error) {
    return { errors: describeError(error).split("\n"), warnings: [] };
  }
}

function describeBatchWindow({ id, deployment }: BrokerDefinition): string[] {
  const seconds = deployment?.batchWindowSeconds;
  if (!seconds) return [];
  return [
    `Batching: ${id} collects standard messages for ${seconds} s, ` +
      `or up to ${getMaxBatchingSeconds(seconds)} s when traffic is low.`,
  ];
}

/** A broker that is not deployed yet has no conflicts. One that cannot be read is an error. */
async function checkDeployedBrokers(config: Network, only: string | undefined): Promise<string[]> {
  const { findNameConflicts } = await import("../../admin/destinations/name-conflicts.ts");
  const { openBroker } = await import("../../admin/shared/broker.ts");
  const { getBrokerConfig } = await import("../../core/config/network.ts");
  const brokers = only === undefined ? config.brokers : [selectBroker(config, only)];
  const results = brokers.map(async ({ id, region }) => {
    try {
      const broker = await openBroker({ network: config.network, broker: id, region });
      const conflicts = await findNameConflicts(broker, getBrokerConfig(config, id));
      return conflicts.map((conflict) => `brokers.${id}: ${conflict}`);
    } catch (error) {
      if (!hasErrorCode(error, "BROKER_NOT_FOUND"))
        return [`brokers.${id} could not be checked: ${describeError(error)}`];
      printStatus(`Broker ${id} is not deployed in this account.`);
      return [];
    }
  });
  return (await Promise.all(results)).flat();
}
