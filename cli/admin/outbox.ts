import type { Command } from "commander";
import type { PendingOutputs } from "../../client/connection/commit-store.ts";
import type { Outbox } from "../../client/transaction/outbox.ts";
import { describeFailure } from "../../core/error-text.ts";
import { shell } from "../../core/shell-command.ts";
import {
  addConnectionOptions,
  type ConnectionFlags,
  openConnection,
} from "../network/connection.ts";
import { CliError } from "../terminal/errors.ts";
import { escapeLine, pluralize, print, printStatus, toJson } from "../terminal/output.ts";
import { type Columns, formatTable } from "./table.ts";

interface OutboxFlags extends ConnectionFlags {
  readonly table: string;
  readonly id?: string;
  readonly json?: boolean;
}

/** A pending commit without its bodies, of which a long list would not fit in memory. */
interface Entry extends Omit<PendingOutputs, "outputs"> {
  readonly key: string;
  readonly destinations: readonly string[];
}

const columns: Columns<Entry> = {
  COMMITTED: ({ committedAt }) => new Date(committedAt).toISOString(),
  BROKER: ({ broker }) => broker,
  SCOPE: ({ scope }) => scope,
  MESSAGE: ({ messageId }) => messageId,
  OUTPUTS: ({ destinations }) => destinations.length,
  TO: ({ destinations }) => [...new Set(destinations)].join(" "),
};

/** A running process or a scheduled sweep sends outputs well within this time. */
const overdueMs = 5 * 60_000;

const help = `
"list" exits with code 1 if outputs have been pending for five minutes. "send" is safe to repeat,
and to run beside the handlers. Unlike an automatic sweep, it also sends outputs that are older
than 14 days, which can cause a duplicate.

Examples:
  spanmq outbox list -b eu --table once
  spanmq outbox send -b eu --table once`;

export function addOutboxCommand(program: Command): void {
  const group = program
    .command("outbox")
    .description("list or send the pending outputs of transactions")
    .addHelpText("after", help);
  group
    .command("list")
    .description("list the committed messages whose outputs may be unsent")
    .option("--id <id>", "list only the commit with an output that has this message id")
    .action((flags: OutboxFlags) => withOutbox(flags, runList));
  group
    .command("send")
    .description("send the pending outputs, oldest first")
    .action((flags: OutboxFlags) => withOutbox(flags, runSend));
  for (const command of group.commands) {
    command
      .requiredOption("--table <name>", "the handlers' table, in the broker's region")
      .option("--json", "print JSON")
      .addHelpText("after", help);
    addConnectionOptions(command);
  }
}

async function withOutbox(
  flags: OutboxFlags,
  run: (outbox: Outbox, flags: OutboxFlags) => Promise<void>,
): Promise<void> {
  const { openOutbox } = await import("../../client/transaction/outbox.ts");
  const connection = await openConnection(flags);
  try {
    await run(openOutbox(connection, flags.table), flags);
  } finally {
    await connection.close();
  }
}

async function runList(outbox: Outbox, flags: OutboxFlags): Promise<void> {
  const entries = await listEntries(outbox, flags.id);
  printEntries(entries, flags);
  if (entries.length === 0)
    printStatus(`No outputs ${flags.id === undefined ? "" : "with this id "}are pending.`);
  const overdue = entries.filter(({ committedAt }) => committedAt <= Date.now() - overdueMs);
  if (overdue.length > 0)
    throw new CliError(
      `The outputs of ${pluralize(overdue.length, "message")} are overdue. ` +
        shell`Run "spanmq outbox send --table ${flags.table}" with the same connection options.`,
    );
}

async function runSend(outbox: Outbox, flags: OutboxFlags): Promise<void> {
  const { sendOutputs } = await import("../../client/transaction/outbox.ts");
  const entries = await listEntries(outbox);
  const sent: Entry[] = [];
  for (const entry of entries) {
    try {
      const commit = await outbox.store.read(entry.key);
      if (commit) await sendOutputs(outbox, commit);
      sent.push(entry);
    } catch (error) {
      warn(error);
    }
  }
  printEntries(sent, flags);
  printStatus(`Sent the outputs of ${pluralize(sent.length, "message")}.`);
  const left = entries.length - sent.length;
  if (left > 0)
    throw new CliError(`The outputs of ${pluralize(left, "message")} are still pending.`);
}

async function listEntries({ store }: Outbox, outputId?: string): Promise<Entry[]> {
  const { getOutputId } = await import("../../client/transaction/output.ts");
  const entries: Entry[] = [];
  for (const key of await store.listPending(Number.MAX_SAFE_INTEGER)) {
    const commit = await store.read(key);
    // A large commit whose outputs cannot be read is listed without them.
    const pending = ((await commit?.readWhole?.().catch(warn)) ?? commit)?.pending;
    if (!pending) continue;
    const { outputs, ...source } = pending;
    if (outputId !== undefined && !outputs.map(getOutputId).includes(outputId)) continue;
    entries.push({ key, ...source, destinations: outputs.map(({ destination }) => destination) });
  }
  return entries;
}

function warn(error: unknown): undefined {
  printStatus(`warning: ${escapeLine(describeFailure(error))}`);
}

function printEntries(items: readonly Entry[], { json }: OutboxFlags): void {
  if (json) print(toJson({ items }));
  else if (items.length > 0) print(formatTable(items, columns));
}
