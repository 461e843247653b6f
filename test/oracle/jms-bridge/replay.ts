import { isDeepStrictEqual } from "node:util";
import { vi } from "vitest";
import type { StandaloneBridge } from "../../../bridge/index.ts";
import { readIdList } from "../../../core/jms-bridge/message.ts";
import { aNumberedMessage, listNumbers, readNumber } from "../../support/memory-broker.ts";
import { buildMessage, compareMessage } from "./messages.ts";
import { callSetter, replayParameterCases, tryCall } from "./parameters.ts";
import {
  type BridgeScenario,
  type Deviation,
  Deviations,
  places,
  type RecordedEnd,
  type RecordedMessage,
  type RecordedState,
  type Step,
  type Summary,
} from "./recording.ts";
import { advanceUntil, runCommand, World } from "./world.ts";

interface Replay {
  readonly scenario: BridgeScenario;
  readonly world: World;
  readonly bridge: StandaloneBridge;
  readonly deviations: Deviations;
}

type Command = "start" | "stop" | "pause" | "resume";

/** The recorder's limit for the timing class `at once`. */
const atOnceMs = 700;
const acknowledgeLagMs = 100;
const stateTimeoutMs = 10_000;
/** These steps leave nothing that a later comparison reads. */
const stepsWithoutEffect =
  /^(fault|bridge\.construct|source\.receiveAndRollback|transactionManager\.)/;

/** Runs a scenario's steps at their recorded times on the virtual clock. */
export async function replayBridgeScenario(
  scenario: BridgeScenario,
  isPipelined: boolean,
): Promise<readonly Deviation[]> {
  const world = new World(scenario, isPipelined);
  // The recorder notes this fault only in the description.
  if (scenario.about.includes("factory always fails")) world.failsToConnect = () => true;
  const deviations = new Deviations();
  const replay = { scenario, world, deviations, bridge: world.addBridge(scenario.config) };
  const steps = listSteps(scenario);
  // A JMX scenario changes its attributes while the bridge is stopped.
  const stepBeforeCases = steps.find(({ op }) => op === "jmx.stop");
  let origin = Date.now();
  for (const step of steps) {
    const startsAt = step.t - (step.elapsedMs ?? 0);
    // If a wait took longer than recorded, the later steps keep their distance from it.
    origin = Math.max(origin, Date.now() - startsAt);
    await vi.advanceTimersByTimeAsync(origin + startsAt - Date.now());
    await runStep(replay, step);
    if (step === stepBeforeCases) compareCases(replay);
  }
  if (!stepBeforeCases) compareCases(replay);
  await world.stopBridges();
  compareSummary(replay);
  compareMessages(replay, scenario.config.target, scenario.observed.targetMessages);
  await compareReply(replay);
  return deviations.list;
}

function listSteps({ action, observed: { timeline = [] } }: BridgeScenario): Step[] {
  return [...action, ...timeline]
    .filter(({ op }) => !stepsWithoutEffect.test(op))
    .toSorted((a, b) => (a.i ?? a.afterAction ?? 0) - (b.i ?? b.afterAction ?? 0));
}

async function runStep(replay: Replay, step: Step): Promise<unknown> {
  const { world, scenario, deviations } = replay;
  const server = world.getServer(step.server ?? step.value);
  switch (step.op) {
    case "send":
      return send(world, step);
    case "wait":
      return vi.advanceTimersByTimeAsync(step.ms ?? 0);
    case "server.stop":
      return server.stop();
    case "server.start":
      return server.start();
    case "server.restart":
      server.stop();
      return server.start();
    case "target.subscribe":
      return world.getServer(scenario.config.target.server).subscribe(step.to ?? "", "recorder");
    case "bridge.hop":
      return runHop(replay, step);
    case "await":
      return awaitMessages(replay, step);
    case "awaitState":
      return awaitState(replay, step);
    case "observe":
      return observe(replay, step);
    case "note": {
      const connects = step.factoryCalls ?? step.targetConnectionFactoryFactory;
      deviations.compare("attempts", "connects", world.targetConnectCount, connects);
      return deviations.compare("attempts", "failures", world.failedConnectCount, step.attempts);
    }
    default:
      return deviations.compare("command", step.op, await control(replay, step.op), step.result);
  }
}

async function control({ world, scenario, bridge }: Replay, op: string): Promise<string> {
  const [, setter, text = ""] = /^bridge\.(set\w+)\((.*)\)$/.exec(op) ?? [];
  if (setter?.endsWith("Factory")) {
    const calls = text.match(/\d+/g)?.map(Number);
    world.failsToConnect = (call) => calls?.includes(call) ?? true;
    return "ok";
  }
  if (setter) return tryCall(() => callSetter(bridge, setter, text === "null" ? null : text));
  const [, owner, command] = /^(bridge2?|jmx)\.(start|stop|pause|resume)\b/.exec(op) ?? [];
  if (!command) throw new Error(`the replay does not know the operation ${op}`);
  const [, clientID = scenario.config.clientID] = /\(clientID (.+)\)/.exec(op) ?? [];
  const controlled =
    owner === "bridge2"
      ? (world.bridges[1] ?? world.addBridge({ ...scenario.config, clientID }))
      : bridge;
  await runCommand(controlled[command as Command]());
  return "ok";
}

function send(world: World, { server, to = "", range, messages = [] }: Step): void {
  const numbered: RecordedMessage[] = range
    ? listNumbers(...range).map((n) => ({ n, type: "text", body: `m${n}` }))
    : [];
  for (const recorded of [...numbered, ...messages]) {
    const message = buildMessage(recorded);
    world.idNames.set(message.id, `id at hop 0 of n=${recorded.n}`);
    // `compareReply` sends the reply, because the recorded one names an id of the recorded run.
    if ([...world.sent.values()].some(({ replyTo }) => replyTo === to)) continue;
    world.sent.set(recorded.n, message);
    world.getServer(server).produce(to, message, recorded.deliveryDelay);
  }
}

async function runHop(replay: Replay, step: Step): Promise<void> {
  const { config, observed } = replay.scenario;
  const { hop, from = "", to = "", addMessageIDInHeader = false } = step;
  const source = hop === 1 ? config.source : { ...config.target, name: from };
  const target = { ...config.target, name: to };
  const bridge = replay.world.addBridge(
    { ...config, source, target, addMessageIDInHeader },
    {},
    hop,
  );
  await runCommand(bridge.start());
  await runCommand(bridge.stop());
  compareMessages(replay, target, observed.hops?.find((entry) => entry.hop === hop)?.messages);
}

async function awaitMessages({ world, scenario, deviations }: Replay, step: Step): Promise<void> {
  const { targetCount = 0, timeoutMs = 0 } = step;
  const startedAt = Date.now();
  const isReached = await advanceUntil(
    () => world.browse(scenario.config.target).length >= targetCount,
    timeoutMs,
  );
  const speed = Date.now() - startedAt < atOnceMs ? "at once" : "delayed";
  const timingClass = isReached ? speed : "not within timeout";
  deviations.compare("timing", `${targetCount} messages`, timingClass, step.timingClass);
}

async function awaitState(
  { world, scenario, bridge, deviations }: Replay,
  step: Step,
): Promise<void> {
  const { state = "" } = step;
  function holds(): boolean {
    const [, server = scenario.config.source.server] = /^server (\w+)/.exec(state) ?? [];
    if (/^(server|source) /.test(state)) return !world.getServer(server).isUp;
    const isConnected = bridge.lastError === undefined && bridge.state !== "stopped";
    return /^(isStarted|not failed)/.test(state) === isConnected;
  }
  const isReached = await advanceUntil(
    holds,
    step.reached ? stateTimeoutMs : (step.elapsedMs ?? 0),
  );
  deviations.compare("state", `waiting for ${state}`, isReached, step.reached);
}

function observe({ world, scenario, bridge, deviations }: Replay, step: Step): void {
  const {
    config,
    observed: { timeline = [] },
  } = scenario;
  const { label = "", source, target } = step;
  const delivered = world.browse(config.target).map(readNumber);
  const sourceDepth = world.browse(config.source).length;
  // The order in which two bridges deliver is a race.
  const arrange = (numbers?: readonly number[]) =>
    world.bridges.length > 1 ? numbers?.toSorted() : numbers;
  deviations.compare("progress", `target, ${label}`, arrange(delivered), arrange(target?.n));
  deviations.compare(
    "progress",
    `target, ${label}`,
    delivered.length,
    target?.received ?? target?.n?.length ?? target?.messageCount,
  );
  // Just after a message reached the target, Artemis may not have acknowledged or counted it yet.
  const mayLag = timeline.some(
    ({ op, reached, t }) =>
      op === "await" && reached && t <= step.t && step.t - t < acknowledgeLagMs,
  );
  if (!mayLag || sourceDepth > (source?.messageCount ?? 0))
    deviations.compare("progress", `source, ${label}`, sourceDepth, source?.messageCount);
  if (!step.bridge || world.bridges.length > 1) return;
  const { messageCount } = bridge.counters;
  if (!mayLag || messageCount !== delivered.length)
    deviations.compare("counter", label, messageCount, step.bridge.messageCount);
  const states = listMatchingStates(step.bridge);
  if (!states.includes(bridge.state)) deviations.compare("state", label, bridge.state, states);
}

/** Artemis's flags do not tell apart the states of a bridge that is failed and not started. */
function listMatchingStates({ isStarted, isPaused, isFailed }: RecordedState): string[] {
  if (!isStarted) return isFailed ? ["retrying", "failed", "stopped"] : ["stopped"];
  if (isPaused) return ["paused"];
  return isFailed ? ["retrying"] : ["running"];
}

function compareCases({ world, scenario, bridge, deviations }: Replay): void {
  const { cases = [] } = scenario.observed;
  replayParameterCases(deviations, cases, bridge, world.buildOptions(scenario.config));
}

function compareSummary({ world, scenario, deviations }: Replay): void {
  const { config, observed, runs } = scenario;
  if (!observed.summary) return;
  const { source, target } = config;
  function list(end: RecordedEnd, queue?: string): number[] {
    return world.browse(queue ? { ...end, type: "queue", name: queue } : end).map(readNumber);
  }
  function normalize(summary: Partial<Summary> | undefined): Summary {
    const all = Object.fromEntries(places.map((place) => [place, [...(summary?.[place] ?? [])]]));
    if (scenario.action.some(({ op }) => op.startsWith("bridge2"))) all.deliveredOrder?.sort();
    return all as Record<keyof Summary, number[]>;
  }
  const found = {
    deliveredOrder: list(target),
    leftAtSource: list(source),
    inSourceDLQ: list(source, "DLQ"),
    inSourceExpiryQueue: list(source, "ExpiryQueue"),
    inTargetExpiryQueue: list(target, "ExpiryQueue"),
  };
  const nowhere = [...world.sent.keys()].filter((n) => !Object.values(found).flat().includes(n));
  const actual = normalize({ ...found, nowhere });
  if (runs?.otherOutcomes?.some(({ summary }) => isDeepStrictEqual(actual, normalize(summary))))
    return;
  deviations.compare("summary", "at the end", actual, normalize(observed.summary));
}

function compareMessages(
  { world, deviations }: Replay,
  end: RecordedEnd,
  recordedMessages: readonly RecordedMessage[] = [],
): void {
  for (const actual of world.browse(end)) {
    const recorded = recordedMessages.find(({ n }) => n === readNumber(actual));
    if (!recorded) continue;
    compareMessage(deviations, actual, recorded, world.sent.get(recorded.n));
    const list = actual.properties.AMQ_BRIDGE_MSG_ID_LIST;
    const ids = list?.type === "string" ? list.value.split(",") : [];
    const parts = ids.map((id) => world.idNames.get(id) ?? `unknown(${id})`);
    const recordedParts = recorded.idList?.parts ?? (recorded.headers && []);
    deviations.compare("id-list", String(recorded.n), parts, recordedParts);
  }
}

/** Answers the bridged request with the first id of its list, and bridges the answer back. */
async function compareReply({
  world,
  scenario: { config, observed },
  deviations,
}: Replay): Promise<void> {
  const recorded = observed.answerCorrelatesToOriginalID;
  const [request] = world.browse(config.target);
  if (recorded === undefined || !request?.replyTo) return;
  const [correlationId = ""] = readIdList(request.properties);
  const source = { ...config.target, name: request.replyTo.replace("queue://", "") };
  const target = { ...config.source, name: "answers" };
  world.getServer(source.server).produce(request.replyTo, aNumberedMessage(0, { correlationId }));
  await runCommand(world.addBridge({ source, target }).start());
  await world.stopBridges();
  const requestId = world.sent.get(readNumber(request))?.id;
  const correlates = world.browse(target)[0]?.correlationId === requestId;
  deviations.compare("message", "correlation of the reply", correlates, recorded);
}
