import { bundleLimitsKb } from "../scripts/bundles.ts";
import { toTargetFigures } from "./activemq/results.ts";
import { describeScenario } from "./client/comparison.ts";
import { type Limit, limits, manyDestinations } from "./limits.ts";
import { listMissedFigures, type Measure } from "./model/figures.ts";
import type { BenchResults } from "./run.ts";
import { getThroughputLimit } from "./throughput/routes.ts";

/** Describes each result of a run that misses its floor, or its goal. */
export function findMissed(results: BenchResults, level: keyof Limit): readonly string[] {
  const lists = [
    listCalls,
    listControlCalls,
    listRatios,
    listCosts,
    listOutage,
    listBundles,
    listFigures,
  ];
  return lists.flatMap((list) => listMissedFigures(list(results), level));
}

function listCalls({ calls }: BenchResults): Measure[] {
  return (calls?.paths ?? []).flatMap(
    ({ path, callsPerMessage, writesPerMessage, auditReads, atMost }) => [
      capped(`${path}: SQS calls per message`, callsPerMessage.sqs, atMost?.sqs),
      capped(`${path}: DynamoDB writes per message`, writesPerMessage, atMost?.writes),
      capped(`${path}: reads of the audit`, auditReads, 0),
    ],
  );
}

function listControlCalls({ control = [] }: BenchResults): Measure[] {
  const growth = [...Map.groupBy(control, ({ what }) => what)].map(([what, counted]) => {
    const [few, many = 0] = counted.map(({ callsPerDestination }) => callsPerDestination.sum);
    return capped(
      `${what}: calls of control for each of ${manyDestinations} destinations`,
      many,
      few,
    );
  });
  const totals = control.flatMap(({ what, callsPerDestination: { dynamodb, sum }, atMost }) => [
    capped(`${what}: DynamoDB calls of control`, dynamodb, atMost?.dynamodb),
    capped(`${what}: calls of control`, sum, atMost?.sum),
  ]);
  return [...growth, ...totals];
}

function listRatios({ throughput = [], client = [] }: BenchResults): Measure[] {
  return [
    ...throughput.map(({ way, mode, ratio }) => ({
      what: `${way}, ${mode}: messages a second, as a share of the bare loop's`,
      value: ratio,
      atLeast: getThroughputLimit({ mode }),
    })),
    ...client.map(({ peer, ratio, atLeast, ...scenario }) => ({
      what: `${describeScenario(scenario)}: the client's throughput relative to ${peer}`,
      value: ratio,
      atLeast: atLeast ?? 0,
    })),
  ];
}

function listCosts({ cost = [], standby, wholeCost, sidecar }: BenchResults): Measure[] {
  const itemised = [standby, wholeCost, sidecar].flatMap((part) => part?.costs ?? []);
  return [...cost, ...itemised].map(({ name, dollars, atMost }) =>
    capped(`${name}: dollars for a million messages`, dollars, atMost),
  );
}

function listOutage({ outage }: BenchResults): Measure[] {
  if (!outage) return [];
  const { healthyQueue, catchUp } = outage;
  return [
    capped(
      "p50 of a local queue while a peer hangs : undisturbed",
      healthyQueue.ratio,
      limits.healthyQueueRatio,
    ),
    capped(
      `seconds until ${catchUp.messages} messages sent meanwhile have arrived`,
      catchUp.seconds,
      limits.catchUpSeconds,
    ),
  ];
}

function listBundles({ bundles = [] }: BenchResults): Measure[] {
  return bundles.map(({ handler, bytes }) =>
    capped(`${handler}: KB minified`, bytes / 1_000, bundleLimitsKb[handler] ?? 0),
  );
}

function listFigures(results: BenchResults): Measure[] {
  return [
    results.growth,
    results.functions,
    results.binary,
    results.heap,
    results.model,
    results.wildcards,
    results.standby?.figures,
    results.wholeCost?.figures,
    results.relay?.figures,
    results.sidecar?.figures,
    results.drain,
    results.promotion,
    results.destinations,
    results.busy,
    results.linger,
    results.startup,
    results.handler,
    results.local,
    results.dev,
    results.gateway,
    toTargetFigures(results.activemq ?? []),
    results.subscribers,
    results.bridge,
    results.large,
    results.replies,
  ].flatMap((figures) => figures ?? []);
}

function capped(what: string, value: number, atMost: Limit | number = Infinity): Measure {
  return { what, value, atMost };
}
