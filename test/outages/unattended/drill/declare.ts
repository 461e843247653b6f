import { expect, test } from "vitest";
import { listSeeds, seed } from "../../../support/seed.ts";
import { checkHistory } from "./check.ts";
import { generatePlan } from "./generate.ts";
import { describeTimeline, type History } from "./history.ts";
import type { Plan } from "./plan.ts";
import { listOvertaken } from "./rules/order.ts";
import { runPlan } from "./run.ts";
import { shrinkPlan } from "./shrink.ts";
import type { Story } from "./stories.ts";

const options = { timeout: 20 * 60_000 };

export function testStories(
  stories: Record<string, Story>,
  report?: (title: string, history: History) => void,
): void {
  for (const [title, { decisions, keepsOrder, runsInCi: _, ...plan }] of Object.entries(stories))
    test(title, options, async () => {
      const history = await runPlan({ seed, ...plan });
      report?.(title, history);
      expectNoViolation(history);
      const made = history.decisions.map(({ broker, kind }) => `${broker} ${kind}`);
      if (decisions) expect(made, describeTimeline(history).join("\n")).toEqual(decisions);
      if (keepsOrder) expect(listOvertaken(history, ({ groupId }) => groupId)).toEqual([]);
    });
}

/**
 * Declares one worker's half of the random plans. `SPANMQ_PLAN` replaces them with one plan, as a
 * failure prints it.
 */
export function testRandomPlans(half: 0 | 1): void {
  const { SPANMQ_PLAN } = process.env;
  const seeds = SPANMQ_PLAN ? [seed] : listSeeds(100);
  for (let index = half; index < Math.max(seeds.length, 2); index += 2) {
    const title = `random plan ${index + 1} keeps every rule`;
    test.runIf(index < seeds.length)(title, options, async () => {
      if (SPANMQ_PLAN) expectNoViolation(await runPlan(JSON.parse(SPANMQ_PLAN)));
      else await runAndShrink(generatePlan(seeds[index] ?? seed));
    });
  }
}

async function runAndShrink(plan: Plan): Promise<void> {
  let history = await runPlan(plan).catch((cause) => {
    throw new Error(`seed ${plan.seed} has crashed the drill`, { cause });
  });
  const [violation] = checkHistory(history);
  if (!violation) return;
  process.stderr.write(
    `seed ${plan.seed} breaks the rule "${violation.rule}": ${violation.text}\n`,
  );
  const smallest = await shrinkPlan(plan, async (candidate) => {
    const result = await runPlan(candidate);
    if (!checkHistory(result).some(({ rule }) => rule === violation.rule)) return false;
    history = result;
    return true;
  });
  throw new Error(`${describeFailure(history)}\nSPANMQ_PLAN='${JSON.stringify(smallest)}'`);
}

function expectNoViolation(history: History): void {
  if (checkHistory(history).length > 0) expect.fail(describeFailure(history));
}

function describeFailure(history: History): string {
  const violations = checkHistory(history).map(({ rule, text }) => `${rule}: ${text}`);
  return [...violations, ...describeTimeline(history)].join("\n");
}
