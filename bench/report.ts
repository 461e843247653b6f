import { toResultRows, toTargetFigures } from "./activemq/results.ts";
import type { CallCounts } from "./calls/count-calls.ts";
import { type ClientComparison, describeScenario } from "./client/comparison.ts";
import { brokers, type ControlCalls } from "./control/count-control.ts";
import type { LinkCost } from "./cost/measure-cost.ts";
import type { SourceCpu } from "./cpu/measure-cpu.ts";
import { fewDestinations, limits, manyDestinations } from "./limits.ts";
import { findMissed } from "./missed.ts";
import { toFigureRows } from "./model/figures.ts";
import type { Outage } from "./outage/measure-outage.ts";
import type { Rate } from "./rates/measure-rates.ts";
import type { BenchResults } from "./run.ts";
import type { StandbyCost } from "./standby/cost.ts";
import type { Throughput } from "./throughput/measure-throughput.ts";
import { getThroughputLimit } from "./throughput/routes.ts";

/** Formats the results as one Markdown table per part, followed by the missed goals. */
export function report(results: BenchResults): string {
  const missed = findMissed(results, "goal").map((line) => `- ${line}`);
  const summary = missed.length > 0 ? `Missed goals:\n${missed.join("\n")}` : "No goal is missed.";
  return `${formatTables(results)}\n\n${summary}`;
}

function formatTables({
  machine,
  selectors,
  names,
  calls,
  cost,
  idleCost,
  commitCost,
  commitTime,
  control,
  growth,
  cpu,
  binary,
  heap,
  functions,
  throughput,
  client,
  linger,
  startup,
  handler,
  local,
  dev,
  gateway,
  activemq,
  subscribers,
  bridge,
  large,
  replies,
  outage,
  model,
  wildcards,
  standby,
  wholeCost,
  relay,
  sidecar,
  drain,
  promotion,
  destinations,
  busy,
  bundles,
}: BenchResults): string {
  return [
    `${machine.cores} cores, Node ${machine.node}, ${machine.platform}`,
    (selectors || names) && ratesReport([selectors, names]),
    calls && callsReport(calls),
    cost && costReport(cost),
    commitCost && itemisedCostReport("US dollars for a million atomic commits", commitCost),
    commitTime && table(toFigureRows(commitTime, "a gateway's commit")),
    idleCost && itemisedCostReport("US dollars for an idle month", idleCost),
    control && controlReport(control),
    growth && table(toFigureRows(growth, "growth, simulated")),
    cpu && cpuReport(cpu),
    binary && table(toFigureRows(binary, "a binary body")),
    functions && table(toFigureRows(functions, "CPU of the packaged functions")),
    heap && table(toFigureRows(heap, "the heap")),
    throughput && throughputReport(throughput),
    client && clientReport(client),
    linger && table(toFigureRows(linger)),
    startup && table(toFigureRows(startup, "cold start")),
    handler && table(toFigureRows(handler, "a function's cold start")),
    local && table(toFigureRows(local, "a local network")),
    dev && table(toFigureRows(dev, "spanmq dev")),
    gateway && table(toFigureRows(gateway, "the gateway")),
    activemq && table(toResultRows(activemq)),
    activemq && table(toFigureRows(toTargetFigures(activemq), "the gateway's targets")),
    subscribers && table(toFigureRows(subscribers, "the gateway's subscribers")),
    bridge && table(toFigureRows(bridge, "the standalone bridge")),
    large && table(toFigureRows(large, "large messages")),
    replies && table(toFigureRows(replies, "changing selectors")),
    outage && outageReport(outage),
    model && table(toFigureRows(model)),
    standby && table(toFigureRows(standby.figures)),
    standby && itemisedCostReport("dollars that a standby adds", standby.costs),
    wholeCost && itemisedCostReport("dollars for a million messages in all", wholeCost.costs),
    wholeCost && table(toFigureRows(wholeCost.figures)),
    relay && itemisedCostReport("dollars for a million messages in all", relay.costs),
    relay && table(toFigureRows(relay.figures)),
    sidecar && itemisedCostReport("dollars for a million messages in all", sidecar.costs),
    sidecar && table(toFigureRows(sidecar.figures, "modelled, or a process on the emulators")),
    wildcards && table(toFigureRows(wildcards)),
    drain && table(toFigureRows(drain)),
    promotion && table(toFigureRows(promotion)),
    destinations && table(toFigureRows(destinations)),
    busy && table(toFigureRows(busy)),
    bundles &&
      table([
        ["handler", "KB minified", "ms to load"],
        ...bundles.map(({ handler, bytes, loadMs }) => [
          handler,
          (bytes / 1_000).toFixed(0),
          loadMs.toFixed(0),
        ]),
      ]),
  ]
    .filter((part) => part !== undefined)
    .join("\n\n");
}

function itemisedCostReport(heading: string, costs: readonly StandbyCost[]): string {
  return table([
    [heading, ...Object.keys(costs[0]?.items ?? {}), "sum", "goal"],
    ...costs.map(({ name, items, dollars, atMost }) => [
      name,
      ...[...Object.values(items), dollars].map((value) => value.toFixed(2)),
      atMost?.goal.toFixed(2) ?? "",
    ]),
  ]);
}

function ratesReport(rates: readonly (Rate | undefined)[]): string {
  const rows = rates
    .filter((rate) => rate !== undefined)
    .map(({ what, perSecond }) => [what, `${(perSecond / 1e6).toPrecision(2)} million`]);
  return table([["in a second of CPU", "SpanMQ"], ...rows]);
}

function callsReport({ batch, bodyBytes, paths }: CallCounts): string {
  const rows = paths.map(
    ({
      path,
      from,
      to,
      callsPerMessage: { sqs, sns, dynamodb, lambda, sum },
      bytesPerMessage,
      dollarsPerMillion,
    }) => [
      path,
      `${from} → ${to}`,
      ...[sqs, sns, dynamodb, lambda, sum].map((calls) => calls.toFixed(3)),
      bytesPerMessage.toFixed(0),
      dollarsPerMillion.toFixed(2),
    ],
  );
  const head = [
    "calls per message",
    "way",
    "SQS",
    "SNS",
    "DynamoDB",
    "Lambda",
    "sum",
    "bytes sent",
    "$ a million",
  ];
  return `${table([head, ...rows])}\n\n${limitsReport(paths)}\n\nBodies of ${bodyBytes} bytes in batches of ${batch}. The event source's receive and delete count; left out are the producer's and the consumer's calls, polls that found nothing, periodic reads of faults, and the reads of cached views (at most one a second for each view and instance).`;
}

function costReport(costs: readonly LinkCost[]): string {
  return table([
    ["US dollars per million queue messages", ...costs.map(({ name }) => name)],
    ...Object.keys(costs[0]?.items ?? {}).map((item) => [
      item,
      ...costs.map(({ items }) => (items[item] ?? 0).toFixed(3)),
    ]),
    ["Sum", ...costs.map(({ dollars }) => dollars.toFixed(3))],
    ["At most", ...costs.map(({ atMost }) => atMost?.goal.toFixed(2) ?? "")],
    ["Custom metrics, a month", ...costs.map(({ metricDollars }) => metricDollars.toFixed(2))],
    ["Median ms to the handler", ...costs.map(({ latencyMs }) => latencyMs.median.toFixed(0))],
    ["p99 ms", ...costs.map(({ latencyMs }) => latencyMs.p99.toFixed(0))],
  ]);
}

function limitsReport(paths: CallCounts["paths"]): string {
  return table([
    ["limits", "SQS", "at most", "DynamoDB writes", "at most", "reads of the audit", "view reads"],
    ...paths.flatMap(
      ({ path, callsPerMessage: { sqs }, writesPerMessage, auditReads, atMost, leftOut }) => {
        if (!atMost) return [];
        const figures = [sqs, atMost.sqs.goal, writesPerMessage, atMost.writes.goal].map((calls) =>
          calls.toFixed(3),
        );
        return [[path, ...figures, String(auditReads), String(leftOut.viewReads)]];
      },
    ),
  ]);
}

function controlReport(counted: readonly ControlCalls[]): string {
  const rows = counted.map(
    ({
      what,
      destinations,
      callsPerDestination: { sqs, sns, dynamodb, lambda, sum, readUnits, writeUnits },
    }) => [
      what,
      String(destinations),
      ...[sqs, sns, dynamodb, lambda, sum, readUnits, writeUnits].map((figure) =>
        figure.toFixed(2),
      ),
    ],
  );
  const head = [
    "control calls per destination",
    `destinations (${brokers} brokers)`,
    "SQS",
    "SNS",
    "DynamoDB",
    "Lambda",
    "sum",
    "read units",
    "write units",
  ];
  return `${table([head, ...rows])}\n\nGoals: no more at ${manyDestinations} than at ${fewDestinations}, ${limits.firstConsumerCalls.goal} calls for one more queue, and ${limits.upkeepCalls.goal} DynamoDB calls for steady upkeep at ${manyDestinations}. All brokers' control together, in a mesh; the event source's receive and delete count, a query counts by the megabyte.`;
}

function cpuReport(cpu: readonly SourceCpu[]): string {
  return table([
    ["dispatch alone", "CPU ms for 1,000 messages", "without signatures"],
    ...[...Map.groupBy(cpu, ({ door }) => door)].map(([door, cases]) => [
      door,
      ...[true, false].map(
        (signatures) =>
          cases.find((value) => value.signatures === signatures)?.msPerThousand.toFixed(1) ?? "",
      ),
    ]),
  ]);
}

function throughputReport(measured: readonly Throughput[]): string {
  const rows = measured.map(
    ({ way, mode, hops, perSecond, bareLoopPerSecond, ratio, ratios, cpuRatio, cpuMicros }) => [
      `${way}, ${mode}`,
      String(hops),
      ...[perSecond, bareLoopPerSecond].map((speed) => speed.toFixed(0)),
      ...[ratio, Math.min(...ratios), Math.max(...ratios), cpuRatio].map((value) =>
        value.toFixed(2),
      ),
      ...[cpuMicros.ours, cpuMicros.peer].map((micros) => micros.toFixed(0)),
      getThroughputLimit({ mode }).goal.toFixed(2),
      getThroughputLimit({ mode }).floor.toFixed(2),
    ],
  );
  const head = [`median of ${measured[0]?.rounds ?? 0} rounds`, "hops"];
  const figures = ["messages a second", "bare loop", "ratio", "lowest", "highest", "of CPU"];
  return table([[...head, ...figures, "CPU µs a message", "the loop's", "goal", "floor"], ...rows]);
}

function clientReport(comparisons: readonly ClientComparison[]): string {
  const rows = comparisons.map(
    ({
      peer,
      perSecond,
      peerPerSecond,
      ratio,
      ratios,
      cpuRatio,
      cpuMicros,
      atLeast,
      ...scenario
    }) => [
      describeScenario(scenario),
      peer,
      ...[perSecond, peerPerSecond].map((speed) => speed.toFixed(0)),
      ...[ratio, Math.min(...ratios), Math.max(...ratios), cpuRatio].map((value) =>
        value.toFixed(2),
      ),
      ...[cpuMicros.ours, cpuMicros.peer].map((micros) => micros.toFixed(0)),
      atLeast?.goal.toFixed(2) ?? "",
      atLeast?.floor.toFixed(2) ?? "",
    ],
  );
  const head = ["the client, median of the rounds", "peer"];
  const figures = ["messages a second", "the peer's", "ratio", "lowest", "highest", "of CPU"];
  return table([[...head, ...figures, "CPU µs a message", "the peer's", "goal", "floor"], ...rows]);
}

function outageReport({ healthyQueue, catchUp }: Outage): string {
  return table([
    ["a peer that hangs", "undisturbed", "disturbed", "ratio", "at most"],
    [
      `p50 of a local queue's ${healthyQueue.messages} messages, median of ${healthyQueue.rounds} rounds`,
      ...[healthyQueue.undisturbedMs, healthyQueue.hangingMs].map((ms) => `${ms.toFixed(1)} ms`),
      healthyQueue.ratio.toFixed(2),
      limits.healthyQueueRatio.goal.toFixed(2),
    ],
    [
      `${catchUp.messages} messages sent meanwhile, from the breaker's closing until all have arrived`,
      "",
      `${catchUp.seconds.toFixed(1)} s`,
      "",
      `${limits.catchUpSeconds.goal} s`,
    ],
  ]);
}

function table(lines: readonly (readonly string[])[]): string {
  const widths = (lines[0] ?? []).map((_, column) =>
    Math.max(3, ...lines.map((line) => line[column]?.length ?? 0)),
  );
  const [head = "", ...rows] = lines.map(
    (line) => `| ${line.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(" | ")} |`,
  );
  return [head, `| ${widths.map((width) => "-".repeat(width)).join(" | ")} |`, ...rows].join("\n");
}
