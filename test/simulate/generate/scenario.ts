import { createPicks } from "../../support/histories/picks.ts";
import { createSeededRandom } from "../../support/hostile/random.ts";
import { drawDepthLag } from "../../support/memory/depth-lag.ts";
import { faultNames } from "../faults.ts";
import { listLinks } from "../features.ts";
import type { Scenario, Step } from "../scenario.ts";
import { generateNetwork } from "./network.ts";
import { generateSteps } from "./steps.ts";

/** Generates the scenario for a seed. */
export function generateScenario(seed: number): Scenario {
  const draw = createSeededRandom(seed);
  const picks = createPicks(draw);
  const network = generateNetwork(picks, draw);
  const drawn = { network, ...generateSteps(picks, network) };
  const faults = faultNames.filter((name) =>
    picks.chance(name, name === "control dies" ? 0.2 : 0.4),
  );
  const faultsFromTheStart = picks.chance("from the start", 0.2);
  const subscriptionLagMs = picks.pick("lag", [0, 0, 1_000, 10_000]);
  const depthLag = drawDepthLag(seed);
  const scenario = { seed, faults, faultsFromTheStart, subscriptionLagMs, depthLag, ...drawn };
  return hasDurableDemand(drawn) ? withPredictableDurables(scenario) : scenario;
}

function hasDurableDemand({
  network,
  before,
  steps,
}: Pick<Scenario, "network" | "before" | "steps">): boolean {
  return (
    JSON.stringify(network).includes("?forceDurable=true") ||
    [...before, ...steps].some((step) => step.step === "consume" && step.durable)
  );
}

/**
 * Restricts a scenario so that the model can predict durable demand. It must be certain whether a
 * subscription had a client since a link first started. Two brokers must also never treat each
 * other as the detour around an unavailable link.
 */
function withPredictableDurables(scenario: Scenario): Scenario {
  const { network, faults, steps } = scenario;
  const runsLate = listLinks(network).some(({ connector }) => connector.autoStart === false);
  const stopped = steps.find(({ step }) => step === "stop");
  const isSure = (step: Step): boolean =>
    step.step !== "stop" ||
    (stopped?.step === "stop" && step.at === stopped.at && step.connector === stopped.connector);
  const brokers = Object.entries(network.brokers).map(
    ([id, { peerLease: _, ...broker }]) => [id, broker] as const,
  );
  return {
    ...scenario,
    network: { ...network, brokers: Object.fromEntries(brokers) },
    faults: runsLate
      ? faults.filter((name) => name === "stale views" || name === "small batches")
      : faults,
    faultsFromTheStart: false,
    steps: steps.filter(isSure),
  };
}
