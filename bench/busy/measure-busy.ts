import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildBundle } from "../functions/bundle.ts";
import { limits } from "../limits.ts";
import type { Figure } from "../model/figures.ts";
import { type BusyOptions, type CaseName, caseNames } from "./cases.ts";
import { type PlainTraffic, runFold, runFoldInBundle } from "./folds.ts";
import { type Mix, mainMix } from "./mix.ts";
import { runMixFolds, runMixInBundle, runMixPromotion } from "./mix-scenarios.ts";
import { measureReplays } from "./replay.ts";
import { runBundle, runFifoBacklog, runLateCopies, runQueue, runTopic } from "./scenarios.ts";

type Log = (line: string) => void;
type QueueResult = Awaited<ReturnType<typeof runQueue>>;

/** Messages a second. The second is ten times the first, and the last is the standby's ceiling. */
const rates = [100, 1_000, 2_000] as const;
const hour = { name: "an hour", minutes: 60 };
/** The last half hour is left out, so that no copy expires during the promotion. */
const retention = { name: "15 days", minutes: 15 * 24 * 60 - 30 };
/** The time for one old page is an average over pages with this many messages in all. */
const sampledMessages = 600_000;
const fifoPerSecond = 1_000;
const fifoMinutes = [5, 50] as const;

const busyQueue = { kind: "queue", perSecond: 2_000, minutes: 3 } as const;
const ceilings = {
  "2000 queues": { ...busyQueue, minutes: 2, queues: 2_000 },
  "3000 queues": { ...busyQueue, minutes: 2, queues: 3_000 },
  "bodies of 20 KB": { ...busyQueue, perSecond: 500, bodyBytes: 20_000 },
} satisfies Record<string, PlainTraffic>;
/** A fold that has not finished by then has lost its invocation. */
const foldLimitMs = 120_000;
/** Up to this rate, the mix has few enough scheduled messages to run its promotion to the end. */
const maxWholePerSecond = 100;
const kindNames = { queue: "queues", fifo: "FIFO queues", topic: "subscriptions" };

/** Measures a standby whose primary was busy. docs/design/benchmarks.md explains the method. */
export async function measureBusy(
  { cases = caseNames, rate = mainMix.perSecond }: BusyOptions,
  log: Log,
): Promise<Figure[]> {
  using cleanUp = new DisposableStack();
  const folder = mkdtempSync(join(tmpdir(), "spanmq-busy-"));
  cleanUp.defer(() => rmSync(folder, { recursive: true }));
  const bundle = await buildBundle("functions/standby.entry.ts", folder);
  const mix = { ...mainMix, perSecond: rate };
  const measures: Record<CaseName, () => Promise<Figure[]>> = {
    "mix-folds": () => measureMixFolds(bundle, mix, log),
    "mix-promotion": () => measureMixPromotion(mix, log),
    queue: () => measureQueues(bundle, log),
    topic: () => measureTopics(log),
    ceilings: () => measureCeilings(bundle, log),
    fifo: () => measureFifoBacklogs(bundle, log),
    small: () => measureSmallStandby(bundle, log),
    replay: () => measureReplays(log),
  };
  const figures: Figure[] = [];
  for (const name of cases) figures.push(...(await measures[name]()));
  return figures;
}

async function measureMixFolds(bundle: string, mix: Mix, log: Log): Promise<Figure[]> {
  const name = `the mix, ${mix.perSecond} a second`;
  log(`modelling a busy standby: ${name}, folds`);
  const folds = await runMixFolds(mix, 3, log);
  const figures = folds.flatMap(({ foldMs, cpuMs, calls }, index): Figure[] => [
    { ...toSeconds(`${name}: fold ${index + 1}`, foldMs), atMost: limits.busyFoldSeconds },
    toSeconds(`${name}: fold ${index + 1}, CPU in the model`, cpuMs),
    { what: `${name}: fold ${index + 1}, requests to S3`, value: calls, unit: "calls" },
  ]);
  if (!Number.isFinite(folds[0]?.foldMs)) return figures;
  const { cpuMs, megabytes } = await runMixInBundle(bundle, mix, log);
  return [
    ...figures,
    toSeconds(`${name}: fold 1, CPU in the bundle`, cpuMs),
    toMemory(`${name}: fold 1, peak memory`, megabytes),
  ];
}

async function measureMixPromotion(mix: Mix, log: Log): Promise<Figure[]> {
  const name = `the mix, ${mix.perSecond} a second`;
  log(`modelling a busy standby: ${name}, a promotion`);
  const isWhole = mix.perSecond <= maxWholePerSecond;
  const { due, endMs, scheduled } = await runMixPromotion(mix, { isWhole }, log);
  const figures = (["queue", "fifo", "topic"] as const).flatMap((kind): Figure[] => [
    {
      ...toSeconds(`${name}: ${kindNames[kind]}, first due message`, due[kind].firstMs),
      ...(kind !== "topic" && { atMost: limits.busyFirstSeconds }),
    },
    {
      ...toSeconds(`${name}: ${kindNames[kind]}, last of ${due[kind].messages}`, due[kind].lastMs),
      ...(kind === "topic" && { atMost: limits.busyRecentEventsSeconds }),
    },
  ]);
  if (!isWhole) return figures;
  return [...figures, toSeconds(`${name}: the end, after ${scheduled} scheduled messages`, endMs)];
}

async function measureQueues(bundle: string, log: Log): Promise<Figure[]> {
  const figures: Figure[] = [];
  const cpuMs: number[] = [];
  for (const perSecond of rates) {
    const name = `a queue, ${perSecond} a second`;
    log(`modelling a busy standby: ${name}`);
    const short = await runQueue({ perSecond, minutes: hour.minutes }, log);
    const long = await runQueue({ perSecond, minutes: retention.minutes }, log);
    // A bundle has no timeout, so it must not get a fold that the model could not finish.
    const used = Number.isFinite(long.foldMs)
      ? await runBundle(bundle, { kind: "queue", perSecond, minutes: retention.minutes }, log)
      : { megabytes: Infinity, cpuMs: Infinity };
    const pages = countSampledPages(perSecond);
    const lateCopyMs = await runLateCopies({ perSecond, minutes: 2 * pages }, pages, log);
    cpuMs.push(long.foldCpuMs);
    figures.push(
      ...describeQueue(`${name}, ${hour.name}`, short),
      ...describeQueue(`${name}, ${retention.name}`, long),
      {
        what: `${name}: the first message after ${retention.name}, relative to ${hour.name}`,
        value: long.firstMs / short.firstMs,
        unit: "times",
        atMost: limits.busyHistoryRatio,
      },
      toSeconds(`${name}: the fold's CPU in the model`, long.foldCpuMs),
      toSeconds(`${name}: the fold's CPU in the bundle`, used.cpuMs),
      toMemory(`${name}: the fold's peak memory`, used.megabytes),
      toSeconds(`${name}: the fold of a late copy`, lateCopyMs),
    );
  }
  return [
    ...figures,
    {
      what: "the fold's CPU for ten times the traffic",
      value: Number(cpuMs[1]) / Number(cpuMs[0]),
      unit: "times",
      atMost: limits.busyFoldRatio,
    },
    {
      what: "the fold's CPU for twice that again",
      value: Number(cpuMs[2]) / Number(cpuMs[1]),
      unit: "times",
      atMost: limits.busyDoubledFoldRatio,
    },
  ];
}

function describeQueue(name: string, result: QueueResult): Figure[] {
  return [
    { ...toSeconds(`${name}: a minute's fold`, result.foldMs), atMost: limits.busyFoldSeconds },
    { ...toSeconds(`${name}: first message`, result.firstMs), atMost: limits.busyFirstSeconds },
    toSeconds(`${name}: last of ${result.messages} messages`, result.lastMs),
  ];
}

async function measureTopics(log: Log): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const perSecond of rates) {
    const name = `a topic, ${perSecond} a second`;
    log(`modelling a busy standby: ${name}`);
    const size = { perSecond, minutes: retention.minutes };
    const { recentMs, pageMs } = await runTopic(size, countSampledPages(perSecond), log);
    figures.push(
      {
        ...toSeconds(`${name}, ${retention.name}: recent events`, recentMs),
        atMost: limits.busyRecentEventsSeconds,
      },
      ...[hour, retention].map((history) =>
        toSeconds(`${name}, ${history.name}: whole scan, extrapolated`, pageMs * history.minutes),
      ),
    );
  }
  return figures;
}

async function measureCeilings(bundle: string, log: Log): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [kind, plain] of Object.entries<PlainTraffic>(ceilings)) {
    const name = `${kind}, ${plain.perSecond} a second`;
    log(`modelling a busy standby: ${name}`);
    const { foldMs, calls } = await runFold(plain, foldLimitMs, log);
    figures.push(
      { ...toSeconds(`${name}: a minute's fold`, foldMs), atMost: limits.busyFoldSeconds },
      { what: `${name}: the fold's requests to S3`, value: calls, unit: "calls" },
    );
    // Most of this fold is requests, so the bundle checks what the model charges for them.
    if (plain !== ceilings["2000 queues"] || !Number.isFinite(foldMs)) continue;
    const { cpuMs, megabytes } = await runFoldInBundle(bundle, plain, log);
    figures.push(
      toSeconds(`${name}: the fold's CPU in the bundle`, cpuMs),
      toMemory(`${name}: the fold's peak memory`, megabytes),
    );
  }
  const { foldMs } = await runFold({ ...ceilings["2000 queues"], behindMinutes: 2 }, 300_000, log);
  // Only here are the pages so large that their late entries go beside them.
  const name = `the mix in one queue, ${mainMix.perSecond} a second`;
  log(`modelling a busy standby: ${name}`);
  const [fold] = await runMixFolds({ ...mainMix, destinations: { queue: 1 }, renewals: 1 }, 1, log);
  return [
    ...figures,
    toSeconds("2000 queues: catching up after a missed fold", foldMs),
    {
      ...toSeconds(`${name}: a minute's fold`, Number(fold?.foldMs)),
      atMost: limits.busyFoldSeconds,
    },
  ];
}

async function measureFifoBacklogs(bundle: string, log: Log): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const minutes of fifoMinutes) {
    const name = `a FIFO backlog of ${60 * fifoPerSecond * minutes}`;
    log(`modelling a busy standby: ${name}`);
    const size = { perSecond: fifoPerSecond, minutes };
    const { readMs, firstMs } = await runFifoBacklog(size, log);
    figures.push(
      { ...toSeconds(`${name}: a step's reading`, readMs), atMost: limits.fifoReadSeconds },
      toSeconds(`${name}: first message`, firstMs),
    );
    const { megabytes } = await runBundle(bundle, { ...size, kind: "fifo" }, log);
    figures.push(toMemory(`${name}: a step's peak memory`, megabytes));
  }
  return figures;
}

/** Measures the smallest `standbyMemorySize`, at its published traffic and nearly its largest FIFO backlog. */
async function measureSmallStandby(bundle: string, log: Log): Promise<Figure[]> {
  const queue = { memoryMb: 512, perSecond: 500, minutes: 24 * 60 };
  const fifo = { ...queue, perSecond: fifoPerSecond, minutes: 14 };
  const name = `${queue.memoryMb} MB, a queue, ${queue.perSecond} a second`;
  const fifoName = `${fifo.memoryMb} MB, a FIFO backlog of ${60 * fifo.perSecond * fifo.minutes}`;
  log(`modelling a busy standby: ${queue.memoryMb} MB`);
  const recovery = await runQueue(queue, log);
  const fold = await runBundle(
    bundle,
    { ...queue, kind: "queue", minutes: retention.minutes },
    log,
  );
  const { readMs, firstMs } = await runFifoBacklog(fifo, log);
  const step = await runBundle(bundle, { ...fifo, kind: "fifo" }, log);
  const atMost = limits.smallStandbyMegabytes;
  return [
    ...describeQueue(`${name}, a day`, recovery),
    { ...toMemory(`${name}, ${retention.name}: the fold's peak memory`, fold.megabytes), atMost },
    { ...toSeconds(`${fifoName}: a step's reading`, readMs), atMost: limits.fifoReadSeconds },
    toSeconds(`${fifoName}: first message`, firstMs),
    { ...toMemory(`${fifoName}: a step's peak memory`, step.megabytes), atMost },
  ];
}

function countSampledPages(perSecond: number): number {
  return sampledMessages / (60 * perSecond);
}

function toSeconds(what: string, ms: number): Figure {
  return { what, value: ms / 1_000, unit: "s" };
}

function toMemory(what: string, megabytes: number): Figure {
  return { what, value: megabytes, unit: "MB", atMost: limits.standbyMegabytes };
}
