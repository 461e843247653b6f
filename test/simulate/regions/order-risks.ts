import {
  type OrderCause,
  watchLaggingCounts,
  watchOrderReports,
} from "../../support/histories/order-risks.ts";
import type { World } from "./world.ts";

/** For each message that may be overtaken, the causes in order of time. */
export type OrderRisks = ReadonlyMap<string, readonly OrderCause[]>;

/**
 * A broker's report puts the FIFO messages at risk that are under way at that time. A lagging count
 * does so for the messages that it hides.
 */
export function watchOrderRisks({ net, history }: World, log: (line: string) => void): OrderRisks {
  const risks = new Map<string, readonly OrderCause[]>();
  function addRisk(cause: OrderCause, bodies: Iterable<string>): void {
    for (const body of bodies) {
      const message = history.messages.get(body);
      if (message?.group && message.deliveries.length === 0)
        risks.set(body, [...(risks.get(body) ?? []), cause]);
    }
  }
  watchOrderReports(net, (cause, broker) => {
    log(`  ${broker} ${cause}`);
    addRisk(cause, history.messages.keys());
  });
  watchLaggingCounts(net, (hidden) =>
    addRisk("lagging count", hidden.join().match(/m-\d+/g) ?? []),
  );
  return risks;
}
