import { type Command, Option } from "commander";
import type { BridgeControl, BridgeStatus, BrokerBridges } from "../../admin/index.ts";
import type { JmsBridgeConfig } from "../../core/config/jms-bridge.ts";
import { addConnectionOptions, type ConnectionFlags, connectToBroker } from "../connection.ts";
import { CliError, describeError, exitCodes } from "../errors.ts";
import { findNetworkFile, loadNetworkFile } from "../network-file.ts";
import { escapeLine, print, printStatus, toJson } from "../output.ts";

interface BridgeFlags extends ConnectionFlags {
  readonly function?: string;
  readonly json?: boolean;
}

const descriptions: Readonly<Record<keyof BridgeControl, string>> = {
  status: "show a bridge's state and counters",
  start: "start a stopped or failed bridge",
  stop: "stop a bridge until it is started",
  pause: "pause a bridge until it is resumed",
  resume: "resume a paused bridge",
};

/** Adds the commands that manage the bridges of a deployed or local network. */
export function addBridgeManagementCommands(group: Command): void {
  const list = group
    .command("list")
    .description("list the bridges of a network, or of one broker")
    .option("--json", "print the result as JSON")
    .addHelpText(
      "after",
      "\nExamples:\n  spanmq bridge list --local\n  spanmq bridge list -b us --json",
    )
    .action(runList);
  addConnectionOptions(list);
  for (const action of Object.keys(descriptions) as (keyof BridgeControl)[]) {
    const command = group
      .command(action)
      .description(descriptions[action])
      .argument("[name]", "the bridge's name in the network file")
      .addOption(
        new Option("--function <name>", "the Lambda function of a JmsBridge construct").conflicts([
          "local",
          "port",
          "config",
          "network",
        ]),
      )
      .option("--json", "print the result as JSON")
      .addHelpText(
        "after",
        `\nExamples:\n  spanmq bridge ${action} archive\n` +
          `  spanmq bridge ${action} --function Shop-Archive1A2B3C4D --region us-east-1`,
      )
      .action((name: string | undefined, flags: BridgeFlags) => runAction(action, name, flags));
    addConnectionOptions(command);
  }
}

async function runAction(
  action: keyof BridgeControl,
  name: string | undefined,
  flags: BridgeFlags,
): Promise<void> {
  const control = await findBridge(name, flags);
  const status = await control[action]();
  print(flags.json ? toJson(status) : formatStatus(status));
  if (action === "start" && status.paused)
    printStatus('The bridge is still paused. Run "spanmq bridge resume".');
  if (action === "resume" && (status.state === "stopped" || status.state === "failed"))
    printStatus('The bridge is not started. Run "spanmq bridge start".');
}

/** Prints the bridges of the brokers that respond, and then fails if any did not. */
async function runList(flags: BridgeFlags): Promise<void> {
  const configured = await readConfiguredBridges(flags);
  const brokers = configured ? [...new Set(configured.map(({ owner }) => owner))] : [flags.broker];
  const results = await Promise.allSettled(
    brokers.map(async (broker) => {
      const statuses = await (await openBridges(flags, broker)).list();
      return statuses.map((status) => ({ broker, ...status }));
    }),
  );
  const failures = results.filter((result) => result.status === "rejected");
  if (failures[0] && failures.length === results.length) throw failures[0].reason;
  const statuses = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
  print(flags.json ? toJson(statuses) : formatList(statuses));
  if (failures.length > 0)
    throw new CliError(failures.map(({ reason }) => describeError(reason)).join("\n"));
}

async function findBridge(name: string | undefined, flags: BridgeFlags): Promise<BridgeControl> {
  const { function: functionName, region } = flags;
  if (name === undefined && functionName !== undefined) {
    const { connectBridgeFunction } = await import("../../admin/index.ts");
    return connectBridgeFunction({ functionName, ...(region && { region }) });
  }
  if (name === undefined || functionName !== undefined)
    throw new CliError(
      `Pass either a name from "spanmq bridge list" or --function.`,
      exitCodes.usage,
    );
  const configured = await readConfiguredBridges(flags);
  const owner = configured?.find((bridge) => bridge.name === name)?.owner;
  if (configured && !owner) {
    const names = configured.map((bridge) => bridge.name).join(", ") || "none";
    throw new CliError(`The network file has no bridge ${name}. It has ${names}.`, exitCodes.usage);
  }
  return (await openBridges(flags, owner)).get(name);
}

/** Returns undefined if the user chose a broker, or no file describes the network. */
async function readConfiguredBridges({
  broker,
  config,
  network,
}: ConnectionFlags): Promise<readonly JmsBridgeConfig[] | undefined> {
  const file = broker ? undefined : (config ?? (await findNetworkFile()));
  if (file === undefined) return undefined;
  const loaded = await loadNetworkFile(file);
  return network === undefined || network === loaded.network ? loaded.jmsBridges : undefined;
}

async function openBridges(
  flags: ConnectionFlags,
  broker: string | undefined,
): Promise<BrokerBridges> {
  const { connectBridges } = await import("../../admin/index.ts");
  return connectToBroker({ ...flags, ...(broker && { broker }) }, connectBridges);
}

function formatStatus(status: BridgeStatus): string {
  const { name, lastError, retries, waiting, parked, counters } = status;
  const outage = lastError === undefined ? {} : { lastError, retries };
  return formatColumns(
    Object.entries({ name, state: formatState(status), ...outage, waiting, parked, ...counters }),
  );
}

function formatList(
  statuses: readonly (BridgeStatus & { readonly broker: string | undefined })[],
): string {
  if (statuses.length === 0) return "No bridges.";
  const rows = statuses.map((status) => {
    const { name, broker, waiting, parked, counters } = status;
    return [name, broker, formatState(status), waiting, parked, counters.messageCount];
  });
  return formatColumns([["NAME", "BROKER", "STATE", "WAITING", "PARKED", "SENT"], ...rows]);
}

function formatState({ state, paused, removed }: BridgeStatus): string {
  return [state, paused && state !== "paused" && "paused", removed && "removed"]
    .filter(Boolean)
    .join(", ");
}

function formatColumns(rows: readonly (readonly unknown[])[]): string {
  const cells = rows.map((row) => row.map((value) => escapeLine(String(value ?? "unknown"))));
  const pad = (cell: string, column: number) =>
    cell.padEnd(Math.max(...cells.map((row) => row[column]?.length ?? 0)));
  return cells.map((row) => row.map(pad).join("  ").trimEnd()).join("\n");
}
