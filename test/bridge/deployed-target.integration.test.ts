import type { EventContext } from "rhea";
import { expect, test, vi } from "vitest";
import type { TargetProvider, TargetResult } from "../../bridge/index.ts";
import { amqpTarget } from "../../bridge/providers/amqp/provider.ts";
import { findTargetFailure } from "../../core/jms-bridge/batch/deliver.ts";
import { importTrail } from "../../core/message/bridge-trail.ts";
import { createAmqpEnds } from "../../functions/bridge/amqp-ends.ts";
import { MemoryBroker } from "../support/memory-broker.ts";
import { useSteppingClock } from "../support/stepping-clock.ts";
import { aContext } from "./amqp/builders.ts";
import { fakeLogin, startFakeBroker } from "./amqp/fake-broker.ts";
import { hang } from "./bridge-fixture.ts";
import { sendAsDeployed, sentId } from "./deployed-send.ts";

test("keeps the id and the trail, lets the broker drop a repeat, and disconnects", async () => {
  useSteppingClock();
  const broker = new MemoryBroker("mq");
  await sendAsDeployed(broker.target("queue://out"));
  await sendAsDeployed(broker.target("queue://out"));
  expect(broker.browse("queue://out").map(importTrail)).toMatchObject([
    {
      id: sentId,
      priority: 7,
      bridgeTrail: ["0123456789ab"],
      properties: { n: { type: "int", value: 1 } },
    },
  ]);
  expect(broker.links.size).toBe(0);
});

test.for<[TargetResult, object]>([
  [{ status: "full", detail: "" }, { cause: "throttled" }],
  [{ status: "failed", detail: "" }, { status: "unknown" }],
  [{ status: "rejected", reason: "too-large", detail: "" }, { cause: "too-large" }],
])("reports %j as %j", async ([result, expected]) => {
  useSteppingClock();
  const target = new MemoryBroker("mq").target("queue://out", { beforeStore: () => result });
  expect(await sendAsDeployed(target)).toMatchObject(expected);
});

test("reports an unanswered send as in doubt", async () => {
  useSteppingClock();
  const target = new MemoryBroker("mq").target("queue://out", { afterBatch: hang });
  expect(await sendAsDeployed(target)).toMatchObject({ status: "unknown" });
});

test("reads the login again only after a failed connection", async () => {
  const { url, events } = await startFakeBroker();
  events.on("message", ({ delivery }: EventContext) => delivery?.accept());
  const amqp = { url, destination: "out" };
  const resolveEnd = vi
    .fn(async () => ({ ...amqp, credentials: fakeLogin }))
    .mockResolvedValueOnce({ ...amqp, credentials: { ...fakeLogin, password: "outdated" } });
  const ends = {
    source: { destination: "in" },
    target: { amqp, destination: "out", ingress: false },
  };
  const target = createAmqpEnds(ends, { resolveEnd }).target as TargetProvider;
  expect(await sendAsDeployed(target, 60_000)).toMatchObject({ cause: "unreached" });
  expect(await sendAsDeployed(target, 60_000)).toEqual({ status: "accepted" });
  expect(await sendAsDeployed(target, 60_000)).toEqual({ status: "accepted" });
  expect(resolveEnd).toHaveBeenCalledTimes(2);
});

test.for([
  { withheld: "credit", credit: 0, status: "rejected" },
  { withheld: "its answer", credit: 10, status: "unknown" },
])("counts a broker that withholds $withheld as full", async ({ credit, status }) => {
  useSteppingClock();
  const { url } = await startFakeBroker({ credit_window: credit });
  const target = amqpTarget({ url, destination: "out", credentials: fakeLogin });
  const connection = await target.connect(aContext());
  const result = await sendAsDeployed({ ...target, connect: async () => connection });
  expect(result?.status).toBe(status);
  expect(findTargetFailure(result ? [result] : [])?.kind).toBe("full");
});

test("passes on the provider's warnings", async () => {
  const target = new MemoryBroker("mq").target("queue://out");
  const warn = vi.fn();
  const connect: TargetProvider["connect"] = (context) => {
    context.reportWarning?.("check the connector");
    return target.connect(context);
  };
  await sendAsDeployed({ ...target, connect }, 60_000, warn);
  expect(warn.mock.calls).toEqual([["check the connector"]]);
});
