import type { Command } from "commander";
import type { RemoveRequest } from "../../admin/index.ts";
import { describeTarget, toSubscriptionOption } from "../../admin/pauses/format.ts";
import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { toArguments, toOption } from "../../core/shell-command.ts";
import { openAdmin } from "../network/connection.ts";
import { createDestinationArgument } from "../terminal/arguments.ts";
import { CliError, hasErrorCode } from "../terminal/errors.ts";
import { escapeLine, print, printStatus, toJson } from "../terminal/output.ts";
import {
  type AdminFlags,
  abortOnShutdown,
  addAdminOptions,
  forceOption,
  formatCommand,
  requireBroker,
  subscriptionOption,
} from "./command.ts";
import { type ConfirmFlags, confirm, yesOption } from "./confirm.ts";

type RemoveFlags = AdminFlags & ConfirmFlags & Pick<RemoveRequest, "id" | "subscription" | "force">;

const help = `
The message becomes a dead letter with the reason "removed", and the command prints the
redrive that returns it. It is always kept: if your deadLetterStrategy would discard, publish or
expire it, it goes to the "system" queue instead. A standby keeps its copy too.

"spanmq status" names the message on which a consumer fails or hangs. Pause its queue first,
because the command finds only waiting messages. It searches up to 10,000, and ten of each FIFO
group.

Examples:
  spanmq remove queue://orders.new --id 5f0c6a2e-3b1d-4c57-9a41-0d7e8f2b6c13 --broker eu
  spanmq remove topic://prices --subscription shop:prices --id 5f0c6a2e-3b1d-4c57-9a41-0d7e8f2b6c13`;

export function addRemoveCommand(program: Command, open = openAdmin): void {
  const command = program
    .command("remove")
    .description("move one waiting message to the dead-letter queue")
    .addArgument(createDestinationArgument())
    .requiredOption("--id <id>", "a message id or JMSMessageID")
    .option(...subscriptionOption)
    .option(...forceOption)
    .option(...yesOption)
    .action((destination, flags) => runRemove(open, destination, flags));
  addAdminOptions(command, help);
}

async function runRemove(
  open: typeof openAdmin,
  queue: Destination,
  flags: RemoveFlags,
): Promise<void> {
  const admin = await open(flags);
  const { id, subscription, force } = flags;
  const broker = requireBroker(admin, flags);
  const request = { broker, destination: toDestinationKey(queue), subscription, id, force };
  const format = (args: readonly string[]): string => formatCommand(args, flags, admin.brokers);
  await confirm(
    escapeLine(`This dead-letters message ${id} of ${describeTarget(request)} at ${broker}.`),
    flags,
  );
  try {
    const result = await admin.removeMessage({ ...request, signal: abortOnShutdown().signal });
    if (flags.json) return print(toJson(result));
    const { deadLetterQueue } = result;
    print(escapeLine(`Moved ${result.id} to ${deadLetterQueue} at ${broker}.`));
    if (result.note) printStatus(result.note);
    const options = ["--broker", broker, ...toOption("--id", result.id)];
    const redrive = toArguments(["dlq", "redrive"], [deadLetterQueue], options);
    printStatus(`To return it: ${format(redrive)}`);
  } catch (error) {
    if (!hasErrorCode(error, "MESSAGE_NOT_FOUND")) throw error;
    throw new CliError([(error as Error).message, ...listSteps(request, format)]);
  }
}

/** The pause covers every broker, because the message can follow a consumer to another one. */
function listSteps(request: RemoveRequest, format: (args: readonly string[]) => string): string[] {
  const { destination } = request;
  const option = toSubscriptionOption(request);
  return [
    `  1. ${format(["pause", destination, ...option])}`,
    "  2. After 90 seconds, restart the worker, if you have one. Wait until no message is in flight.",
    `  3. ${format(["remove", destination, ...option, "--broker", request.broker, ...toOption("--id", request.id)])}`,
    `  4. ${format(["resume", destination, ...option])}`,
  ];
}
