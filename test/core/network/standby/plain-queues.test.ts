import { expect, it } from "vitest";
import { helloRows } from "../../../../core/broker/state/rows.ts";
import { toDestination } from "../../../../core/destination/destination.ts";
import { simulate } from "../../../support/simulator/network.ts";
import { ledger, orders, standbyNetwork } from "./journal-scene.ts";

it("tells the standby which protected queues have Lambda or declared consumers", async () => {
  const consumers = [ledger, "queue://logs"].map((destination) => ({ destination }));
  const queues = ["orders", "ledger.fifo", "logs"];
  const net = await simulate(standbyNetwork("async", { queues, consumers }));
  const queueArn = net.broker("us").where.own.destinationArn(toDestination(orders));
  net.cloud.mappings.push({ queueArn, state: "enabled" });

  await net.run(180_000);

  const [row] = await helloRows(net.broker("eu").stateStore).list();
  expect(row?.value.hello.plainQueues).toEqual([orders, ledger]);
});
