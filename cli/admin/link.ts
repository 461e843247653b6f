import type { Command } from "commander";
import type { LinkStatus } from "../../admin/index.ts";
import { formatLinkState } from "../../admin/links/format-state.ts";
import { formatRange } from "../../admin/status/totals.ts";
import { describeFailure } from "../../core/error-text.ts";
import { openAdmin, openAdminNetwork } from "../network/connection.ts";
import { parseDurationMs } from "../terminal/arguments.ts";
import { CliError, exitCodes, hasErrorCode } from "../terminal/errors.ts";
import { printOutcome, printStatus } from "../terminal/output.ts";
import { type AdminFlags, addAdminOptions, getBrokerFilter, printListing } from "./command.ts";
import { type ConfirmFlags, confirm, yesOption } from "./confirm.ts";
import type { Columns } from "./table.ts";

interface LinkFlags extends AdminFlags, ConfirmFlags {
  /** Milliseconds. */
  readonly timeout?: number;
}

export const linkColumns: Columns<LinkStatus> = {
  LINK: ({ name }) => name,
  STATE: formatLinkState,
  LAG: ({ lagMs }) => (lagMs === undefined ? undefined : `${lagMs} ms`),
  UNDELIVERED: ({ undelivered }) => undelivered,
  INBOUND: ({ inbound, possibleProbes }) =>
    inbound && possibleProbes ? formatRange(inbound, possibleProbes) : inbound,
};

const stopEffect = "Queue messages wait, but non-durable subscribers miss topic messages.";
const help = `
A link is one direction of a connector. A start or stop survives deployments.
Quote its name, because the shell reads > as a redirection. Its id, such as us:us-eu, works too.
If several links join the same brokers, add the connector's name, as in "us -> eu (bulk)".
After a stop: ${stopEffect}
Topic messages cross for one more minute. The broker then keeps them only for the durable
subscriptions that the link already knew.

Examples:
  spanmq link list --local
  spanmq link stop "us -> eu"
  spanmq link start "us -> eu" --timeout 5m`;

export function addLinkCommand(program: Command): void {
  const group = program
    .command("link")
    .description("list, start or stop the links between brokers")
    .addHelpText("after", help);
  addAdminOptions(
    group.command("list").description("list the links and their states").action(runList),
    help,
  );
  for (const action of ["start", "stop"] as const) {
    const command = group
      .command(action)
      .description(`${action} a link, and wait until that is in effect`)
      .argument("<link>", 'a name from "spanmq link list", such as "us -> eu"')
      .option("--timeout <duration>", "how long to wait (default: 2m)", parseDurationMs)
      .allowExcessArguments()
      .hook("preAction", requireOneName)
      .action((link: string, flags: LinkFlags) => runAction(action, link, flags));
    if (action === "stop") command.option(...yesOption);
    addAdminOptions(command, help);
  }
}

/** For an unquoted `us -> eu`, the shell passes `us` and `-`, and redirects the output to `eu`. */
function requireOneName({ args }: Command): void {
  if (args.length > 1)
    throw new CliError(
      'Quote the link\'s name, as in "us -> eu", and name only one link. ' +
        "Without quotes, the shell reads > as a redirection and writes a file.",
      exitCodes.usage,
    );
}

async function runList(flags: AdminFlags, command: Command): Promise<void> {
  const admin = await openAdmin(flags);
  printListing(await admin.listLinks(getBrokerFilter(command)), flags, "links", {
    ...linkColumns,
    ID: ({ link }) => link,
  });
}

async function runAction(action: "start" | "stop", link: string, flags: LinkFlags): Promise<void> {
  const { commandLink, findLink } = await import("../../admin/links/command.ts");
  const network = await openAdminNetwork(flags);
  const { name } = await findLink(network, link);
  if (action === "stop") await confirm(`This stops link ${name}. ${stopEffect}`, flags);
  const options = {
    timeoutMs: flags.timeout,
    onProgress: ({ from, state }: LinkStatus) => printStatus(`Broker ${from} reports: ${state}`),
  };
  try {
    const status = await commandLink(network, link, action, options);
    const effect = action === "start" ? "forwards" : "no longer forwards";
    printOutcome(flags.json, status, `Link ${name} ${effect} messages.`);
  } catch (error) {
    throw hasErrorCode(error, "TIMEOUT")
      ? new CliError(describeFailure(error), exitCodes.timeout)
      : error;
  }
}
