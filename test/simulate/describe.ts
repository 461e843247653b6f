import type { Violation } from "./check.ts";
import { listLinks } from "./features.ts";
import type { Scenario, Step } from "./scenario.ts";

/** Describes a scenario and its violations in sentences. */
export function describeScenario(
  scenario: Scenario,
  broken: readonly Violation[],
): readonly string[] {
  const { network, faults, faultsFromTheStart, subscriptionLagMs, before, steps, quietSends } =
    scenario;
  const { depthLagMs = 0 } = scenario.depthLag ?? {};
  const faultList =
    [
      ...faults,
      ...(subscriptionLagMs > 0 ? [`subscriptions take ${subscriptionLagMs} ms`] : []),
      ...(depthLagMs > 0 ? [`queue counts lag by up to ${depthLagMs} ms`] : []),
    ].join(", ") || "nothing";
  return [
    ...Object.entries(network.brokers).map(
      ([id, { region: _, networkConnectors: _connectors, ...settings }]) =>
        `Broker ${id}${formatSettings(settings)}`,
    ),
    ...listLinks(network).map(
      ({ link, from, to, connector: { name: _, to: _to, ...settings } }) =>
        `Link ${link} from ${from} to ${to}${formatSettings(settings)}`,
    ),
    ...before.map(describeStep),
    `Faults ${faultsFromTheStart ? "from the start" : "after convergence"}: ${faultList}.`,
    ...steps.map(describeStep),
    "All faults end and the network recovers.",
    ...quietSends.map(
      ({ at, destination, about = {} }) =>
        `At ${at} a message is sent to ${destination}, if it exists there${formatSettings(about)}.`,
    ),
    ...broken.flatMap(({ invariant, what }) => [
      `VIOLATED: ${invariant}`,
      ...what.map((entry) => `  ${entry}`),
    ]),
  ];
}

function formatSettings(settings: object): string {
  const words = Object.entries(settings).map(([key, value]) => `${key} ${JSON.stringify(value)}`);
  return words.length > 0 ? `: ${words.join(", ")}` : "";
}

function describeStep(step: Step): string {
  switch (step.step) {
    case "consume": {
      const { step: _, who, at, destination, ...options } = step;
      return `${who} consumes ${destination} at ${at}${formatSettings(options)}.`;
    }
    case "leave":
      return `${step.who} leaves.`;
    case "fall silent":
      return `${step.who} stops responding.`;
    case "wake":
      return `${step.who} resumes.`;
    case "return":
      return `${step.who} reconnects.`;
    case "unsubscribe":
      return `${step.who} unsubscribes.`;
    case "send":
      return `At ${step.at} ${step.by === undefined ? "" : `by ${step.by} `}${step.count} message${step.count > 1 ? "s are" : " is"} sent ${step.direct ? "straight " : ""}to ${step.destination}${formatSettings({ ...step.about, ...(step.group !== undefined && { group: step.group }) })}.`;
    case "cut":
      return `${step.between.join(" and ")} are cut off from each other.`;
    case "heal":
      return `${step.between.join(" and ")} reach each other again.`;
    case "hush":
      return `For sends from ${step.from}, ${step.to} now ${step.silence ?? "responds"}.`;
    case "start":
    case "stop":
      return `${step.at} is told to ${step.step} ${step.connector}.`;
    case "wait":
      return `Wait ${step.seconds} s.`;
    default:
      return step satisfies never;
  }
}
