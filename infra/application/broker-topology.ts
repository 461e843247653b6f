// Lets SpanMQ's constructs read a broker's configuration, without making it part of the API.

import type { Topology } from "../config/topology.ts";

const topologies = new WeakMap<object, Topology>();

export function registerTopology(broker: object, topology: Topology): void {
  topologies.set(broker, topology);
}

/** Returns undefined for anything but a `BrokerStack` or an imported `Broker`. */
export function findTopology(broker: object): Topology | undefined {
  return topologies.get(broker);
}
