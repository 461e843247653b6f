import type { DrainPorts } from "../../../core/broker/dispatch/drain/drain.ts";
import { mapSelected } from "../../../core/delivery/map-selected.ts";
import type { SendRequest, SendResult } from "../../../core/ports/send.ts";
import type { Target } from "../../../core/routing/plan.ts";
import { createFaultInjector, type FaultInjector } from "../../support/histories/fault-injector.ts";
import { findBodies } from "../cells.ts";
import type { Ledger } from "../ledger.ts";
import { createNetworkFaults, type NetworkFaults } from "../network/faults.ts";

/** A broker, and the kind of target that denies its sends. */
export type Refusal = `${string} ${Target["to"]}`;

/** One event in this many is lost, one is repeated and one is late. */
const eventRarity = 12;
/** A fault on these ports counts only if it hits a message, and not just a link's probe. */
const portsWithProbes = ["batch", "dispatch", "counter"];
const denied: SendResult = { status: "rejected", cause: "denied", why: "AccessDenied" };

/**
 * Creates an injector whose faults are `calmness` times rarer than in the other scenarios. A crash
 * blocks its group for minutes, so some races need a network that mostly works.
 */
export function createInjector(draw: (stream: string) => number, calmness: number): FaultInjector {
  const injector = createFaultInjector(draw, (fault, port, context) =>
    portsWithProbes.includes(port) && findBodies(context).length === 0
      ? []
      : [`${fault} × ${port}`],
  );
  return {
    ...injector,
    tryInject: (fault, port, rarity, ...context) =>
      injector.tryInject(fault, port, rarity * calmness, ...context),
  };
}

/** Adds unreliable events and refusing targets to the faults of the network scenario. */
export function createOrderFaults(
  injector: FaultInjector,
  ledger: Ledger,
  refusals: Set<Refusal>,
  now: () => number,
): NetworkFaults {
  const faults = createNetworkFaults(injector, ledger, now);
  return {
    ...faults,
    invocation: (ports, work, context) =>
      faults.invocation(withRefusals(ports, refusals, injector), work, context),
    // A consumer runs one handler for each delivery.
    handlers: (records, at) => (at === undefined ? 1 : faults.handlers(records, at)),
    getEventOutcome: (from, { to }) => {
      if (from !== to && injector.tryInject("lost", "event", eventRarity)) return "is lost";
      if (injector.tryInject("repeated", "event", eventRarity)) return "arrives twice";
      return injector.tryInject("late", "event", eventRarity) ? "comes late" : "arrives";
    },
  };
}

function withRefusals<P extends DrainPorts>(
  ports: P,
  refusals: Set<Refusal>,
  injector: FaultInjector,
): P {
  function selectAllowed(request: SendRequest): SendRequest | undefined {
    if (!refusals.has(`${ports.identity.self} ${request.target.to}`)) return request;
    injector.recordFault("target denies", request.target.to);
    return undefined;
  }
  async function sendBatch(requests: readonly SendRequest[]): Promise<readonly SendResult[]> {
    const results = await mapSelected(requests, selectAllowed, ports.targets.sendBatch);
    for (const [index, { target }] of requests.entries())
      if (results[index]?.status === "accepted") injector.recordFault("accepted", target.to);
    return results.map((result) => result ?? denied);
  }
  return { ...ports, targets: { sendBatch } };
}
