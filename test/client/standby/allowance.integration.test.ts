import { describe, expect, test } from "vitest";
import type { NetworkInput } from "../../../core/config/define-network.ts";
import { createQueueEvent } from "../../../local/events/builders.ts";
import {
  bundleFunction,
  type Invocation,
  startInstance,
} from "../../support/frozen-function/frozen-function.ts";
import { StubAccount } from "../../support/frozen-function/stub-account.ts";

/** An event without records asks for sends in turn. A message's body says what its handler does. */
const bundle = await bundleFunction(`
import { once } from "node:events";
import { createHandler, send } from "spanmq";

const consume = createHandler(async (message) => {
  if (message.text === "until aborted") {
    await once(message.signal, "abort");
    throw message.signal.reason;
  }
  if (message.text === "nothing") return;
  await send("jobs", "invoice");
  await new Promise((resolve) => setTimeout(resolve, Number(message.text)));
});

export async function handler(event, context) {
  if (event.Records) return consume(event, context);
  for (let count = 0; count < event.sends; count += 1) await send("jobs", "m");
}`);

const standbyRegion = "eu-west-1";
const network: NetworkInput = {
  network: "test",
  defaults: { queues: ["jobs"] },
  brokers: { test: { region: "us-east-1" }, eu: { region: standbyRegion } },
  links: [{ link: "test <-> eu", standby: "sync" }],
};

async function start(latencyMs: number, variables = {}) {
  const account = await StubAccount.start(network);
  const standby = { latencyMs, fails: false };
  account.getLatencyMs = ({ region }) => (region === standbyRegion ? standby.latencyMs : 15);
  account.override = ({ region }) => {
    if (region === standbyRegion && standby.fails)
      throw Object.assign(new Error("failed"), { name: "InternalError" });
  };
  const view = { direct: "test", directRegion: "us-east-1", directStandby: "eu" };
  account.writeState("test", ["view", "", "queue://jobs"], view);
  return { account, standby, instance: startInstance(bundle, account, variables) };
}

const eventOf = (...bodies: string[]) =>
  createQueueEvent(
    "jobs",
    bodies.map((body) => ({ body })),
  );
const countReports = ({ log }: Invocation) => log.match(/\[UNPROTECTED]/g)?.length ?? 0;
const countSends = ({ calls }: Invocation, queue: RegExp) =>
  calls.filter(({ input }) => queue.test(input.QueueUrl ?? "")).length;

describe("forty sends in turn", () => {
  test.for([
    ["hangs", { latencyMs: Infinity }, 3_000],
    ["fails each call after 400 ms", { latencyMs: 400, fails: true }, 3_500],
    ["answers after 1.2 seconds", { latencyMs: 1_200 }, 6_000],
  ] as const)("stop waiting for a standby that %s", async ([, fault, maxMs]) => {
    const { account, standby, instance } = await start(85);
    Object.assign(standby, fault);
    const during = await instance.invoke({ sends: 40 });
    expect(during.ending).toBe("returned");
    expect(during.durationMs).toBeLessThan(maxMs);
    expect(countSends(during, /journal/)).toBeGreaterThanOrEqual(40);
    expect(countReports(during)).toBeGreaterThan(35);
    expect(countSends(during, /ingress/)).toBe(countReports(during));

    Object.assign(standby, { latencyMs: 85, fails: false });
    account.now += 60_000;
    expect((await instance.invoke({ sends: 3 })).log).toBe("");
  });

  test("wait for each copy on a Managed Instance, whose invocations share a process", async () => {
    const { instance } = await start(1_200, { AWS_LAMBDA_MAX_CONCURRENCY: "64" });
    expect(await instance.invoke({ sends: 40 }, 60_000)).toMatchObject({
      ending: "returned",
      log: "",
    });
  });
});

test.for([
  [3_000, 600],
  [5_000, 1_500],
  [6_000, 2_200],
  [10_000, 6_000],
] as const)(
  "a function of %d ms handles an old message with %d ms of work beside a hanging standby",
  async ([timeoutMs, workMs]) => {
    const { account, instance } = await start(Infinity);
    const event = eventOf(String(workMs));
    account.now += 60_000;
    const invocation = await instance.invoke(event, timeoutMs);
    expect(invocation.value).toEqual({ batchItemFailures: [] });
    // The broker gets the copy and the receipt.
    expect(countSends(invocation, /ingress/)).toBe(2);
  },
);

test("a check that is answered after its wait does not shorten the wait for a copy", async () => {
  const { account, instance } = await start(0);
  const event = eventOf("0");
  account.now += 60_000;
  account.getLatencyMs = ({ region, action }) => {
    if (region !== standbyRegion) return 15;
    return action.startsWith("SendMessage") ? 700 : 1_100;
  };
  expect((await instance.invoke(event, 3_000)).log).toBe("");
});

describe("a partly finished batch", () => {
  const event = () => eventOf("nothing", "nothing", "until aborted");

  test.for([
    [70, 0],
    [300, 1],
    [Infinity, 1],
  ] as const)("sends its receipts if the standby takes %d ms", async ([latencyMs, relayed]) => {
    const { instance } = await start(latencyMs);
    const invocation = await instance.invoke(event());
    expect(invocation.value).toEqual({ batchItemFailures: [expect.anything()] });
    expect([/journal/, /ingress/].map((queue) => countSends(invocation, queue))).toEqual([
      1,
      relayed,
    ]);
    expect(invocation.log).not.toContain("RECEIPT_FAILED");
  });

  test("does not make the next invocation take a distant standby for silent", async () => {
    const { instance } = await start(300);
    await instance.invoke(event());
    expect((await instance.invoke({ sends: 1 })).log).toBe("");
  });
});
