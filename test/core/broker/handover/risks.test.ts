import { expect, it } from "vitest";
import { type OrderRiskReport, reportOrderAtRisk } from "../../../../core/broker/handover/risks.ts";
import { faultRows } from "../../../../core/broker/state/rows.ts";
import { createMemoryStateStore } from "../../../support/memory/state-store.ts";
import { findOrderRiskCause, orderRiskCauses } from "../../../support/order-risks.ts";

const view = { destination: { kind: "queue", name: "orders.fifo" } } as const;

async function report(risk: OrderRiskReport) {
  const stateStore = createMemoryStateStore();
  await reportOrderAtRisk({ stateStore }, view, risk, 0);
  return faultRows(stateStore).list();
}

it.each(orderRiskCauses)("stores %s under the shared id, with its own text", async (cause) => {
  const rows = await report({ cause, route: { to: "queue" } });
  expect(rows.map(({ id, value }) => [id, findOrderRiskCause(value)])).toEqual([
    ["handover-abandoned|queue://orders.fifo", cause],
  ]);
});

it("says what happened, what to do and what can follow", async () => {
  const route = { to: "private", queue: "q1" } as const;
  const detail = "Earlier messages remain (3)";
  const [row] = await report({ cause: "abandoned-route", route, detail });
  expect(row?.value).toMatchObject({
    what: "cannot keep the order of queue://orders.fifo",
    resource: "private queue q1",
    error:
      "The broker stopped waiting for the former consumer. Earlier messages remain (3). Check " +
      "that consumer, and the links to it. Later messages of a group can overtake earlier ones",
    orderOf: "queue://orders.fifo",
  });
});
