import type { DestinationView } from "../../../core/routing/view.ts";
import type { SimulatedNetwork } from "../../support/simulator/network.ts";

/** Passes each change of the FIFO queue's routing to `log`. */
export function logFifoRouting(net: SimulatedNetwork, log: (line: string) => void): void {
  for (const { stateStore, config } of net.brokers()) {
    const { write } = stateStore;
    let previous = "";
    stateStore.write = async (kind, scope, id, value, revision) => {
      const result = await write(kind, scope, id, value, revision);
      if (!value || result === "conflict" || !id.endsWith(".fifo")) return result;
      const routing = kind === "view" ? describeRouting(value as DestinationView) : previous;
      if (routing !== previous) log(`  ${config.broker} ${routing}`);
      previous = routing;
      return result;
    };
  }
}

function describeRouting({ candidates, handover }: DestinationView): string {
  const stages = handover?.stages.map((stage) =>
    stage.map(({ remaining: _, progressAt: _at, ...route }) =>
      Object.entries(route)
        .map(([name, value]) => (value === true ? name : value))
        .join(" "),
    ),
  );
  const routes = `routes to [${candidates.map(({ id }) => id).join(", ")}]`;
  return stages ? `${routes} after ${stages.join(", then ")}` : routes;
}
