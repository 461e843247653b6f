// Promotions before, between and after the upgrades of two regions, while retries wait for hours.

import { expect, test } from "vitest";
import { hourMs, minuteMs } from "../../support/durations.ts";
import { skipTime, sleep } from "../../support/virtual-aws/running-clock.ts";
import { currentCheckout } from "../support/checkout.ts";
import type { Broker } from "../support/queues.ts";
import { useRelease } from "../support/use-release.ts";
import { skip } from "./account.ts";
import { type PromotedNetwork, startPromotedNetwork, type Workload } from "./promoted-network.ts";

const previous = useRelease();

/** Who reads the queues. The producers and the durable subscriber always run the previous release. */
const consumers = {
  "old workers": {},
  "old functions": { getFunctionLibrary: () => previous },
  "upgraded functions": { getFunctionLibrary: (deployed) => deployed },
} satisfies Record<string, Workload>;

type Order = readonly [first: Broker, second: Broker];

/** `us` is the primary. "Old" and "new" name the release of the operator's admin API. */
const steps = {
  "roll back first": (net, [first]) => net.rollBack(first, () => sleep(2 * minuteMs)),
  "upgrade first": (net, [first]) => net.upgrade(first),
  "upgrade second": (net, [, second]) => net.upgrade(second),
  settle: () => skip(5 * hourMs),
  "old promote": (net) => net.promote(previous),
  "new promote": (net) => net.promote(currentCheckout),
  "old end": (net) => net.end(previous),
  "new end": (net) => net.end(currentCheckout),
  "refused old end": (net) => expectRefusal(net.end(previous)),
  "refused new end": (net) => expectRefusal(net.end(currentCheckout)),
  "wait for the retries": (net) => net.repair(),
} satisfies Record<string, (net: PromotedNetwork, order: Order) => Promise<unknown>>;

type Step = keyof typeof steps;

interface Row extends Pick<Workload, "failing"> {
  /** The broker that is upgraded first. */
  readonly first: Broker;
  readonly consumers: keyof typeof consumers;
  readonly plan: readonly Step[];
  readonly repeating?: "orders";
}

const upgradeFirst: Step[] = ["roll back first", "upgrade first"];
const upgradeBoth: Step[] = [...upgradeFirst, "upgrade second", "settle"];
const followRemedy: Step[] = ["refused new end", "wait for the retries", "new end"];

const before: Step[] = [
  "old promote",
  "refused old end",
  "wait for the retries",
  "old end",
  ...upgradeBoth,
];
const across: Step[] = ["old promote", ...upgradeBoth, ...followRemedy];
const between: Step[] = [...upgradeFirst, "new promote", ...followRemedy, "upgrade second"];
const after: Step[] = [...upgradeBoth, "new promote", ...followRemedy];

const rows: readonly Row[] = [
  { first: "us", consumers: "old workers", plan: across },
  { first: "eu", consumers: "old functions", plan: across },
  { first: "us", consumers: "old functions", plan: between },
  { first: "eu", consumers: "old workers", plan: between },
  { first: "us", consumers: "old workers", plan: after },
  { first: "eu", consumers: "old functions", plan: after },
  { first: "eu", consumers: "old workers", plan: before },
  // An end cannot tell a function's release. The changelog has a step against these repeats.
  {
    first: "us",
    consumers: "old functions",
    failing: ["orders", "durable"],
    plan: [...upgradeBoth, "new promote", "new end"],
    repeating: "orders",
  },
  // After the second skip, the upgraded functions have begun every wait, so none holds up the end.
  {
    first: "eu",
    consumers: "upgraded functions",
    plan: [...upgradeBoth, "settle", "new promote", "new end"],
  },
];

const everyKind = ["orders", "books.fifo", "durable"] as const;

for (const { first, consumers: kind, failing = everyKind, plan, repeating } of rows)
  test(`with ${first} first, ${kind} get each message through: ${plan.join("; ")}`, async () => {
    const net = await startPromotedNetwork(previous, { ...consumers[kind], failing });
    for (const step of plan) await steps[step](net, [first, first === "us" ? "eu" : "us"]);
    await net.finish(repeating);
  });

/** An end waits 18 minutes for a hidden message. The clock skips them, which saves most of the CPU. */
async function expectRefusal(end: Promise<void>): Promise<void> {
  const outcome = end.catch((error) => error);
  await sleep(30_000);
  skipTime(18 * minuteMs);
  expect(await outcome).toMatchObject({
    code: "RECOVERY_REFUSED",
    message: expect.stringMatching(/SQS hides.*moves only when it is due: repeat the command then/),
  });
  // The skip has made messages due. Another skip would interrupt their handlers.
  await sleep(minuteMs);
}
