import { directScenario } from "./direct.ts";
import { handoverScenario } from "./handover.ts";
import { journalScenario } from "./journal.ts";
import { largeScenario } from "./large.ts";
import { promotionScenario } from "./promotion.ts";
import type { Scenario } from "./scenario.ts";
import { scheduledScenario } from "./scheduled.ts";

/** One scenario for each kind of state that 0.3 added. */
export const scenariosSince03: readonly Scenario[] = [
  journalScenario,
  promotionScenario,
  scheduledScenario,
  largeScenario,
  directScenario,
  handoverScenario,
];
