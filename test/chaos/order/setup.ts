import type { NetworkInput } from "../../../core/config/define-network.ts";
import type { Picks } from "../../support/histories/picks.ts";
import { chain, mesh, networkOf, pair, ring } from "../../support/simulator/topologies.ts";
import type { Cell } from "../cells.ts";

export const subjects = ["queue", "topic"] as const;
/** A FIFO queue with a home, or a FIFO topic with durable subscribers. */
export type Subject = (typeof subjects)[number];

/** Every third seed runs a topic. */
export function getSubject(seed: number): Subject {
  return seed % 3 === 0 ? "topic" : "queue";
}

export const home = "a";
const topologies = [pair, pair, chain(3), "b <-> a, a <-> c", chain(4), mesh(3), mesh(4), ring(4)];

/** The network of one run. */
export interface Setup {
  readonly subject: Subject;
  readonly destination: string;
  readonly cell: Cell;
  readonly topology: string;
  readonly ids: readonly string[];
  /** Every connector, as its sending and receiving broker. */
  readonly links: readonly (readonly [from: string, to: string])[];
  /** Each revision differs in a setting that has no effect on the destination. */
  configure(revision: number): NetworkInput;
}

export function drawSetup(subject: Subject, { pick, chance }: Picks): Setup {
  const name = "orders.fifo";
  const destination = `${subject}://${name}`;
  const topology = pick("topology", topologies);
  const ids = [..."abcd"].filter((id) => topology.includes(id));
  const links = topology.split(", ").flatMap((edge) => {
    const [first = "", second = ""] = edge.split(" <-> ");
    return [[first, second] as const, [second, first] as const];
  });
  const enableAudit = chance("audit", 0.6);
  const policy = { destination, enableAudit };

  function configure(revision: number): NetworkInput {
    const broker = {
      [`${subject}s`]: [name],
      destinationPolicies: [policy],
      catchUpRate: 2_500 + revision,
    };
    const brokers = Object.fromEntries(ids.map((id) => [id, broker]));
    const connectors = subject === "queue" ? routeToHome(links, destination) : {};
    return networkOf(topology, { networkTTL: ids.length - 1 }, { brokers, connectors });
  }

  const cell: Cell = `fifo-${subject}.${enableAudit ? "audited" : "unaudited"}`;
  return { subject, destination, cell, topology, ids, links, configure };
}

/** Gives each broker one shortest route to the home, and excludes the queue from all other links. */
function routeToHome(links: Setup["links"], queue: string) {
  const nextHops = new Map([[home, home]]);
  for (const reached of nextHops.keys())
    for (const [from, to] of links)
      if (to === reached && !nextHops.has(from)) nextHops.set(from, to);
  return Object.fromEntries(
    links.map(([from, to]) => [
      `${from} ${to}`,
      nextHops.get(from) === to
        ? { staticallyIncludedDestinations: [queue] }
        : { excludedDestinations: [queue] },
    ]),
  );
}
