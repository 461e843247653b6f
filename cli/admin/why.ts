import { type Command, Option } from "commander";
import type { Admin, FlowCause, FlowExplanation, WhyRequest } from "../../admin/index.ts";
import { openAdmin } from "../connection.ts";
import { CliError, exitCodes } from "../errors.ts";
import { loadNetworkFile, resolveNetworkFile } from "../network-file.ts";
import { escapeLine, print, toJson } from "../output.ts";
import { collectProperty, type Properties } from "../properties.ts";
import { type AdminFlags, abandonPendingCalls, addAdminOptions, formatCommand } from "./command.ts";

interface WhyFlags
  extends AdminFlags,
    Partial<Pick<WhyRequest, "from" | "to" | "visited" | "peek">> {
  readonly property?: Properties;
  readonly offline?: boolean;
}

const help = `
Exits with 1 if a route is blocked. After you change the network file, check it
with --offline. Then deploy it, or restart "spanmq local".

Examples:
  spanmq why orders.new --from us --local
  spanmq why topic://prices --from us --to ap -p amount:int=5
  spanmq why orders.new --from eu --peek
  spanmq why orders.new --from us --to ap --offline`;

export function addWhyCommand(program: Command): void {
  const command = program
    .command("why")
    .description("explain why messages do or do not flow, and what to change")
    .argument("<destination>", "queue://NAME or topic://NAME; a bare name is a queue")
    .option("--from <broker>", "where the messages are sent or wait (default: --broker)")
    .option("--to <broker>", "where they should arrive (default: each broker with a consumer)")
    .option("-p, --property <name[:type]=value>", "test selectors; repeatable", collectProperty)
    .option("--visited <brokers>", "where the message has already been, such as us,eu", (text) =>
      text.split(",").map((name) => name.trim()),
    )
    .addOption(
      new Option("--peek", "explain a message that waits in the queue; it stays there").conflicts([
        "property",
        "visited",
        "offline",
      ]),
    )
    .option("--offline", "use only the network file, for example before a deployment")
    .action(runWhy);
  addAdminOptions(command, help);
}

async function runWhy(destination: string, flags: WhyFlags): Promise<void> {
  const { from = flags.broker, to, property: properties, visited, peek } = flags;
  if (from === undefined)
    throw new CliError("Pass --from with the broker that the messages are at.", exitCodes.usage);
  const { explainPlannedFlow } = await import("../../admin/why/why.ts");
  const request = { destination, from, to, properties, visited, peek };
  // Without a network file, --from is also the way into the network.
  const connection =
    (flags.network ?? process.env.SPANMQ_NETWORK) ? { broker: from, ...flags } : flags;
  const admin = flags.offline ? undefined : await openAdmin(connection);
  const explanation = admin
    ? await admin.why(request)
    : explainPlannedFlow(await loadNetworkFile(await resolveNetworkFile(flags.config)), request);
  if (flags.json) print(toJson(explanation));
  else await printExplanation(explanation, connection, admin?.brokers);

  const { flows, unreachable } = explanation;
  if (unreachable.length > 0) abandonPendingCalls();
  if (flows) return;
  throw new CliError(
    unreachable.length > 0
      ? "Not every broker could be read. Before a deployment, add --offline."
      : "Messages do not flow on every route.",
  );
}

async function printExplanation(
  { summary, basis, routes, from, unreachable }: FlowExplanation,
  flags: WhyFlags,
  brokers: Admin["brokers"] | undefined,
): Promise<void> {
  const { getVerdict } = await import("../../admin/why/why.ts");
  function formatCause({ code, blocking, message, fix, command }: FlowCause): string[] {
    return [
      `  ${blocking ? "Cause" : "Note"} (${code}): ${message}`,
      `    Fix: ${fix}`,
      ...(command ? [`    Run: ${formatCommand(command, flags, brokers)}`] : []),
    ];
  }
  const lines = [summary];
  if (basis === "file")
    lines.push("This assumes healthy links, and a SpanMQ client that consumes at each target.");
  for (const route of routes) {
    const title = route.path.join(" -> ") || `${from} to ${route.to}`;
    lines.push("", `${title}: ${getVerdict(route)}`, ...route.causes.flatMap(formatCause));
  }
  for (const { broker, region, error } of unreachable)
    lines.push("", `Broker ${broker} (${region}) is unreachable: ${error}`);
  print(lines.map(escapeLine).join("\n"));
}
