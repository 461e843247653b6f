import { drawBasePolicy } from "../../support/base-policy.ts";
import { createFaultInjector, type FaultCounts } from "../../support/histories/fault-injector.ts";
import { createSeededRandom } from "../../support/hostile/random.ts";
import { drawDepthLag } from "../../support/memory/depth-lag.ts";
import type { SimulatedClient } from "../../support/simulator/client.ts";
import { type SimulatedNetwork, simulate } from "../../support/simulator/network.ts";
import type { Violation } from "../check.ts";
import { type Copy, findWrongCounts } from "./check.ts";
import { createVirtualFaults, type VirtualFaults } from "./faults.ts";
import {
  type Consumer,
  generateVirtualScenario,
  type Send,
  type Step,
  type VirtualScenario,
} from "./scenario.ts";

export const oneCopyInvariant = "each target queue of a virtual destination gets exactly one copy";

interface VirtualResult extends Pick<VirtualFaults, "drainNotParked"> {
  readonly copies: readonly Copy[];
  readonly faultCounts: FaultCounts;
}

/** Covers the redelivery of a crashed batch (six minutes) and the retries that follow it. */
const recoveryMs = 20 * 60_000;

/** Runs the seed's virtual destination scenario, and returns its violations and fault counts. */
export async function checkVirtualSeed(
  seed: number,
  generate: (seed: number) => VirtualScenario = generateVirtualScenario,
): Promise<{ readonly broken: readonly Violation[]; readonly faultCounts: FaultCounts }> {
  const scenario = generate(seed);
  try {
    const { copies, drainNotParked, faultCounts } = await runVirtualScenario(scenario);
    const what = findWrongCounts(scenario, copies, drainNotParked);
    if (what.length === 0) return { broken: [], faultCounts };
    return {
      broken: [{ invariant: oneCopyInvariant, what: [describeLayout(scenario), ...what] }],
      faultCounts,
    };
  } catch (error) {
    return {
      broken: [{ invariant: oneCopyInvariant, what: [String(error)] }],
      faultCounts: new Map(),
    };
  }
}

/** Lets demand spread, runs the steps under faults, and collects the copies after recovery. */
export async function runVirtualScenario(scenario: VirtualScenario): Promise<VirtualResult> {
  const { seed, network, rule, consumers, steps, edges } = scenario;
  const injector = createFaultInjector(createSeededRandom(seed), (fault) => [
    `${rule.subscriptions ? "subscription" : "virtual destination"} × ${fault}`,
  ]);
  let now = (): number => 0;
  const disturbance = createVirtualFaults(injector, () => now());
  const net = await simulate(network, {
    basePolicy: drawBasePolicy(seed),
    disturbance,
    ...drawDepthLag(seed),
    startupMs: 0,
    conditionsAffectSns: true,
  });
  now = net.now;

  const clients = new Map<SimulatedClient, Consumer>();
  const connect = async ({ at, destination }: Consumer): Promise<void> => {
    const client = net.connect(at);
    clients.set(client, { at, destination });
    await client.consume(destination);
  };
  for (const consumer of consumers) await connect(consumer);
  await net.run(4 * 60_000);

  injector.begin();
  for (const step of steps) {
    if (step.step === "consume") await connect(step);
    else if (step.step === "send") send(net, rule.source, step);
    else if (step.step === "wait") await net.run(step.ms);
    else changeOutage(net, step);
  }
  injector.end();
  for (const edge of edges) changeOutage(net, { step: "heal", edge });
  await net.run(recoveryMs);

  const received = [...clients].flatMap(([client, consumer]) =>
    client.bodies().map((body) => ({ ...consumer, body })),
  );
  return {
    copies: [...received, ...listQueuedCopies(net, scenario)],
    drainNotParked: disturbance.drainNotParked,
    faultCounts: injector.faultCounts,
  };
}

function send(net: SimulatedNetwork, source: string, { at, bodies, colour, isDirect }: Send): void {
  const fields =
    colour === undefined
      ? undefined
      : { properties: { colour: { type: "string", value: colour } as const } };
  if (!isDirect) net.send(at, source, bodies, fields);
  else if (source.startsWith("topic://")) net.publish(at, source, bodies, fields);
  else net.sendDirect(at, source, bodies, fields);
}

export function changeOutage(
  net: SimulatedNetwork,
  { step, edge }: Extract<Step, { edge: unknown }>,
): void {
  const [first, second] = edge;
  if (step === "cut") net.cut(first, second);
  else net.heal(first, second);
  const timeout = step === "lose responses" ? "loses-response" : undefined;
  net.timeOutSends(first, second, timeout);
  net.timeOutSends(second, first, timeout);
}

function listQueuedCopies(net: SimulatedNetwork, { brokers, rule }: VirtualScenario): Copy[] {
  return brokers.flatMap((at) =>
    rule.targets.flatMap(({ queue }) =>
      net.peekQueue(at, queue).map(({ body }) => ({ at, destination: queue, body })),
    ),
  );
}

function describeLayout({ rule, owners, edges, networked }: VirtualScenario): string {
  const links = edges.map((edge) => edge.join("-")).join(" ");
  return `${rule.name} at [${owners}]; links: ${links}; networked: ${networked}`;
}
