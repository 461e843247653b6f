import { parseArgs } from "node:util";
import { type RowName, rowNames } from "./activemq/rows.ts";
import { type BusyOptions, type CaseName, caseNames } from "./busy/cases.ts";
import { batch } from "./harness/queues.ts";

export const parts = [
  "selectors",
  "names",
  "calls",
  "cost",
  "control",
  "growth",
  "cpu",
  "functions",
  "binary",
  "heap",
  "throughput",
  "client",
  "linger",
  "startup",
  "handler",
  "local",
  "dev",
  "gateway",
  "activemq",
  "subscribers",
  "bridge",
  "large",
  "replies",
  "outage",
  "model",
  "wildcards",
  "standby",
  "protected",
  "relay",
  "sidecar",
  "drain",
  "promotion",
  "destinations",
  "busy",
  "bundles",
] as const;
export type Part = (typeof parts)[number];

/**
 * The parts whose limits apply to counts or to the model, in which only a standby's own CPU time
 * depends on the machine. The other modelled parts are left out, because each takes minutes.
 */
const countedParts: readonly Part[] = [
  "calls",
  "cost",
  "control",
  "growth",
  "linger",
  "model",
  "standby",
  "protected",
  "relay",
  "bundles",
];

export interface Options extends BusyOptions {
  readonly messages: number;
  readonly only: readonly Part[];
  /** The rows of the part `activemq`. */
  readonly rows: readonly RowName[];
  readonly json: boolean;
  /** Exit with code 1 if a floor is missed. */
  readonly assert: boolean;
}

export const help = `npm run bench [-- --messages N] [--only PART]... [--row ROW]... [--case CASE]...
              [--rate N] [--counted] [--json] [--assert]

Measures this checkout on this machine, on the embedded emulators: no AWS account, some minutes.

  selectors   evaluations of a compiled selector in a second of CPU
  names       look-ups of a name among 10,000 patterns in a second of CPU
  calls       AWS calls, bytes and dollars a message costs, on each path
  cost        dollars for a million messages over a link or atomic commits, and an idle month (ignores --messages)
  control     AWS calls of control for each destination, with few of them and with many
  growth      upkeep with ten times the brokers, destinations or clients (ignores --messages)
  cpu         CPU of dispatch alone, with stub ports
  functions   CPU of the bundles with TLS, beside the SQS SDK (ignores --messages)
  binary      CPU to encode and decode a binary body, beside Buffer (ignores --messages)
  heap        growth of V8's young generation under the bridge's limit (ignores --messages)
  throughput  messages a second across the embedded link and JMS bridge, beside a bare loop of the SDK
  client      the client's send and consume, beside an SDK loop and sqs-consumer
  linger      batch size and price of independent sends with lingerMs (ignores --messages)
  startup     CPU to import, connect and send once, beside the SQS SDK (ignores --messages)
  handler     a function's cold start, beside Powertools (ignores --messages)
  local       CPU of startNetwork, beside importing the SDK (ignores --messages)
  dev         the start and 100 edits of spanmq dev, beside spanmq local (needs Linux)
  gateway     each gateway protocol beside the client, its AWS calls and its memory
  activemq    one JMS program through the gateway, beside ActiveMQ (ignores --messages;
              needs JDK 25 and Maven 3.10)
  subscribers time to subscribe through the gateway, and to resume (ignores --messages)
  bridge      the standalone bridge beside Artemis's bridges and Camel (ignores --messages;
              needs Linux, JDK 25 and Maven 3.10)
  large       the client's peak memory while it sends 100 MB (ignores --messages)
  replies     how soon gateways deliver after selectors change (ignores --messages)
  outage      a local queue's latency while a peer hangs, and the time to catch up
  model       throughput and latency with modelled AWS delays and quotas (ignores --messages)
  wildcards   subscribers with a wildcard each, through the gateway and on many topics, modelled
  standby     lag, promotion and cost of a standby, in the same model (ignores --messages)
  protected   whole cost and latency of a protected message, beside plain SQS (ignores --messages)
  relay       the same from an entry queue, and what a FunctionRelay adds (ignores --messages)
  sidecar     price, latency and memory of spanmq sqs, beside plain SQS (ignores --messages; needs Linux)
  drain       large backlogs and throttled tables, modelled (ignores --messages)
  promotion   promotions of up to a million messages, modelled (ignores --messages)
  destinations  promotions of many queues, topics and scheduled messages, modelled (ignores --messages)
  busy        a standby with 2,000 messages a second, 300 destinations and days of history,
              modelled (ignores --messages)
  bundles     size and load time of each handler as it is deployed

  --messages N   messages of each measurement, a multiple of ${batch} [1000]
  --only PART    only this part; may be repeated
  --row ROW      only this row of activemq, and by default no other part; may be repeated
  --case CASE    only this case of busy, and by default no other part; may be repeated
  --rate N       messages a second of the cases mix-folds and mix-promotion [2000]
  --counted      only the parts that are counted or modelled, except the four from drain to busy
  --json         one JSON document on stdout (npm run --silent leaves npm's own lines out)
  --assert       exit with code 1 if a figure misses its floor (use an idle machine)
  --help         this text

Rows: ${rowNames.join(", ")}
Cases: ${caseNames.join(", ")}`;

/** An invalid command line. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

export function readOptions(args: readonly string[]): Options | "help" {
  const {
    messages = "1000",
    counted = false,
    row: rows,
    case: cases,
    rate,
    only = rows || cases
      ? [rows && "activemq", cases && "busy"].flatMap((part) => part ?? [])
      : [...(counted ? countedParts : parts)],
    json = false,
    assert = false,
    help: asked = false,
  } = parseFlags(args);
  if (asked) return "help";
  if (!/^\d+$/.test(messages) || Number(messages) === 0 || Number(messages) % batch !== 0)
    throw new UsageError(
      `--messages ${messages}: give a multiple of ${batch}, such as --messages 500`,
    );
  const unknown = only.find((part) => !isPart(part));
  if (unknown !== undefined)
    throw new UsageError(
      `--only ${unknown}: there is no such part; the parts are ${parts.join(", ")}`,
    );
  return {
    messages: Number(messages),
    only: only.filter(isPart),
    rows: rows?.map(parseRow) ?? rowNames,
    cases: cases?.map(parseCase),
    rate: rate === undefined ? undefined : parseRate(rate),
    json,
    assert,
  };
}

function parseRow(text: string): RowName {
  const row = rowNames.find((name) => name === text);
  if (row) return row;
  throw new UsageError(`--row ${text}: there is no such row; the rows are ${rowNames.join(", ")}`);
}

function parseCase(text: string): CaseName {
  const name = caseNames.find((each) => each === text);
  if (name) return name;
  throw new UsageError(
    `--case ${text}: there is no such case; the cases are ${caseNames.join(", ")}`,
  );
}

function parseRate(text: string): number {
  if (/^[1-9]\d{0,3}$/.test(text)) return Number(text);
  throw new UsageError(`--rate ${text}: give a whole number from 1 to 9999, such as --rate 100`);
}

function isPart(text: string): text is Part {
  return (parts as readonly string[]).includes(text);
}

function parseFlags(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      options: {
        messages: { type: "string" },
        only: { type: "string", multiple: true },
        row: { type: "string", multiple: true },
        case: { type: "string", multiple: true },
        rate: { type: "string" },
        counted: { type: "boolean" },
        json: { type: "boolean" },
        assert: { type: "boolean" },
        help: { type: "boolean", short: "h" },
      },
    }).values;
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error), { cause: error });
  }
}
