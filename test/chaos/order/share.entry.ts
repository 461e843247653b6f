import { runWorkerShare } from "../../support/histories/workers.ts";
import { type OrderRun, runOrderScenario } from "./scenario.ts";

await runWorkerShare<OrderRun>(async ({ seed, end, step }, report) => {
  for (let at = seed; at < end; at += step) report(await runOrderScenario(at));
});
