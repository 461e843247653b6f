import type { Command } from "commander";
import type { Listing } from "../../admin/types/status.ts";
import { addConnectionOptions, type ConnectionFlags } from "../connection.ts";
import { CliError } from "../errors.ts";
import { escapeLine, print, toJson } from "../output.ts";
import { type Columns, formatTable } from "./table.ts";

export interface AdminFlags extends ConnectionFlags {
  readonly json?: boolean;
}

/** Adds `--json`, the connection flags and the closing help text. Call it after other options. */
export function addAdminOptions(command: Command, help: string): void {
  addConnectionOptions(
    command.option("--json", "print the result as JSON").addHelpText("after", help),
  );
}

/** Prints what the reachable brokers returned, and then fails if any broker was unreachable. */
export function printListing<T>(
  listing: Listing<T>,
  { json }: AdminFlags,
  noun: string,
  columns: Columns<T>,
): void {
  const { items, unreachable } = listing;
  if (json) print(toJson(listing));
  else if (items.length > 0) print(formatTable(items, columns));
  else if (unreachable.length === 0) print(`No ${noun}.`);
  requireReachable(listing);
}

export function requireReachable({ unreachable }: Pick<Listing<unknown>, "unreachable">): void {
  const lines = unreachable.map(
    ({ broker, region, error }) => `Broker ${broker} (${region}) is unreachable: ${error}`,
  );
  if (lines.length > 0) throw new CliError(lines.join("\n"));
}

/** Formats a command that the user can paste into a shell, with their own connection flags. */
export function formatCommand(args: readonly string[], flags: ConnectionFlags): string {
  const { config, network, port, local, broker, region } = flags;
  const words = ["spanmq", ...args];
  if (config !== undefined) words.push("--config", config);
  if (network !== undefined) words.push("--network", network);
  // Without a network file, the broker and its region are the way into the network.
  if (broker !== undefined && (region ?? network) !== undefined && !args.includes("--broker"))
    words.push("--broker", broker);
  if (region !== undefined) words.push("--region", region);
  if (port !== undefined) words.push("--port", String(port));
  else if (local) words.push("--local");
  return escapeLine(words.map(quoteWord).join(" "));
}

function quoteWord(word: string): string {
  return /^[\w@%+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
