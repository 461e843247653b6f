import type { Context } from "aws-lambda";
import { expect, test, vi } from "vitest";
import type { BridgeEvent } from "../../bridge/index.ts";
import { FaultMonitor } from "../../functions/health/monitor.ts";
import { explainStrandedMessages } from "../../functions/health/retries.ts";

test("a poll that leaves a message at its source reports a fault with the cause", async () => {
  const report = vi.fn(async () => {});
  const log = { report, clear: async () => {} };
  const monitor = new FaultMonitor({ label: "bridge in", name: "function" }, log);
  const logged: BridgeEvent[] = [];
  const onEvent = explainStrandedMessages((event) => logged.push(event), monitor, "amqp://mq/q");
  const poll = await monitor.watch(
    async () => async (event: { poll: BridgeEvent }) => onEvent(event.poll),
  );
  const context = { getRemainingTimeInMillis: () => 60_000 } as Context;

  await poll({ poll: { event: "warning", detail: "harmless" } }, context);
  expect(report).not.toHaveBeenCalled();

  const stranded = { messageId: "ID:1", reason: "incomplete", detail: "it was cut" } as const;
  await poll({ poll: { event: "stranded", ...stranded } }, context);
  expect(report).toHaveBeenCalledExactlyOnceWith(
    expect.objectContaining({
      what: "leaves undeliverable messages at the source of bridge in",
      resource: "amqp://mq/q",
      error: "ID:1: incomplete: it was cut",
    }),
  );
  expect(logged).toHaveLength(2);
});
