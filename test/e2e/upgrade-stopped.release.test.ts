import { expect, test } from "vitest";
import { regions } from "../compat/support/queues.ts";
import type { ReleasedInput } from "../compat/support/released-input.ts";
import { runCommand } from "../support/e2e/command.ts";
import { deployRelease, polling, upgradeTimeoutMs } from "./upgrade-support.ts";

/** Version 0.1 passes all FIFO topics to its links through this queue. */
const sharedFeed = "sys-feed.fifo";
const backlog = ["waiting 1", "waiting 2", "waiting 3"];

test("upgrading from 0.1 with the applications stopped loses no message", {
  timeout: upgradeTimeoutMs,
}, async (context) => {
  const { cloud, us, eu, upgrade } = await deployRelease(context, {
    version: "0.1",
    before: configureNetwork("before"),
    after: configureNetwork("after"),
  });
  for (const topic of ["prices", "ordered.fifo"])
    await expect.poll(() => us.listSubscriptions(topic), polling).not.toEqual([]);
  for (const broker of [us, eu])
    for (const queue of ["declared", "late"]) await broker.send(queue, `waiting in ${queue}`);
  await expect.poll(() => us.countWaiting("sys-ingress"), polling).toBe(0);
  // The applications stop while their last messages have not crossed the link.
  for (const queue of [sharedFeed, "sys-ingress"]) await us.setSourceEnabled(queue, false);
  for (const body of backlog) {
    await us.publishInOrder("ordered.fifo", body);
    await us.send("topic://prices", body);
    await us.send("to.eu", body);
  }
  await expect.poll(() => us.countWaiting(sharedFeed), polling).toBe(backlog.length);

  await upgrade("us");
  for (const queue of [sharedFeed, "sys-ingress"]) await us.setSourceEnabled(queue, true);
  await expect.poll(() => eu.countWaiting("sys-dead-letters"), polling).toBe(backlog.length);
  await upgrade("eu");
  const broker = ["--network", "up", "--broker", "eu", "--region", regions.eu];
  await runCommand(
    "node",
    ["cli/spanmq.entry.ts", "dlq", "redrive", "system", ...broker, "--yes"],
    {
      env: cloud.environmentFor(regions.eu),
      signal: context.signal,
      timeoutMs: polling.timeout,
    },
  );
  await us.publishInOrder("ordered.fifo", "after");

  expect(await collect(() => eu.receiveDurable("ordered"), 4)).toEqual([...backlog, "after"]);
  for (const receive of [
    () => eu.receiveDurable("history"),
    () => eu.receive("archive"),
    () => eu.receive("to.eu"),
  ])
    expect((await collect(receive, backlog.length)).sort()).toEqual(backlog);
  for (const broker of [us, eu]) {
    for (const queue of ["declared", "late"])
      expect(await collect(() => broker.receive(queue), 1)).toEqual([`waiting in ${queue}`]);
    for (const queue of ["sys-dead-letters", "sys-dead-letters.fifo"])
      expect(await broker.countWaiting(queue)).toBe(0);
    expect(await broker.isProtected()).toBe(true);
  }
});

async function collect(receive: () => Promise<string[]>, count: number): Promise<string[]> {
  const bodies: string[] = [];
  await expect
    .poll(async () => bodies.push(...(await receive())), polling)
    .toBeGreaterThanOrEqual(count);
  return [...bodies, ...(await receive())];
}

/** The upgrade also declares a queue that the released broker created on first use. */
function configureNetwork(stage: "before" | "after"): ReleasedInput {
  const common = { queues: ["declared"], topics: ["prices", "ordered.fifo"], subscriptionGrace: 0 };
  return {
    network: "up",
    brokers: {
      us: { ...common, region: regions.us },
      eu: {
        ...common,
        region: regions.eu,
        consumers: [
          { destination: "to.eu" },
          { destination: "topic://prices", clientID: "app", subscriptionName: "history" },
          { destination: "topic://ordered.fifo", clientID: "app", subscriptionName: "ordered" },
        ],
        ...(stage === "after" && { queues: ["declared", "late"], adoptedDestinations: ["late"] }),
      },
    },
    links: ["us <-> eu"],
    jmsBridges: [
      {
        name: "archive",
        source: { broker: "eu", destination: "topic://prices" },
        target: { broker: "eu", destination: "queue://archive" },
        qualityOfServiceMode: "DUPLICATES_OK",
      },
    ],
  };
}
