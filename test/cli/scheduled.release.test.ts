import { expect, onTestFinished, test } from "vitest";
import { orders, startShop } from "../local/standby/shop.ts";
import { eventually } from "../support/eventually.ts";
import { runCli } from "./run-cli.ts";

/** The emulators and the functions run in this process, so they all follow this clock. */
function installClock(): (time: number) => void {
  const readClock = Date.now;
  let skippedMs = 0;
  Date.now = () => readClock() + skippedMs;
  onTestFinished(() => {
    Date.now = readClock;
  });
  return (time) => {
    skippedMs = time - readClock();
  };
}

test("delays, lists, cancels and releases messages on a local network", async () => {
  const skipTo = installClock();
  const { network, admin, at, connectTo, waitForCopies } = await startShop();
  const { env } = at("us");
  const run = (...args: string[]) =>
    runCli([...args, "--network", "shop", "--broker", "us"], { env });
  const us = await connectTo("us");
  const arrivals = new Map<string, number>();
  await us.consume(orders, ({ text }) => void arrivals.set(text.slice(0, 5), Date.now()));

  const deliverAt = Date.now() + 3_000;
  const reminder = { deliverAt, deduplicationId: "order-1" };
  await us.cancelScheduled(orders, await us.send(orders, "first", reminder));
  await us.send(orders, "short", reminder);
  const unwanted = await us.send(orders, "by id", { deliverAt: deliverAt + 60_000 });
  expect(await run("scheduled", "cancel", unwanted)).toMatchObject({ code: 0 });
  expect(await run("scheduled", "cancel", unwanted, "--destination", "x.>")).toMatchObject({
    code: 0,
  });
  const later = Date.now() + 16 * 60_000;
  await us.send(orders, `later${"😀".repeat(200_000)}`, { deliverAt: later });
  const { id } = JSON.parse((await run("send", orders, "x", "--delay", "90d", "--json")).stdout);
  await eventually(() => arrivals.get("short")).toBeGreaterThanOrEqual(deliverAt);
  await eventually(async () => (await admin.listScheduled()).items.length).toBe(2);
  await eventually(async () => (await admin.status({ broker: "us" })).brokers[0]?.scheduled).toBe(
    3,
  );
  expect((await admin.listScheduled({ limit: 1 })).items[0]?.id).not.toBe(id);
  expect((await run("scheduled", "list", "--destination", "orders.>")).stdout).toContain(id);
  expect((await run("scheduled", "list", "--destination", "x")).stderr).toContain(
    "due within 15 minutes",
  );
  expect((await run("scheduled", "list", "--limit", "1", "--messages")).stdout).toContain(
    "later😀",
  );

  expect((await run("scheduled", "cancel", "--destination", orders)).stderr).toContain(
    "at us. Pass --yes",
  );
  expect(await run("scheduled", "cancel", orders)).toMatchObject({ code: 2 });
  expect((await run("scheduled", "cancel", "--destination", "x", "--yes")).stderr).toContain(
    "pass their ids",
  );
  const cancelled = await run("scheduled", "cancel", id, "unknown");
  expect(cancelled).toMatchObject({ code: 0, stdout: expect.stringContaining(id) });
  expect(cancelled.stderr).toContain("Recorded the cancellation of unknown");
  await waitForCopies("us", 2);

  skipTo(later - 2_000);
  await network.tickNow("us");
  await eventually(() => arrivals.get("later")).toBeGreaterThanOrEqual(later);
  expect((await admin.listScheduled()).items).toEqual([]);
  await waitForCopies("us", 0);
  expect([...arrivals.keys()]).toEqual(["short", "later"]);
});
