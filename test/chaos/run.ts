import type { SeedRange } from "../support/histories/workers.ts";
import { drawDepthLag } from "../support/memory/depth-lag.ts";
import { runMeshScenario } from "./bridge/mesh.ts";
import { runBridgeScenario } from "./bridge/scenario.ts";
import { runHandoverSeed } from "./network/handover-scenario.ts";
import { runNetworkScenario } from "./network/scenario.ts";
import { buildReport, emptyReport, mergeReports, type Report } from "./report.ts";

/** Runs a network, handover, bridge and mesh scenario for each seed, and reports each run. */
export async function runShare(
  { seed, end, step }: SeedRange,
  emit: (run: Report) => void,
): Promise<void> {
  for (let at = seed; at < end; at += step)
    emit(
      buildReport([
        await runNetworkScenario(at, undefined, drawDepthLag(at)),
        await runHandoverSeed(at),
        await runBridgeScenario(at),
        await runMeshScenario(at),
      ]),
    );
}

/** Runs `runs` consecutive seeds in this process, starting at `seed`. */
export async function runChaos(runs: number, seed: number): Promise<Report> {
  let report = emptyReport;
  await runShare({ seed, end: seed + runs, step: 1 }, (run) => {
    report = mergeReports(report, run);
  });
  return report;
}
