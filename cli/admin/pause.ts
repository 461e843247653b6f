import type { Command } from "commander";
import type { Listing, QueuePause, ResumeRequest } from "../../admin/index.ts";
import { pauseEffects } from "../../admin/pauses/format.ts";
import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { openAdmin } from "../network/connection.ts";
import { parseSingleDestination } from "../terminal/arguments.ts";
import { CliError } from "../terminal/errors.ts";
import { escapeLine, print, printStatus, toJson } from "../terminal/output.ts";
import { type AdminFlags, addAdminOptions, requireReachable } from "./command.ts";

const help = `
Both commands apply to every broker, or to the one that --broker names. SPANMQ_BROKER does not
limit them. A queue with a home is always paused for all its consumers. A pause lasts until you
resume the queue, and both commands are safe to repeat.

Examples:
  spanmq pause queue://orders.new --reason "database upgrade"
  spanmq resume queue://orders.new
  spanmq pause queue://orders.new --broker eu`;

export function addPauseCommands(program: Command): void {
  const argument = [
    "<destination>",
    "queue://NAME, or a bare name",
    parseSingleDestination,
  ] as const;
  const pause = program
    .command("pause")
    .description("stop a queue's consumers, while its producers continue")
    .argument(...argument)
    .option("--reason <text>", "why the queue is paused, for status and the console")
    .action(runPause);
  addAdminOptions(pause, help);
  const resume = program
    .command("resume")
    .description("let a paused queue's consumers receive again")
    .argument(...argument)
    .action(runResume);
  addAdminOptions(resume, help);
}

async function runPause(
  queue: Destination,
  flags: AdminFlags & { readonly reason?: string },
  command: Command,
): Promise<void> {
  const admin = await openAdmin(flags);
  const result = await admin.pauseQueue({ ...toRequest(queue, command), reason: flags.reason });
  const warnings = result.items.flatMap((pause) => pause.warnings);
  if (flags.json) print(toJson(result));
  else if (result.items.length > 0) print(`${formatResult("Paused", result)}\n${pauseEffects}`);
  for (const { message } of warnings) printStatus(`warning: ${escapeLine(message)}`);
  requireReachable(result, "may not be paused, so repeat the command");
  if (warnings.some(({ kind }) => kind === "lambda"))
    throw new CliError("A Lambda consumer may still receive. Repeat the command.");
}

async function runResume(queue: Destination, flags: AdminFlags, command: Command): Promise<void> {
  const admin = await openAdmin(flags);
  const request = toRequest(queue, command);
  const result = await admin.resumeQueue(request);
  if (flags.json) print(toJson(result));
  else if (result.items.length > 0)
    print(`${formatResult("Resumed", result)}\nClients and gateways receive within a minute.`);
  else if (result.unreachable.length === 0)
    print(escapeLine(`${request.destination} is not paused at ${request.broker ?? "any broker"}.`));
  requireReachable(result, "may still be paused, so repeat the command");
}

function toRequest(queue: Destination, command: Command): ResumeRequest {
  const isLimited = command.getOptionValueSource("broker") === "cli";
  const broker = isLimited ? command.getOptionValue("broker") : undefined;
  return { destination: toDestinationKey(queue), broker };
}

function formatResult(verb: string, { items }: Listing<QueuePause>): string {
  const lines = items.map(({ destination, broker, eventSources }) => {
    const functions = eventSources.map(({ functionName }) => functionName).join(", ");
    const suffix = functions && `, including the Lambda consumers ${functions}`;
    return escapeLine(`${verb} ${destination} at ${broker}${suffix}.`);
  });
  return lines.join("\n");
}
