import type { Destination } from "../destination/destination.ts";
import { isFifoName } from "../destination/fifo.ts";
import type { BrokerId } from "../ids.ts";
import { resolvePolicy } from "../policy/policy.ts";
import type { BrokerConfig, NetworkConnector } from "./broker-config.ts";
import { canForward } from "./connector-filter.ts";
import { type HomedQueue, toQueue } from "./homes.ts";

interface TopologyBroker extends Pick<BrokerConfig, "queues" | "destinationPolicies"> {
  readonly id: BrokerId;
}

interface Topology {
  readonly brokers: readonly TopologyBroker[];
  readonly connectors: readonly NetworkConnector[];
}

/** Lists the declared FIFO queues that have a home, sorted by name. */
export function listHomedQueues(network: Topology): HomedQueue[] {
  const policies = network.brokers.flatMap(({ destinationPolicies = [] }) => destinationPolicies);
  if (!policies.some(({ home }) => home)) return [];
  const names = new Set(network.brokers.flatMap(({ queues }) => queues.filter(isFifoName)));
  return [...names].toSorted().flatMap((name) => describeHome(network, toQueue({ name })) ?? []);
}

export function listDeclaringBrokers<Broker extends TopologyBroker>(
  { brokers }: { readonly brokers: readonly Broker[] },
  queue: Destination,
): Broker[] {
  return brokers.filter(({ queues }) => queues.includes(queue.name));
}

function describeHome(network: Topology, queue: Destination): HomedQueue | undefined {
  const brokers = listDeclaringBrokers(network, queue).map(({ id, destinationPolicies = [] }) => ({
    id,
    policy: resolvePolicy(destinationPolicies, queue),
  }));
  const home = brokers.find(({ policy }) => policy.home)?.policy.home;
  if (home === undefined) return undefined;
  const standby =
    brokers.find(({ id }) => id === home)?.policy.standby?.broker ??
    brokers.find(({ policy }) => policy.standby?.broker === home)?.id;
  const ids = brokers.map(({ id }) => id);
  const links = network.connectors
    .filter((link) => ids.includes(link.from) && !link.removed && canForward(link, queue))
    .toSorted((a, b) => (a.link < b.link ? -1 : 1));
  const toStandby = links.find(({ from, to }) => from === home && to === standby);
  const routes = [...findShortestRoutes(links, home), ...(toStandby ? [toStandby] : [])];
  return {
    name: queue.name,
    home,
    ...(standby && { standby }),
    routes: routes.map(({ from, to, link }) => ({ from, to, link })),
  };
}

/** Returns each broker's first link on its shortest way to the home. Earlier links win ties. */
function findShortestRoutes(
  links: readonly NetworkConnector[],
  home: BrokerId,
): NetworkConnector[] {
  const routes: NetworkConnector[] = [];
  const reached = new Set([home]);
  // The loop also visits the brokers that it adds, nearest first.
  for (const broker of reached) {
    for (const link of links) {
      if (link.to !== broker || reached.has(link.from)) continue;
      reached.add(link.from);
      routes.push(link);
    }
  }
  return routes;
}
