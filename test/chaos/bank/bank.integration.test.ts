import { expect, test } from "vitest";
import { runBankScenario } from "./scenario.ts";

test.for([1, 2, 3, 4, 5, 6])(
  "only transactional handlers balance the bank: seed %i",
  async (seed) => {
    expect((await runBankScenario(seed, "transactional")).violations).toEqual([]);
    expect((await runBankScenario(seed, "plain")).violations.join()).toContain("left the balances");
  },
);
