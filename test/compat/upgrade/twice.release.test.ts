// Two upgrades in a row: from the previous release to this one, and then to a faked next one.

import { cpSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { release } from "../../../core/config/release.ts";
import { brokerId } from "../../../core/ids.ts";
import { hourMs } from "../../support/durations.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { currentCheckout } from "../support/checkout.ts";
import { type Broker, brokers } from "../support/queues.ts";
import { useRelease } from "../support/use-release.ts";
import { deployRelease, skip } from "./account.ts";
import { grants, input, startApplications } from "./applications.ts";

type Rules = typeof import("../../../core/broker/release.ts");

const previous = useRelease();
const peerOf = { us: "eu", eu: "us" } as const;

test("each of two upgrades keeps its formats back until no rollback can follow", async () => {
  const next = fakeNextRelease();
  const { aws, upgrade, grant, readRecord } = await deployRelease(previous, input);
  // The newest code would be the first to misuse a number.
  const rules: Rules = await import(pathToFileURL(join(next, "core/broker/release.ts")).href);
  const readOwn = (broker: Broker, afterMs = 0) =>
    rules.getSettledRelease(readRecord(broker), Date.now() + afterMs);
  const readAtPeer = (broker: Broker) =>
    rules.getPeerRelease(readRecord(peerOf[broker]), brokerId(broker));
  const readAll = () => brokers.flatMap((broker) => [readOwn(broker), readAtPeer(broker)]);

  async function rollBackAtEachStep(broker: Broker, from: number, checkout: string) {
    async function checkAndFail(): Promise<never> {
      await sleep(70_000);
      expect(readOwn(broker)).toBe(from);
      expect(readAtPeer(broker)).toBeLessThanOrEqual(from);
      throw new Error("planned failure");
    }
    for (const step of ["beforeConfiguration", "beforeGuard", "afterGuard"]) {
      const failing = upgrade(broker, { [step]: checkAndFail }, checkout);
      await expect(failing, step).rejects.toThrow(/^planned failure/);
      expect(readOwn(broker, 1_000 * hourMs), `after a rollback ${step}`).toBe(from);
    }
  }

  await sleep(120_000);
  for (const [from, applications, checkout] of [
    [release - 1, previous, currentCheckout],
    [release, currentCheckout, next],
  ] as const) {
    const running = await startApplications(applications, await grant(applications, "app", grants));
    for (const broker of brokers) {
      await rollBackAtEachStep(broker, from, checkout);
      await upgrade(broker, {}, checkout);
    }
    await sleep(120_000);
    expect((await running.finish()).length).toBeGreaterThan(40);

    await skip(3 * hourMs);
    expect(readAll()).toEqual(Array(4).fill(from));
    await skip(hourMs);
    expect(readAll()).toEqual(Array(4).fill(from + 1));
  }
  const { items } = await (await aws.connectAdmin()).listDeadLetterQueues();
  expect(items.filter(({ messages }) => messages > 0)).toEqual([]);
});

/** Copies this checkout's source, with the next release's number. */
function fakeNextRelease(): string {
  const checkout = realpathSync(mkdtempSync(join(tmpdir(), "spanmq-release-")));
  onTestFinished(() => rmSync(checkout, { recursive: true }));
  const folders = "admin aws bridge client core functions gateway infra local sidecar";
  for (const path of [...folders.split(" "), "cdk.json", "package.json", "package-lock.json"])
    cpSync(join(currentCheckout, path), join(checkout, path), { recursive: true });
  symlinkSync(join(currentCheckout, "node_modules"), join(checkout, "node_modules"), "junction");
  writeFileSync(join(checkout, "core/config/release.ts"), `export const release = ${release + 1};`);
  return checkout;
}
