import { expect, test } from "vitest";
import { listMissedFigures } from "../../bench/model/figures.ts";
import { eu, inboundUrls, runOnModelNetwork, us } from "../../bench/model/network.ts";
import { scenarios } from "../../bench/model/scenarios.ts";
import {
  createBodies,
  getArrivalRate,
  produce,
  verifyDelivery,
} from "../../bench/model/traffic.ts";

test("one FIFO group crosses a link above the floor for its rate in the model", async () => {
  expect(listMissedFigures(await scenarios.fifo(200))).toEqual([]);
});

test("a FIFO group's backlog drains at 35 messages a second in the model", async () => {
  const rate = await runOnModelNetwork(async ({ cloud }) => {
    const bodies = createBodies("ordered", 100);
    const held = cloud.watch(us.queue("remote.fifo"));
    const arrivals = cloud.watch(eu.queue("remote.fifo"));
    cloud.rejectingQueues.add(inboundUrls.fifo);
    await produce(cloud, "remote.fifo", bodies);
    await verifyDelivery(held, bodies, "in order");
    cloud.rejectingQueues.clear();
    await verifyDelivery(arrivals, bodies, "in order");
    return getArrivalRate(arrivals);
  });
  expect(rate).toBeGreaterThanOrEqual(35);
});
