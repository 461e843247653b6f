import type { BrokerConfig } from "../../config/broker-config.ts";
import { getCountSettleMs } from "../../config/timing.ts";
import { dayMs } from "../../delivery/retention.ts";
import { type DestinationKey, toDestination } from "../../destination/destination.ts";
import { toPhysicalName } from "../../destination/physical-name.ts";
import type { StateStore } from "../../ports/state.ts";
import type { LocalTarget } from "../../routing/plan.ts";
import { createBacklogCheck } from "../backlog/check-events.ts";
import { listDurableQueues } from "../control/clients/durables.ts";
import type { ControlPorts } from "../control/shared/types.ts";
import { reportFault } from "../health/faults.ts";
import { connectionRows, durableRows } from "../state/rows.ts";
import { getSetAsideQueue, getTargetKey, parseTargetKey } from "./targets.ts";

/** Has each set-aside queue checked, because a backup does not list those that were opened later. */
export async function checkRestoredSetAside(
  ports: ControlPorts,
  config: BrokerConfig,
  destinations: readonly DestinationKey[],
  now: number,
): Promise<void> {
  const { stateStore, setAsideQueues, events, identity } = ports;
  const { network, broker } = config;
  const known = new Map(
    (await listKnownTargets(stateStore, config, destinations)).map((target) => [
      toPhysicalName(network, broker, "rej", getTargetKey(target), identity.hash),
      target,
    ]),
  );
  const targets: LocalTarget[] = [];
  for (const { name, targetKey = "" } of await setAsideQueues.list()) {
    const target = known.get(name) ?? parseTargetKey(targetKey);
    if (target) targets.push(target);
    else await reportUnidentified(ports, name, now);
  }
  // Nothing else watches an unlisted queue, and its count may not show the latest messages yet.
  const delaysSeconds = [0, Math.ceil(getCountSettleMs(ports) / 1_000)];
  await events.send(
    targets.flatMap((target) =>
      delaysSeconds.map((delaySeconds) =>
        createBacklogCheck(identity.self, getSetAsideQueue(target), delaySeconds),
      ),
    ),
  );
}

/** A key that is too long for a name and invalid as a tag, as with a selector, is only here. */
async function listKnownTargets(
  stateStore: StateStore,
  config: BrokerConfig,
  destinations: readonly DestinationKey[],
): Promise<readonly LocalTarget[]> {
  const targets: LocalTarget[] = destinations
    .map((key) => toDestination(key))
    .map((destination) => ({ to: destination.kind === "topic" ? "topic" : "queue", destination }));
  const connections = await connectionRows(stateStore).list();
  const clientQueues = connections.flatMap(({ value }) =>
    value.ownQueues.map(({ queue }) => queue),
  );
  const durableQueues = listDurableQueues(await durableRows(stateStore).list(), config);
  for (const queue of [...clientQueues, ...durableQueues]) targets.push({ to: "own-queue", queue });
  return targets;
}

/** Throws if the report fails, so that the recovery is repeated. */
async function reportUnidentified(
  { stateStore, depths }: ControlPorts,
  queue: string,
  now: number,
): Promise<void> {
  const messages = await depths.messagesIn(queue);
  if (messages === 0) return;
  const fault = {
    id: `unidentified|${queue}`,
    what: "cannot identify the target of a set-aside queue after a restore",
    resource: queue,
    error: `Nothing will deliver its messages (${messages}). Move them before SQS deletes them.`,
    graceMs: 0,
    retryInMs: dayMs,
  };
  if (!(await reportFault(stateStore, fault, now)))
    throw new Error(`cannot record that ${queue} holds messages`);
}
