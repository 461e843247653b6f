import { expect, test } from "vitest";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { createAwsError } from "../../support/virtual-aws/messaging.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Call } from "../../support/virtual-aws/sdk.ts";
import { createBodies, regions, startWorld, threeRegions } from "./world.ts";

const orders = createBodies("order", 20);

function isStandbyCheck({ caller, region, input }: Call): boolean {
  const isDispatch = caller?.endsWith("us-dispatch") ?? false;
  return isDispatch && region === regions.eu && input.Key?.pk?.S === "broker#";
}

test.for(["queue messages", "deduplicated events", "scheduled events"])(
  "a third region does not repeat the unrouted %s of a returning primary",
  async (kind, { skip }) => {
    keepInCiIf(kind === "queue messages", skip);
    const { us, stop, resume, loseAndRestore, handled } = await startWorld(threeRegions());
    stop("us");
    for (const text of orders) {
      if (kind === "queue messages") await us.send("orders", text);
      else if (kind === "scheduled events") await us.publish("events", text, { delayMs: 5_000 });
      else await us.publish("events", text, { deduplicationId: text.replace(" ", "-") });
    }
    await loseAndRestore();

    // Dispatch returns before control can read the demotion.
    resume();
    stop("us", ["control"]);
    await sleep(10_000);
    resume();
    await sleep(minuteMs);

    expect(handled.toSorted()).toEqual(orders);
  },
);

test("a promotion's messages reach a third region that has the only consumer", async () => {
  const { aws, us, open, loseAndRestore, handle, handled } = await startWorld(threeRegions());
  await us.send("jobs", "recovered");
  await loseAndRestore();
  await sleep(2 * minuteMs);
  await us.send("jobs", "waiting");
  await sleep(10_000);

  await (await open("ap")).consume("jobs", handle);
  await sleep(minuteMs);
  await us.send("jobs", "new");
  await sleep(10_000);

  expect(handled.toSorted()).toEqual(["new", "recovered", "waiting"]);
  const operator = await aws.connectAdmin();
  expect(await operator.why({ destination: "queue://jobs", from: "us" })).toMatchObject({
    flows: true,
  });
});

test.for([
  ["is denied", createAwsError("AccessDeniedException", "not allowed")],
  ["hangs", "hangs"],
] as const)(
  "dispatch routes a backlog if its read at the standby %s",
  async ([, failure], { skip }) => {
    keepInCiIf(failure === "hangs", skip);
    const { aws, us, stop, resume, handled } = await startWorld(threeRegions());
    let checks = 0;
    aws.interfere((call) => {
      if (!isStandbyCheck(call)) return undefined;
      checks += 1;
      return failure;
    });
    for (const text of orders.slice(0, 10)) await us.send("orders", text);
    await sleep(2_000);
    expect(checks).toBe(0);
    stop("us", ["dispatch"]);
    for (const text of orders.slice(10)) await us.send("orders", text);
    await sleep(40_000);

    resume();
    await sleep(10_000);

    expect(handled.toSorted()).toEqual(orders);
    expect(checks).toBeGreaterThan(0);
  },
);
