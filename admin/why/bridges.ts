// Explains the bridges that consume a destination. Its broker lists each as a declared consumer.

import { getBridgeInputQueue } from "../../core/config/jms-bridge.ts";
import { listOwnBridges } from "../../core/config/watched-sources.ts";
import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { createBlocker, type FlowCause } from "../../core/explain/cause.ts";
import type { BrokerFacts, FlowQuestion } from "../../core/explain/facts.ts";
import type { BrokerId } from "../../core/ids.ts";
import { compileSelector } from "../../core/selector/compile.ts";
import { toArguments } from "../../core/shell-command.ts";
import { readBridge } from "../bridges/list.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { createNameMatcher } from "../brokers/names.ts";
import type { ConsumerInfo } from "../types/destinations.ts";
import type { BridgeInfo } from "../types/status.ts";

/** Reads the destination's bridges, and returns those that are not known to run. */
export async function readIdleBridges(
  broker: AdminBroker,
  destination: Destination,
  consumers: readonly ConsumerInfo[],
  timeoutMs: number,
): Promise<NonNullable<BrokerFacts["idleBridges"]>> {
  const key = toDestinationKey(destination);
  const readings = listOwnBridges(broker.config).map(async (bridge) => {
    const { source, removed } = bridge;
    if (removed || !source.destination || toDestinationKey(source.destination) !== key) return [];
    const cause = explainBridge(await readBridge(broker, bridge, timeoutMs));
    return cause ? { bridge, cause } : [];
  });
  const idle = (await Promise.all(readings)).flat();
  const matches = createNameMatcher(key);
  const active = consumers
    .filter((each) => matches(each.destination) && each.count > 0)
    .filter(({ stopped, rejected, selector }) => !stopped && !rejected && !selector);
  // A paused or stopped bridge blocks nothing if another consumer reads the same SQS queue.
  const isShared = active.length > idle.filter(({ bridge }) => !bridge.selector).length;
  return idle.map(({ bridge, cause }) => ({
    selector: bridge.selector,
    cause: { ...cause, blocking: !isShared || getBridgeInputQueue(bridge) !== undefined },
  }));
}

/** A bridge does not hold up a message that its selector rejects. */
export function explainBridges(
  { brokers, message, hasProperties }: FlowQuestion,
  at: BrokerId,
): FlowCause[] {
  return (brokers.get(at)?.idleBridges ?? [])
    .filter(({ selector }) => !selector || !hasProperties || compileSelector(selector)(message))
    .map(({ cause }) => cause);
}

function explainBridge({ name, broker, status, error }: BridgeInfo): FlowCause | undefined {
  const subject = `Bridge ${name} at ${broker}`;
  const commands = {
    status: toArguments(["bridge", "status"], [name]),
    resume: toArguments(["bridge", "resume"], [name]),
    start: toArguments(["bridge", "start"], [name]),
  };
  if (!status) {
    const message = `${subject} did not report its state: ${error}`;
    return createBlocker("consumer-unknown", broker, message, "Try again.", commands.status);
  }
  const { state, lastError } = status;
  if (state === "running") return undefined;
  const message = `${subject} ${state === "failed" ? "has" : "is"} ${state}${lastError ? `: ${lastError}` : "."}`;
  if (state === "paused")
    return createBlocker("paused", broker, message, "Resume the bridge.", commands.resume);
  if (state === "retrying") {
    const fix = "Correct the error. The bridge keeps the messages, and then delivers them.";
    return createBlocker("bridge-failing", broker, message, fix, commands.status);
  }
  const fix = lastError ? "Correct the error, and start the bridge." : "Start the bridge.";
  return createBlocker("bridge-stopped", broker, message, fix, commands.start);
}
