// Promotion jobs that an operator, an outage or the start of shares has interrupted.

import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import type { JobRecord } from "../../../../core/standby/jobs.ts";
import { waitForEmptyQueues } from "../inbox.ts";
import type { Call } from "../proxy.ts";
import { type Broker, physicalName } from "../queues.ts";
import {
  expectOriginalIds,
  type Scenario,
  type SentIds,
  startConsumers,
  storeConfigurations,
} from "../scenario.ts";
import {
  configureHistory,
  expectOpenMessagesOnce,
  openRounds,
  readSubscriptions,
} from "../since-0.11/history.ts";
import {
  finishJob,
  isSendingBacklogs,
  promoteUntil,
  readJob,
  runToEnd,
} from "../since-0.11/stopped-jobs.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

const pair = { from: "us", to: "eu" };

/** Leaves a job with `resumedAt` and `interruptedAt`, which has sent a part of its backlogs. */
export const resumedJobScenario: Scenario = {
  name: "stopped-resumed",
  claim: "a promotion continues after an outage of the standby in the middle of its backlogs",
  configuration: configureHistory(),
  startsOnlyInRelease: true,
  async start(network): Promise<SentIds> {
    const ids = await promoteUntil(network, isSendingBacklogs);
    network.advanceClock(60_000);
    await network.runBatch("eu", "sys-standby-tasks");
    const { state } = (await readJob(network)) ?? {};
    expect(state?.resumedAt).toBe(Date.now());
    expect(state?.hasSent).toBeUndefined();
    return ids;
  },
  async finish(network, ids): Promise<void> {
    await finishJob(network);
    await expectOpenMessagesOnce(network, ids);
  },
};

/** Leaves a job with `sharedStays`, the lease of its start, and the three tasks of its shares. */
export const sharedJobScenario: Scenario = {
  name: "stopped-shares",
  claim: "a promotion continues after it has queued the shares of its backlog",
  configuration: configureHistory(),
  startsOnlyInRelease: true,
  start(network): Promise<SentIds> {
    // At one write a second, even six messages are worth sharing.
    const body = { Table: { WarmThroughput: { WriteUnitsPerSecond: 1 } } };
    network.onCall = ({ action, input }) =>
      action === "DescribeTable" && input.TableName === physicalName("eu", "sys-audit")
        ? { status: 200, body }
        : undefined;
    return promoteUntil(network, ({ state }) => state?.sharedStays !== undefined);
  },
  async finish(network, ids): Promise<void> {
    // A share would sleep for over three seconds after each message, on a timer that never fires.
    network.onCall = (call) => {
      if (isSendOfCopies(call)) network.advanceClock(4_000);
      return undefined;
    };
    await network.runBatch("eu", "sys-standby-tasks");
    network.onCall = undefined;
    await finishJob(network);
    await expectOpenMessagesOnce(network, ids);
  },
};

/** Leaves a job with `isStopped`, which had sent only a part of its backlogs. 0.13 added `hasSent`. */
export const endedJobScenario: Scenario = {
  name: "stopped-end",
  claim: "a promotion that `promote --end` has stopped sends no more, and the end loses nothing",
  configuration: configureHistory(),
  startsOnlyInRelease: true,
  async start(network): Promise<SentIds> {
    const ids = await promoteUntil(network, isSendingBacklogs);
    network.timeCheckLimit = Number.POSITIVE_INFINITY;
    // An end stops a job only once the returning primary has confirmed the promotion.
    network.pausedQueues = /sys-standby-tasks/;
    await network.tick();
    // From 0.14, the end first gives the job five minutes to recover the subscriptions.
    const passMinute = () => network.tickFor(1);
    await requestEnd(network, ({ state }) => state?.isStopped === true, passMinute);
    return ids;
  },
  async finish(network, ids): Promise<void> {
    const stopped = await readJob(network);
    expect(stopped).toMatchObject({ phase: "sending", state: { isStopped: true } });
    const job = await runToEnd(network);
    expect(job).toMatchObject({ phase: "done", destinations: stopped?.destinations });
    expect(job?.why).toContain('"promote --end" stopped the recovery');
    expect(network.calls.filter(isSendOfCopies)).toEqual([]);

    network.pausedQueues = undefined;
    await network.deploy("us", "Update");
    await network.tickFor(2);
    const admin = await network.connectAdmin("eu");
    await network.runDuring(admin.endPromotion(pair), 4_000);
    await expectEachMessageOnce(network, ids, "eu");
  },
};

/** Leaves a job with `isCancelled`, whose decision control had not yet applied. */
export const cancelledJobScenario: Scenario = {
  name: "stopped-cancel",
  claim: "a promotion that `promote --end` has cancelled leaves every message at the primary",
  configuration: configureHistory(),
  startsOnlyInRelease: true,
  async start(network): Promise<SentIds> {
    const ids = await promoteUntil(network, ({ phase }) => phase === "sending");
    network.timeCheckLimit = Number.POSITIVE_INFINITY;
    await requestEnd(network, ({ state }) => state?.isCancelled === true);
    // A snapshot keeps no sender, so control would refuse the job's decision once restored.
    await network.runUntilIdle();
    return ids;
  },
  async finish(network, ids): Promise<void> {
    const job = await runToEnd(network);
    expect(job).toMatchObject({ phase: "refused", why: expect.stringContaining("cancelled") });
    network.pausedQueues = undefined;
    await storeConfigurations(network);
    await network.tick();
    await expectEachMessageOnce(network, ids, "us");
  },
};

function isSendOfCopies({ action, input }: Call): boolean {
  return action.startsWith("SendMessage") && String(input.QueueUrl).includes("-eu-in-us-");
}

/** Runs `promote --end` until it has changed the job's row, and then interrupts the command. */
async function requestEnd(
  network: SteppedNetwork,
  isChanged: (job: JobRecord) => boolean,
  whileWaiting?: () => Promise<void>,
): Promise<void> {
  const admin = await network.connectAdmin("eu");
  const waiting = new AbortController();
  const ending = admin.endPromotion({ ...pair, timeoutMs: 1_800_000, signal: waiting.signal });
  while (!isChanged((await readJob(network)) as JobRecord)) {
    await Promise.race([ending, sleep(50)]);
    await whileWaiting?.();
  }
  waiting.abort();
  await expect(ending).rejects.toMatchObject({ code: "ABORTED" });
}

/** Empties the queues at `broker` and the primary's subscriptions. Nothing else may be left. */
async function expectEachMessageOnce(
  network: SteppedNetwork,
  ids: SentIds,
  broker: Broker,
): Promise<void> {
  const { inbox } = await startConsumers(network, broker, ["orders", "books.fifo", "invoices"]);
  await network.runFor(4);
  Object.assign(inbox, await readSubscriptions(network, "us", ["history", "ticker"]));
  expect(await waitForEmptyQueues(network, /sys-(journal|standby)/)).toEqual([]);
  const list = (name: string, rounds: readonly string[]) => rounds.map((each) => `${name} ${each}`);
  const texts = (name: string) => inbox[name]?.map(({ text }) => text) ?? [];
  expect(texts("books.fifo")).toEqual(list("books.fifo", openRounds));
  expect(texts("orders").sort()).toEqual(list("orders", openRounds));
  expect(texts("invoices")).toEqual(["invoices unfolded"]);
  expect(texts("history").sort()).toEqual(list("prices", openRounds));
  expect(texts("ticker")).toEqual(["prices unfolded"]);
  expectOriginalIds(Object.values(inbox).flat(), ids);
}
