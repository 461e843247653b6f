import { expect, test } from "vitest";
import { keepInCiIf } from "../../support/release-only.ts";
import { runBankScenario } from "./scenario.ts";

// Three consecutive seeds send the credits to a queue, a FIFO queue and a topic.
test.for([1, 2, 3, 4, 5, 6])(
  "only transactional handlers balance the bank: seed %i",
  async (seed, { skip }) => {
    keepInCiIf(seed <= 3, skip);
    expect((await runBankScenario(seed, "transactional")).violations).toEqual([]);
    expect((await runBankScenario(seed, "plain")).violations.join()).toContain("left the balances");
  },
);
