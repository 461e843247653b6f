import { vi } from "vitest";
import type { BridgeMessage } from "../../../bridge/index.ts";
import { aNumberedMessage, type EndOptions, readNumber } from "../../support/memory-broker.ts";
import { buildValue } from "./messages.ts";
import {
  type BridgeScenario,
  type Deviation,
  Deviations,
  type RecordedConfig,
  type RecordedValue,
  type Step,
} from "./recording.ts";
import { runCommand, World } from "./world.ts";

interface Send {
  readonly n?: number;
  readonly durable?: boolean;
  readonly _AMQ_DUPL_ID?: RecordedValue | string | null;
}

interface Action extends Send {
  readonly op: string;
  readonly server?: string;
  readonly address?: string;
  readonly queue?: string;
  readonly sends?: readonly Send[];
  readonly rollback?: string;
  readonly what?: string;
}

interface RecordedQueue {
  readonly n: readonly number[];
  readonly firstMessagesDuplicateProperties: readonly {
    readonly n: number;
    readonly duplicateProperties: { readonly _AMQ_DUPL_ID?: RecordedValue };
  }[];
}

type Snapshot = Readonly<Record<string, RecordedQueue>>;

export interface DuplicateScenario {
  readonly name: string;
  readonly about: string;
  readonly config: {
    readonly idCacheSize: number;
    readonly persistIDCache: boolean;
    readonly jmsBridge?: RecordedConfig;
    readonly coreBridges?: readonly {
      readonly queueName: string;
      readonly forwardingAddress: string;
      readonly useDuplicateDetection: boolean;
      readonly retryInterval: number;
    }[];
  };
  readonly action: readonly Action[];
  readonly observed: Readonly<Record<string, unknown>>;
}

const settleMs = 5_000;
const lostResponseMs = 400;

/** Converts a scenario that has a timeline to the format of bridge.json. */
export function toBridgeScenario(scenario: DuplicateScenario): BridgeScenario | undefined {
  const {
    name,
    about,
    config: { jmsBridge: config },
    observed,
  } = scenario;
  const steps = observed.timeline as readonly Step[] | undefined;
  if (!steps || !config) return undefined;
  function list(label: string): readonly number[] {
    return Object.values((observed[label] ?? {}) as Snapshot).flatMap(({ n }) => n);
  }
  const stopSource = `stop server ${config.source.server}`;
  const summary = {
    deliveredOrder: list("target"),
    leftAtSource: list("source"),
    inSourceDLQ: list("source DLQ"),
  };
  const faultPoints = steps.flatMap(({ point }) => (point ? [{ at: point, do: stopSource }] : []));
  return { name, about, config, faultPoints, action: steps, observed: { summary } };
}

/**
 * Every send travels through a SpanMQ bridge to server S, so the replay shows that a sender's
 * `_AMQ_DUPL_ID` keeps its effect across a bridge. SpanMQ bridges also replace the recorded ones.
 */
export async function replayDuplicateScenario(
  scenario: DuplicateScenario,
): Promise<readonly Deviation[]> {
  const world = new World({}, true);
  const snapshots = Object.entries(scenario.observed).filter(
    (entry): entry is [string, Snapshot] => typeof entry[1] === "object",
  );
  await setUp(
    world,
    scenario,
    snapshots.flatMap(([, snapshot]) => Object.keys(snapshot)),
  );
  // A snapshot does not say when it was taken. Without a bridge, all but the last are interim.
  const hasBridge = scenario.config.coreBridges ?? scenario.config.jmsBridge;
  const finalCount = hasBridge ? snapshots.length : 1;
  for (const action of scenario.action) {
    runAction(world, action);
    await vi.advanceTimersByTimeAsync(hasBridge ? 1 : settleMs);
    const [next] = snapshots;
    if (next && snapshots.length > finalCount && compareSnapshot(world, ...next).length === 0)
      snapshots.shift();
  }
  await vi.advanceTimersByTimeAsync(settleMs);
  await world.stopBridges();
  return snapshots.flatMap((entry) => compareSnapshot(world, ...entry));
}

async function setUp(
  world: World,
  { config, action }: DuplicateScenario,
  queues: readonly string[],
): Promise<void> {
  world.getServer("sender").idCacheSize = 0;
  for (const server of [world.getServer("S"), world.getServer("T")]) {
    server.idCacheSize = config.idCacheSize;
    server.persistsIdCache = config.persistIDCache;
  }
  for (const name of new Set(action.map(({ address = "q" }) => address))) {
    const subscribers = queues.filter((queue) => queue.startsWith(`${name}.`));
    for (const queue of subscribers)
      world.getServer("S").subscribe(`topic://${name}`, `queue://${queue}`);
    world.addBridge({
      source: { server: "sender", type: "queue", name },
      target: { server: "S", type: subscribers.length > 0 ? "topic" : "queue", name },
      failureRetryInterval: 100,
    });
  }
  if (config.jmsBridge) world.addBridge(config.jmsBridge);
  for (const core of config.coreBridges ?? []) {
    const bridge: RecordedConfig = {
      source: { server: "S", type: "queue", name: core.queueName },
      target: { server: "T", type: "queue", name: core.forwardingAddress },
      qualityOfServiceMode: core.useDuplicateDetection ? "ONCE_AND_ONLY_ONCE" : "DUPLICATES_OK",
      failureRetryInterval: core.retryInterval,
    };
    world.addBridge(bridge, loseResponses(action));
  }
  await runCommand(Promise.all(world.bridges.map((bridge) => bridge.start())));
}

function loseResponses(actions: readonly Action[]): EndOptions {
  const injection = actions.find(({ op }) => op === "injection")?.what ?? "";
  let firstLost = Number(/from message (\d+)/.exec(injection)?.[1] ?? Number.POSITIVE_INFINITY);
  return {
    async afterBatch(messages) {
      if (messages.every((message) => readNumber(message) < firstLost)) return;
      await new Promise((resolve) => setTimeout(resolve, lostResponseMs));
      firstLost = Number.POSITIVE_INFINITY;
      throw new Error("the connection was cut");
    },
  };
}

function runAction(world: World, action: Action): void {
  const { op, address = "q", sends = [action] } = action;
  const server = world.getServer(action.server ?? "S");
  if (op.startsWith("server.")) {
    if (op !== "server.start") server.stop();
    if (op !== "server.stop") server.start();
  } else if (/^(send|jms\.send|transaction)$/.test(op)) {
    for (const send of action.rollback ? [] : sends)
      world.getServer("sender").produce(`queue://${address}`, buildMessage(send));
  } else if (/consume|receive|drain/.test(op)) server.purge(`queue://${action.queue ?? address}`);
  else if (op !== "injection") throw new Error(`the replay does not know the operation ${op}`);
}

function buildMessage({ n = 0, durable = true, _AMQ_DUPL_ID: id }: Send): BridgeMessage {
  const typed = typeof id === "string" ? { type: "string", value: id } : id;
  return aNumberedMessage(n, {
    deliveryMode: durable ? "PERSISTENT" : "NON_PERSISTENT",
    properties: typed ? { _AMQ_DUPL_ID: buildValue(typed) } : {},
  });
}

function compareSnapshot(world: World, label: string, snapshot: Snapshot): Deviation[] {
  const deviations = new Deviations();
  for (const [name, recorded] of Object.entries(snapshot)) {
    const server = label.includes("target") ? "T" : "S";
    const messages = world.browse({ server, type: "queue", name });
    deviations.compare("progress", `${name}, ${label}`, messages.map(readNumber), recorded.n);
    for (const { n, duplicateProperties } of recorded.firstMessagesDuplicateProperties) {
      const message = messages.find((candidate) => readNumber(candidate) === n);
      const id = duplicateProperties._AMQ_DUPL_ID;
      if (!message || !id) continue;
      const actual = message.properties._AMQ_DUPL_ID;
      deviations.compare("message", `duplicate id of message ${n}`, actual, buildValue(id));
    }
  }
  return deviations.list;
}
