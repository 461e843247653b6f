import type { Command } from "commander";
import { parseDurationMs } from "../arguments.ts";
import { openAdmin } from "../connection.ts";
import { escapeLine, print, printStatus, toJson } from "../output.ts";
import { type AdminFlags, abortOnShutdown, addAdminOptions } from "./command.ts";
import { type ConfirmFlags, confirm, yesOption } from "./confirm.ts";

interface MoveFlags extends AdminFlags, ConfirmFlags {
  readonly from: string;
  readonly to: string;
  /** Milliseconds. */
  readonly settle?: number;
}

const help = `
Subscribe at the new broker first. If the command is interrupted, run it again.

Examples:
  spanmq durable move --from us --to eu billing audit`;

export function addDurableCommand(program: Command): void {
  const move = program
    .command("durable")
    .description("move a durable subscription to another broker")
    .addHelpText("after", help)
    .command("move")
    .description("move a durable subscription's messages to another broker, and delete it")
    .argument("<clientID>", "the subscription's client id")
    .argument("<name>", "the subscription's name")
    .requiredOption("--from <broker>", "the broker that the subscriber has left")
    .requiredOption("--to <broker>", "the broker at which it subscribes now")
    .option(
      "--settle <duration>",
      "how long to wait for late messages (default: 1m)",
      parseDurationMs,
    )
    .option(...yesOption)
    .action(runMove);
  addAdminOptions(move, help);
}

async function runMove(
  clientID: string,
  subscriptionName: string,
  flags: MoveFlags,
): Promise<void> {
  const { from, to, settle } = flags;
  const admin = await openAdmin(flags);
  const label = escapeLine(`${clientID}:${subscriptionName}`);
  await confirm(`This moves the messages of ${label} to ${to}, and deletes it at ${from}.`, flags);
  printStatus("Moving the messages, and waiting for late ones...");
  const result = await admin.moveDurable({
    from,
    to,
    clientID,
    subscriptionName,
    settleMs: settle,
    signal: abortOnShutdown().signal,
  });
  print(
    flags.json
      ? toJson(result)
      : `Moved ${result.moved} messages of ${label} to ${to}, and deleted it at ${from}.`,
  );
}
