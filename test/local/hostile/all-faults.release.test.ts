import { describe, expect, test } from "vitest";
import { catalogue, faultNames, validationFaults } from "../../support/hostile/faults.ts";
import { seed } from "../../support/seed.ts";
import { openExchange } from "./exchange.ts";
import { useFaultReport } from "./fault-report.ts";
import { useFaultyNetwork } from "./faulty-network.ts";

const network = useFaultyNetwork();
const addToReport = useFaultReport();

describe(`with all faults at once between two regions (seed ${seed})`, () => {
  test("no message is lost, and no request breaks an AWS rule", async () => {
    // Use a third of each fault's rate, or the test would mostly exercise the SDK's retries.
    network.proxy.enableFaults(
      Object.fromEntries(
        faultNames.map((name) => [name, catalogue[name].rate === 1 ? 1 : catalogue[name].rate / 3]),
      ),
    );
    const exchange = await openExchange(network, "together");
    const deliveries = await exchange.sendAndVerify();
    addToReport(network.proxy, deliveries);
    // Whether a queue depth is read during the test depends on the tick's timing.
    expect(network.proxy.listUnusedFaults().filter((fault) => fault !== "lagging-depths")).toEqual(
      validationFaults,
    );
  });
});
