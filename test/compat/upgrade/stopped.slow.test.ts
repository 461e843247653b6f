import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect } from "vitest";
import { extractRelease, hasCommit, releases } from "../../support/release.ts";
import { currentCheckout } from "../support/checkout.ts";
import type { SteppedNetwork } from "../support/stepped-network.ts";
import { testStoredMessages } from "../support/stored-state-suite.ts";

const commit = releases["0.1"];
const checkout = realpathSync(mkdtempSync(join(tmpdir(), "spanmq-release-")));
afterAll(() => rmSync(checkout, { recursive: true }));

describe.runIf(hasCommit(commit))(
  "upgrading 0.1 one broker at a time, with its applications stopped",
  () => {
    testStoredMessages(commit, upgradeInTurn);
  },
);

/** The waiting messages of `us` cross the link while `eu` still runs 0.1. */
async function upgradeInTurn(network: SteppedNetwork): Promise<void> {
  extractRelease(commit, checkout);
  network.replaceCode("eu", checkout);
  await network.runFor(2);
  await network.deploy("us", "Update");
  await network.tickFor(3);
  network.replaceCode("eu", currentCheckout);
  await network.deploy("eu", "Update");
  await network.runFor(2);

  const admin = await network.connectAdmin("eu");
  process.stderr.write(
    "DBG" +
      JSON.stringify(
        (await admin.listDeadLetterQueues()).items.map((q) => [q.broker, q.queue, q.messages]),
      ) +
      "\n",
  );
  const result = await network.runDuring(admin.redrive({ broker: "eu", queue: "system" }));
  process.stderr.write("DBG" + JSON.stringify(result) + "\n");
  expect(result).toMatchObject({ failed: [], complete: true });
  expect(result.redriven).toBeGreaterThan(0);
}
