import { runWorkerShare } from "../../support/histories/workers.ts";
import { type BankRun, runBankScenario } from "./scenario.ts";

await runWorkerShare<BankRun>(async ({ seed, end, step }, report) => {
  for (let at = seed; at < end; at += step) report(await runBankScenario(at, "transactional"));
});
