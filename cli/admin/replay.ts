import type { Command } from "commander";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { openAdmin } from "../network/connection.ts";
import { parseDestinationArgument, parseTime } from "../terminal/arguments.ts";
import { CliError, exitCodes } from "../terminal/errors.ts";
import { pluralize, printStatus } from "../terminal/output.ts";
import { addAdminOptions } from "./command.ts";
import { confirm } from "./confirm.ts";
import {
  addRecoveryOptions,
  printCounts,
  printResult,
  type RecoveryFlags,
  runRecovery,
} from "./recovery.ts";

interface ReplayFlags extends RecoveryFlags {
  readonly since: number;
  readonly until?: number;
  readonly selector?: string;
  readonly to?: string;
  readonly from?: string;
  readonly subscription?: string;
  readonly clientId?: string;
}

const help = `
The standby keeps a protected destination's messages for 15 days, consumed or not. It sends them
again with their ids: to the primary's consumers while it answers and has any, and otherwise to
its own. Each run delivers them again. An interrupted replay continues without this command.

A network subscription gets every broker's events that match its selector, until two minutes after
the last broker adopted it. Events in that overlap can arrive twice. A FIFO subscription is refused.

Replayed messages do not expire. Scheduled messages that were not delivered are skipped. A durable
subscription that only the primary has gets the messages with new ids, and without "recovery".

Examples:
  spanmq replay queue://orders.new --from us --since 2h --dry-run
  spanmq replay topic://prices --subscription charts --since 15d
  spanmq replay topic://prices --from us --since 2026-03-01T09:00Z --until 30m --to queue://rebuild`;

export function addReplayCommand(program: Command, open: typeof openAdmin = openAdmin): void {
  const command = program
    .command("replay")
    .description("deliver the retained messages of a protected queue or topic again")
    .argument("<destination>", "queue://NAME or topic://NAME", parseKey)
    .requiredOption("--since <time>", "an age such as 2h, or a date", parseTime)
    .option("--until <time>", "an age or a date (default: now, or as described below)", parseTime)
    .option("--selector <selector>", "only messages that match this JMS selector")
    .option("--to <destination>", "send them to this queue or topic instead", checkName)
    .option(
      "--subscription <name>",
      "send a topic's messages only to this network or durable subscription",
    )
    .option("--client-id <id>", "the client id of that subscription, if it has one")
    .option("--from <broker>", "the broker whose messages to replay, if several have a standby")
    .action((destination, flags) => runReplay(destination, flags, open));
  addRecoveryOptions(command);
  addAdminOptions(command, help);
}

function parseKey(text: string): string {
  return toDestinationKey(parseDestinationArgument(text));
}

/** Keeps a bare name as it is, so that a broker's name can be recognised as a mistake. */
function checkName(text: string): string {
  parseDestinationArgument(text);
  return text.trim();
}

async function runReplay(
  destination: string,
  flags: ReplayFlags,
  open: typeof openAdmin,
): Promise<void> {
  const { since, until, selector, to, from, clientId: clientID } = flags;
  const { subscription: subscriptionName } = flags;
  if (clientID !== undefined && subscriptionName === undefined)
    throw new CliError("--client-id needs --subscription.", exitCodes.usage);
  const subscription = subscriptionName === undefined ? undefined : { clientID, subscriptionName };
  const admin = await open(flags);
  const request = { destination, since, until, selector, to, from, subscription };
  const target = subscription ? `subscription ${subscriptionName}` : (to ?? destination);
  if (flags.dryRun || !flags.yes) {
    printStatus("Counting the messages...");
    const counts = await runRecovery(flags, (options) =>
      admin.replay({ ...request, ...options, dryRun: true, onProgress: () => {} }),
    );
    printCounts(counts, flags);
    if (flags.dryRun) return;
    request.until = counts.until;
    await confirm(
      `This sends ${pluralize(counts.total, "message")} to ${target}, consumed or not.`,
      flags,
    );
  }
  const result = await runRecovery(flags, (options) => admin.replay({ ...request, ...options }));
  const summary = `Sent ${pluralize(result.sent, "message")} of ${result.from} to ${target}.`;
  printResult(result, summary, flags);
}
