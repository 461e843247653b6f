import { runWorkerShare } from "../../support/histories/workers.ts";
import { drawDepthLag } from "../../support/memory/depth-lag.ts";
import { type RegionRun, runRegionScenario } from "./scenario.ts";

await runWorkerShare<RegionRun>(async ({ seed, end, step }, report) => {
  for (let at = seed; at < end; at += step) report(await runRegionScenario(at, drawDepthLag(at)));
});
