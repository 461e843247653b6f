import type { OrderCeilings } from "../support/histories/order-counts.ts";

/**
 * The highest percentage of chaos runs in which each cause may occur. Half of the runs have lagging
 * counts. Each figure is a measured share, rounded up to cover the error of the sample.
 * The sample had 4,124 handover scenarios and 1,139 network scenarios. For "outdated backlog
 * count", it had 600 handover scenarios, and for "overtaking parked message" 300. "early return"
 * had 500 runs.
 */
export const orderCeilings: OrderCeilings = {
  "reported: abandoned-route": { runsAtRisk: 12.5, runsReordered: 1.8 },
  "reported: early-reader": { runsAtRisk: 5.5, runsReordered: 1.4 },
  "reported: diverted-group": { runsAtRisk: 0.2, runsReordered: 0.1 },
  "reported: mixed-backlog": { runsAtRisk: 0.5, runsReordered: 0.1 },
  "reported: passed-backlog": { runsAtRisk: 1.6, runsReordered: 0.4 },
  "reported: late-drain": { runsAtRisk: 1, runsReordered: 0.2 },
  "reported: delayed-replay": { runsAtRisk: 0.6, runsReordered: 0.4 },
  "reported: parked-before-returns": { runsAtRisk: 7.2, runsReordered: 0.9 },
  "lagging count": { runsAtRisk: 46, runsReordered: 7.7 },
  "uncounted backlog": { runsAtRisk: 7.7, runsReordered: 0.1 },
  "outdated backlog count": { runsAtRisk: 1.2, runsReordered: 0.1 },
  "overtaking parked message": { runsAtRisk: 3, runsReordered: 0.1 },
  "early return": { runsAtRisk: 1.7, runsReordered: 0.1 },
  "unregistered consumer": { runsAtRisk: 0.5, runsReordered: 0.2 },
  "restored table": { runsAtRisk: 3.6, runsReordered: 0.2 },
  "removed connector": { runsAtRisk: 5, runsReordered: 0.3 },
};
