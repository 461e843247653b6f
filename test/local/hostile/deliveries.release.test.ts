import { beforeAll, describe, expect, test } from "vitest";
import type { FaultName } from "../../support/hostile/faults.ts";
import { seed } from "../../support/seed.ts";
import { type Exchange, openExchange } from "./exchange.ts";
import { useFaultReport } from "./fault-report.ts";
import { useFaultyNetwork } from "./faulty-network.ts";

const network = useFaultyNetwork();
const addToReport = useFaultReport();
let exchange: Exchange;
beforeAll(async () => {
  exchange = await openExchange(network, "standing");
});

describe(`with failing calls and deliveries between two regions (seed ${seed})`, () => {
  test.for<{ fault: FaultName }>([
    { fault: "duplicates" },
    { fault: "two-handlers" },
    { fault: "after-delete" },
    { fault: "reorder" },
    { fault: "partial-failures" },
    { fault: "lost-responses" },
    { fault: "throttling" },
    { fault: "hangs" },
  ])("nothing is lost under $fault", async ({ fault }) => {
    network.proxy.enableFaults([fault]);
    const deliveries = await exchange.sendAndVerify();
    expect(network.proxy.listUnusedFaults()).toEqual([]);
    addToReport(network.proxy, deliveries);
  });
});
