import { availableParallelism } from "node:os";
import { type Bundle, measureBundles } from "../scripts/bundles.ts";
import { measureBesideActiveMq } from "./activemq/measure-activemq.ts";
import type { RowResult } from "./activemq/results.ts";
import { compareBridges } from "./bridge/compare.ts";
import { measureBusy } from "./busy/measure-busy.ts";
import { type CallCounts, countCalls } from "./calls/count-calls.ts";
import type { ClientComparison } from "./client/comparison.ts";
import { measureClient } from "./client/measure-client.ts";
import { type ControlCalls, countControl } from "./control/count-control.ts";
import { type CommitCost, measureCommitCost, measureCommitTime } from "./cost/commit-cost.ts";
import { type IdleCost, measureIdleCost } from "./cost/idle-cost.ts";
import { type LinkCost, measureCost } from "./cost/measure-cost.ts";
import { measureLinger } from "./cost/measure-linger.ts";
import { measureBinary } from "./cpu/measure-binary.ts";
import { measureCpu, type SourceCpu } from "./cpu/measure-cpu.ts";
import { measureHeap } from "./cpu/measure-heap.ts";
import { measureFunctions } from "./functions/measure-functions.ts";
import { measureGateway } from "./gateway/measure-gateway.ts";
import { measureReplies } from "./gateway/measure-replies.ts";
import { measureSubscribers } from "./gateway/measure-subscribers.ts";
import { measureGrowth } from "./growth/measure-growth.ts";
import { startBenchNetwork } from "./harness/network.ts";
import { measureLarge } from "./large/measure-large.ts";
import { fewDestinations, manyDestinations } from "./limits.ts";
import type { Figure } from "./model/figures.ts";
import { measureDrain, measureModel } from "./model/measure-model.ts";
import { modelWildcards } from "./model/wildcards.ts";
import type { Options } from "./options.ts";
import { measureOutage, type Outage } from "./outage/measure-outage.ts";
import { measureNames, measureSelectors, type Rate } from "./rates/measure-rates.ts";
import { measureSidecar } from "./sidecar/measure-sidecar.ts";
import { modelManyDestinations } from "./standby/destinations.ts";
import {
  measurePromotion,
  measureStandby,
  type StandbyResults,
} from "./standby/measure-standby.ts";
import { measureRelayCost } from "./standby/relay-cost.ts";
import { measureWholeCost } from "./standby/whole-cost.ts";
import { measureDev } from "./startup/measure-dev.ts";
import { measureHandler } from "./startup/measure-handler.ts";
import { measureLocalStart } from "./startup/measure-local-start.ts";
import { measureStartup } from "./startup/measure-startup.ts";
import { measureThroughput, type Throughput } from "./throughput/measure-throughput.ts";

/** The results of a run. Parts that were not selected are absent. */
export interface BenchResults {
  readonly machine: { readonly cores: number; readonly node: string; readonly platform: string };
  readonly selectors?: Rate;
  readonly names?: Rate;
  readonly calls?: CallCounts;
  readonly cost?: readonly LinkCost[];
  readonly control?: readonly ControlCalls[];
  readonly commitCost?: readonly CommitCost[];
  readonly commitTime?: readonly Figure[];
  readonly idleCost?: readonly IdleCost[];
  readonly growth?: readonly Figure[];
  readonly cpu?: readonly SourceCpu[];
  readonly functions?: readonly Figure[];
  readonly binary?: readonly Figure[];
  readonly heap?: readonly Figure[];
  readonly throughput?: readonly Throughput[];
  readonly client?: readonly ClientComparison[];
  readonly linger?: readonly Figure[];
  readonly startup?: readonly Figure[];
  readonly handler?: readonly Figure[];
  readonly local?: readonly Figure[];
  readonly dev?: readonly Figure[];
  readonly gateway?: readonly Figure[];
  readonly activemq?: readonly RowResult[];
  readonly subscribers?: readonly Figure[];
  readonly bridge?: readonly Figure[];
  readonly large?: readonly Figure[];
  readonly replies?: readonly Figure[];
  readonly outage?: Outage;
  readonly model?: readonly Figure[];
  readonly wildcards?: readonly Figure[];
  readonly standby?: StandbyResults;
  readonly wholeCost?: StandbyResults;
  readonly relay?: StandbyResults;
  readonly sidecar?: StandbyResults;
  readonly drain?: readonly Figure[];
  readonly promotion?: readonly Figure[];
  readonly destinations?: readonly Figure[];
  readonly busy?: readonly Figure[];
  readonly bundles?: readonly Bundle[];
}

export async function run(
  { messages, only, rows, cases, rate }: Options,
  log: (line: string) => void,
): Promise<BenchResults> {
  return {
    machine: {
      cores: availableParallelism(),
      node: process.version,
      platform: `${process.platform} ${process.arch}`,
    },
    ...(only.includes("selectors") && { selectors: measureSelectors(log) }),
    ...(only.includes("names") && { names: measureNames(log) }),
    ...(only.includes("control") && {
      control: await countControl([fewDestinations, manyDestinations], log),
    }),
    ...(only.includes("growth") && { growth: await measureGrowth(log) }),
    ...(only.includes("cpu") && { cpu: await measureCpu(messages, log) }),
    ...(only.includes("functions") && { functions: await measureFunctions(log) }),
    ...(only.includes("binary") && { binary: measureBinary(log) }),
    ...(only.includes("heap") && { heap: measureHeap(log) }),
    ...(await measureOnEmulators({ messages, only }, log)),
    ...(only.includes("client") && { client: await measureClient(messages, log) }),
    ...(only.includes("startup") && { startup: await measureStartup(log) }),
    ...(only.includes("handler") && { handler: await measureHandler(log) }),
    ...(only.includes("local") && { local: await measureLocalStart(log) }),
    ...(only.includes("dev") && { dev: await measureDev(log) }),
    ...(only.includes("gateway") && { gateway: await measureGateway(messages, log) }),
    ...(only.includes("activemq") && { activemq: await measureBesideActiveMq(rows, log) }),
    ...(only.includes("subscribers") && { subscribers: await measureSubscribers(log) }),
    ...(only.includes("bridge") && { bridge: await compareBridges(log) }),
    ...(only.includes("large") && { large: await measureLarge(log) }),
    ...(only.includes("replies") && { replies: await measureReplies(log) }),
    ...(only.includes("cost") && {
      cost: await measureCost(log),
      commitCost: await measureCommitCost(log),
      commitTime: await measureCommitTime(log),
      idleCost: await measureIdleCost(log),
    }),
    ...(only.includes("linger") && { linger: await measureLinger(log) }),
    ...(only.includes("outage") && { outage: await measureOutage(messages, log) }),
    ...(only.includes("model") && { model: await measureModel(log) }),
    ...(only.includes("wildcards") && { wildcards: await modelWildcards(messages, log) }),
    ...(only.includes("standby") && { standby: await measureStandby(log) }),
    ...(only.includes("protected") && { wholeCost: await measureWholeCost(log) }),
    ...(only.includes("relay") && { relay: await measureRelayCost(log) }),
    ...(only.includes("sidecar") && { sidecar: await measureSidecar(log) }),
    ...(only.includes("drain") && { drain: await measureDrain(log) }),
    ...(only.includes("promotion") && { promotion: await measurePromotion(log) }),
    ...(only.includes("destinations") && { destinations: await modelManyDestinations(log) }),
    ...(only.includes("busy") && { busy: await measureBusy({ cases, rate }, log) }),
    ...(only.includes("bundles") && { bundles: await measureBundles("dist/bench") }),
  };
}

async function measureOnEmulators(
  { messages, only }: Pick<Options, "messages" | "only">,
  log: (line: string) => void,
) {
  if (!only.includes("calls") && !only.includes("throughput")) return {};
  log("starting two brokers on the emulators");
  const world = await startBenchNetwork();
  try {
    const calls = only.includes("calls") && { calls: await countCalls(world, messages, log) };
    world.recorder.stop();
    const throughput = only.includes("throughput") && {
      throughput: await measureThroughput(world, messages, log),
    };
    const [failure] = world.network.failures();
    if (failure)
      throw new Error(`${failure.function} failed during the run, so its figures mean nothing`, {
        cause: failure.error,
      });
    return { ...calls, ...throughput };
  } finally {
    await world.stop();
  }
}
