// A home's move keeps the old home's consumers stopped for as long as it needs that, and no longer.

import { describe, expect, onTestFinished, test } from "vitest";
import { regions } from "../../combinations/network.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf, runsReleaseTests } from "../../support/release-only.ts";
import { createAwsError } from "../../support/virtual-aws/messaging.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { traceEvent } from "../trace.ts";
import { waitFor } from "../unattended/constructs.ts";
import {
  type HomesWorld,
  listStates,
  planned,
  promoteUntil,
  queue,
  startHomes,
} from "./homes-world.ts";

const releaseTest = test.runIf(runsReleaseTests);

/** As a consumer of 0.14 does, or one whose role lacks the permission. */
function withholdRows({ aws }: HomesWorld): void {
  aws.interfere(({ operation, input }) =>
    operation === "PutItem" && input.Item.sk?.S.startsWith("waiting|")
      ? createAwsError("AccessDeniedException", "not allowed")
      : undefined,
  );
}

/** As a deployment can. */
function enableFunction({ aws }: HomesWorld): void {
  const call = { service: "lambda", region: regions.us };
  const listing = aws.perform({ ...call, operation: "ListEventSourceMappings", input: {} }) as {
    EventSourceMappings: { UUID: string }[];
  };
  for (const { UUID } of listing.EventSourceMappings)
    aws.perform({ ...call, operation: "UpdateEventSourceMapping", input: { UUID, Enabled: true } });
}

/** Changes the time that the admin API reads, and no other. */
function shiftOperatorClock(offsetMs: number): void {
  const clock = Date;
  const { now } = clock;
  clock.now = () => {
    const caller = new Error().stack?.split("\n")[2] ?? "";
    return now() + (caller.includes("/admin/standby/") ? offsetMs : 0);
  };
  onTestFinished(() => {
    clock.now = now;
  });
}

describe("a function stays stopped", () => {
  test.for(["consuming", "carrying"])("if a resume comes in stage %s", async (stage, { skip }) => {
    keepInCiIf(stage === "consuming", skip);
    const world = await startHomes();
    const { admin } = await world.connectOperator();
    await world.postpone(2, 12 * minuteMs);
    const reached = promoteUntil(world, stage);
    await sleep(20_000);
    await admin.pauseQueue({ destination: queue });
    (await reached).kill();

    expect((await admin.resumeQueue({ destination: queue })).unreachable).toEqual([]);

    await sleep(10_000);
    expect(listStates(world, "us")).toContain("Disabled");
    await world.send("waiting0", "eu");
    await world.expectAllInOrder();
    expect(listStates(world, "us")).toEqual(["Enabled"]);
    expect(world.listHandled("waiting0")[0]?.broker).toBe("eu");
  });

  releaseTest.for([0, 40])(
    "if a deployment enables it %i seconds into stage consuming",
    async (seconds) => {
      const world = await startHomes({ depthLag: { depthLagMs: minuteMs } });
      await world.postpone(2, 30 * minuteMs);
      const { outcome } = await promoteUntil(world, "consuming");
      await sleep(1_000 * seconds);
      enableFunction(world);
      await world.send("waiting0", "eu");
      expect(await outcome).not.toBeInstanceOf(Error);
      await world.expectAllInOrder();
    },
  );

  releaseTest.for([
    ["consuming", 0],
    ["consuming", 30],
    ["consuming", 50],
    ["carrying", 0],
  ] as const)(
    "if the command is killed in stage %s, and a deployment enables it %i seconds later",
    async ([stage, seconds]) => {
      const world = await startHomes({ depthLag: { depthLagMs: minuteMs } });
      await world.postpone(2, 30 * minuteMs);
      (await promoteUntil(world, stage)).kill();
      await sleep(1_000 * seconds);
      enableFunction(world);
      await world.send("waiting0", "eu");
      await world.expectAllInOrder();
      expect(listStates(world, "us")).toEqual(["Enabled"]);
    },
  );

  releaseTest.for([-3, 15])("if the operator's clock is off by %i minutes", async (minutes) => {
    const world = await startHomes();
    const { admin } = await world.connectOperator();
    await world.postpone(1, 30 * minuteMs);
    shiftOperatorClock(minutes * minuteMs);
    await admin.promote(planned);
    await world.expectAllInOrder();
    expect(world.listHandled("waiting0")[0]?.broker).toBe("eu");
  });
});

describe("a wait without a row", () => {
  test.for([
    { consumer: "function", isKilled: true },
    { consumer: "function", isKilled: false },
    { consumer: "worker", isKilled: true },
    { consumer: "worker", isKilled: false },
    { consumer: "exclusive worker", isKilled: false },
  ] as const)(
    "ends at the old home, which then moves, with a $consumer and isKilled $isKilled",
    async ({ consumer, isKilled }, { skip }) => {
      keepInCiIf(isKilled && consumer === "function", skip);
      const world = await startHomes({ consumer });
      withholdRows(world);
      await world.postpone(1, 7 * minuteMs);
      await world.send("waiting0");
      const stop = world.keepBusy(["eu"]);
      const { kill, outcome } = await promoteUntil(world, "consuming");
      if (isKilled) kill();
      else expect(await outcome).not.toBeInstanceOf(Error);
      await waitFor("the move", () => world.listHandled("busy-eu").length > 10);
      await stop();
      expect(world.measurePauseSeconds()).toBeLessThan(9 * 60);
      await world.expectAllInOrder();
      const { admin } = await world.connectOperator();
      expect((await admin.status()).homes).toMatchObject([{ home: "eu" }]);
    },
  );

  releaseTest("ends at the old home although the command is repeated every minute", async () => {
    const world = await startHomes();
    withholdRows(world);
    await world.postpone(1, 7 * minuteMs);
    await world.send("waiting0");
    const { admin } = await world.connectOperator();
    let outcome: unknown;
    do outcome = await admin.promote({ ...planned, timeoutMs: minuteMs }).catch((error) => error);
    while (/waited \d+ s/.test(String(outcome)));
    expect(outcome).not.toBeInstanceOf(Error);
    expect((await admin.status()).homes).toMatchObject([{ home: "eu" }]);
    await world.expectAllInOrder();
  });

  releaseTest.for(["function", "worker"] as const)(
    "cancels the move after ten minutes, with a %s",
    async (consumer) => {
      const world = await startHomes({ consumer });
      withholdRows(world);
      await world.postpone(1, 14 * minuteMs);
      await world.send("waiting0");
      const stop = world.keepBusy(["eu"]);
      const { outcome } = await promoteUntil(world, "consuming");
      expect(String(await outcome)).toMatch(/cancelled the move.*SQS still hid a message/);
      await sleep(minuteMs);
      await stop();
      traceEvent(`pause: cancelled: ${world.measurePauseSeconds()} s`);
      expect(world.measurePauseSeconds()).toBeLessThan(11 * 60);
      await world.expectAllInOrder();
    },
  );
});

releaseTest.for([
  { waitMs: 4 * minuteMs, home: "eu" },
  { waitMs: 15 * minuteMs, home: "us" },
])(
  "a command that is killed before it takes the lease leaves the home at $home",
  async ({ waitMs, home }) => {
    const world = await startHomes();
    const { admin, token, kill } = await world.connectOperator();
    world.aws.interfere(({ caller, operation, input }) => {
      if (caller !== token || operation !== "PutItem" || input.Item.sk.S !== "owner") return;
      kill();
      return createAwsError("InternalError", "killed");
    });
    await world.postpone(1, waitMs);
    const stop = world.keepBusy(["eu"]);
    await sleep(20_000);
    admin.promote(planned).catch(() => undefined);
    await sleep(12 * minuteMs);
    await stop();
    traceEvent(`pause: killed: ${world.measurePauseSeconds()} s`);
    expect(world.measurePauseSeconds()).toBeLessThan(6 * 60);
    await world.expectAllInOrder();
    const status = await (await world.connectOperator()).admin.status();
    expect(status.homes).toMatchObject([{ home }]);
  },
);

releaseTest(
  "status says that an end is moving the homes, and why names a waiting message",
  async () => {
    const world = await startHomes({ consumer: "worker" });
    const { admin } = await world.connectOperator();
    await admin.promote(planned);
    world.poisoned.add("stuck");
    await world.send("stuck", "eu");
    await sleep(2 * minuteMs);
    const { routes } = await admin.why({ destination: queue, from: "eu" });
    expect(routes.flatMap(({ causes }) => causes.map(({ message }) => message))).toContainEqual(
      expect.stringMatching(/keeps failing on message \S+ .* later messages of that group wait/),
    );

    const ending = admin.endPromotion({ from: "us", to: "eu" });
    await sleep(minuteMs);
    expect((await admin.status()).outages).toMatchObject([
      { next: "An end has begun, and waits for the homes of FIFO queues to move to us." },
    ]);
    await ending;
  },
);
