import { expect } from "vitest";
import type { SpanMqMessage } from "../../../client/index.ts";
import type { Version } from "../../support/release.ts";
import { collectInto, type Inbox } from "./inbox.ts";
import { type Broker, brokers, queueUrl, takeAll } from "./queues.ts";
import type { ReleasedInput } from "./released-input.ts";
import { restoreSnapshot, type Snapshot, takeSnapshot } from "./snapshot.ts";
import { SteppedNetwork, type SteppedNetworkOptions } from "./stepped-network.ts";
import { describeWrites } from "./written-formats.ts";

/** The id that `send` returned for each message, by a label that the scenario chooses. */
export type SentIds = Record<string, string>;

/** Work that one version starts and another finishes. */
export interface Scenario {
  /** Names the scenario's fixtures. */
  readonly name: string;
  /** What `finish` proves. It is the title of a test. */
  readonly claim: string;
  readonly configuration: ReleasedInput;
  /** The earlier network that a broker still runs during `start`. Its stack has the later resources. */
  readonly firstDeployments?: Partial<Record<Broker, ReleasedInput>>;
  /** `start` depends on the steps of the release's code, so the current code only finishes it. */
  readonly startsOnlyInRelease?: true;
  /** The last release that can leave this state. By default, every later one can. */
  readonly lastVersion?: Version;
  /** How many messages the brokers must dead-letter during `finish`. By default, none. */
  readonly deadLetterCount?: number;
  /** Creates the application's tables before `start` and before `finish`. Name them `app-…`. */
  prepare?(network: SteppedNetwork): Promise<void>;
  /** Stops a new network in the middle of its work. */
  start(network: SteppedNetwork): Promise<SentIds>;
  /** Continues from the stored state, and asserts the outcome. */
  finish(network: SteppedNetwork, ids: SentIds): Promise<void>;
}

export interface ScenarioState {
  readonly snapshot: Snapshot;
  readonly ids: SentIds;
}

type Checkouts = Pick<SteppedNetworkOptions, "checkout" | "brokerCheckouts">;

export function writeScenario(
  { configuration, firstDeployments, prepare, start }: Scenario,
  checkouts: Checkouts,
): Promise<ScenarioState & { readonly formats: Record<string, string[]> }> {
  return SteppedNetwork.run({ ...checkouts, configuration }, async (network) => {
    for (const broker of brokers)
      await network.deploy(broker, "Create", firstDeployments?.[broker]);
    await network.runFor(4);
    await network.tick();
    await prepare?.(network);
    const ids = await start(network);
    const snapshot = await takeSnapshot(network);
    return { snapshot, ids, formats: describeWrites(network, snapshot) };
  });
}

/** Also asserts that the brokers refused no event and dead-lettered nothing unexpected. */
export function readScenario(
  { configuration, prepare, finish, deadLetterCount = 0 }: Scenario,
  checkouts: Checkouts,
  { snapshot, ids }: ScenarioState,
): Promise<void> {
  const options = { ...checkouts, configuration, startMs: snapshot.takenAtMs };
  return SteppedNetwork.run(options, async (network) => {
    await prepare?.(network);
    await restoreSnapshot(network, snapshot);
    await finish(network, ids);
    const rejections = network.telemetry.filter(({ verdict }) =>
      ["refused", "undecodable", "dead-lettered"].includes(String(verdict)),
    );
    expect(rejections).toMatchObject(Array(deadLetterCount).fill({ verdict: "dead-lettered" }));
    for (const broker of brokers) {
      const url = queueUrl(broker, "sys-dead-letters");
      expect(await takeAll(network.clients(broker).sqs, url)).toEqual([]);
    }
  });
}

/** CloudFormation replaces the functions before it updates the configuration row. */
export async function upgradeBrokers(network: SteppedNetwork): Promise<void> {
  await network.runFor(2);
  await storeConfigurations(network);
  await network.runFor(2);
}

/** Deploys both brokers, and runs none of their waiting work. A client refuses an old broker. */
export async function storeConfigurations(network: SteppedNetwork): Promise<void> {
  for (const broker of brokers) await network.deploy(broker, "Update");
}

/** Connects a client that consumes the queues. Closing it sends its receipts. */
export async function startConsumers(
  network: SteppedNetwork,
  broker: Broker,
  queues: readonly string[],
): Promise<{ readonly inbox: Inbox; readonly problems: unknown[]; close(): Promise<void> }> {
  const inbox: Inbox = {};
  const problems: unknown[] = [];
  const connection = await network.connect(broker, {
    onProblem: (problem) => problems.push(problem),
  });
  for (const queue of queues)
    await network.runDuring(connection.consume(queue, collectInto(inbox, queue)));
  return { inbox, problems, close: () => network.runDuring(connection.close()) };
}

/** Lists each queue's texts, with any `recovery`. Only those of a FIFO queue keep their order. */
export function listTexts(inbox: Inbox): Record<string, string[]> {
  const entries = Object.entries(inbox).map(([queue, messages]) => {
    const texts = messages.map(({ text, recovery }) => (recovery ? `${text}: ${recovery}` : text));
    return [queue, queue.endsWith(".fifo") ? texts : texts.sort()];
  });
  return Object.fromEntries(entries);
}

/** Asserts that each message has the id that was recorded under its text. */
export function expectOriginalIds(messages: readonly SpanMqMessage[], ids: SentIds): void {
  expect(messages.map(({ id }) => id)).toEqual(messages.map(({ text }) => ids[text]));
}

/** Empties a queue, as a plain consumer would. */
export async function takeBodies(
  network: SteppedNetwork,
  broker: Broker,
  name: string,
): Promise<unknown[]> {
  const messages = await takeAll(network.clients(broker).sqs, queueUrl(broker, name));
  return messages.map(({ Body }) => Body);
}
