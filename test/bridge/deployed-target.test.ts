import type { EventContext } from "rhea";
import { expect, test, vi } from "vitest";
import { sha256 } from "../../aws/crypto/keys.ts";
import { toSpanMqMessage } from "../../bridge/aws/convert.ts";
import type { TargetProvider, TargetResult } from "../../bridge/index.ts";
import { brokerId } from "../../core/ids.ts";
import { importTrail } from "../../core/jms-bridge/echo.ts";
import type { JmsBridge } from "../../core/jms-bridge/jms-bridge.ts";
import { encodeBridged } from "../../core/message/encode/encode.ts";
import { createAmqpEnds } from "../../functions/bridge/amqp-ends.ts";
import { ProviderSender } from "../../functions/bridge/provider-sender.ts";
import { aNumberedMessage, MemoryBroker } from "../support/memory-broker.ts";
import { fakeLogin, startFakeBroker } from "./amqp/fake-broker.ts";
import { hang } from "./bridge-fixture.ts";

const id = "ab".repeat(16);
const bridge: JmsBridge = {
  name: "out",
  qualityOfServiceMode: "ONCE_AND_ONLY_ONCE",
  addMessageIDInHeader: false,
  failureRetryInterval: 1_000,
  target: { kind: "queue", name: "out" },
};

/** Sends one unsigned message, as the construct's function does. It has 1.5 seconds to do so. */
async function send(provider: TargetProvider, remainingMs = 6_500) {
  const sender = new ProviderSender(provider, bridge, async () => ({
    self: brokerId("none"),
    hash: sha256,
    verify: () => "invalid",
  }));
  const message = toSpanMqMessage(aNumberedMessage(1, { id, priority: 7 }), bridge.target);
  const wires = encodeBridged([{ ...message, bridgeTrail: ["0123456789ab"] }], "place");
  const [result] = await sender.runInvocation(remainingMs, () =>
    sender.sendBatch(wires.map((wire) => ({ to: "target", wire }))),
  );
  return result;
}

test("keeps the id and the trail, lets the broker drop a repeat, and disconnects", async () => {
  const broker = new MemoryBroker("mq");
  await send(broker.target("queue://out"));
  await send(broker.target("queue://out"));
  expect(broker.browse("queue://out").map(importTrail)).toMatchObject([
    {
      id,
      priority: 7,
      bridgeTrail: ["0123456789ab"],
      properties: { n: { type: "int", value: 1 } },
    },
  ]);
  expect(broker.links.size).toBe(0);
});

test.for<[TargetResult, object]>([
  [{ status: "full", detail: "" }, { cause: "throttled" }],
  [{ status: "failed", detail: "" }, { status: "silent" }],
  [{ status: "rejected", reason: "too-large", detail: "" }, { cause: "too-large" }],
])("reports %j as %j", async ([result, expected]) => {
  const target = new MemoryBroker("mq").target("queue://out", { beforeStore: () => result });
  expect(await send(target)).toMatchObject(expected);
});

test("reports an unanswered send as in doubt", async () => {
  const target = new MemoryBroker("mq").target("queue://out", { afterBatch: hang });
  expect(await send(target)).toMatchObject({ status: "silent" });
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
  expect(await send(target, 60_000)).toMatchObject({ cause: "unreached" });
  expect(await send(target, 60_000)).toEqual({ status: "accepted" });
  expect(await send(target, 60_000)).toEqual({ status: "accepted" });
  expect(resolveEnd).toHaveBeenCalledTimes(2);
});
