import { readFileSync } from "node:fs";
import { startDelayProxy } from "../harness/delay-proxy.ts";
import { until } from "../harness/until.ts";
import type { BenchmarkBroker } from "./broker.ts";
import type { Contender, PortName, RunningBridge } from "./contenders.ts";

/** A broker, or the stand-in for SQS. */
interface Target extends Partial<Record<PortName, number>>, Pick<BenchmarkBroker, "pid" | "empty"> {
  readState(): Promise<{ readonly depth: number }>;
}

export interface Run {
  readonly source: BenchmarkBroker;
  readonly target: Target;
  /** Added between the bridge and the target broker. */
  readonly roundTripMs: number;
  /** The size of the backlog that each round moves. */
  readonly messages: number;
  readonly bytes: number;
  /** The measured rounds, which follow the bridge's warm-up. */
  readonly rounds: number;
}

export interface Round {
  readonly messagesPerSecond: number;
  /** The most messages that the source had delivered without an acknowledgement. */
  readonly peakUnacknowledged: number;
  /** Per message, for the bridge's process, the source and the target. */
  readonly cpuMicroseconds: readonly number[];
  /** Of the bridge's process, since it started. */
  readonly peakMegabytes: number | undefined;
}

/** Linux reports CPU time in hundredths of a second. */
const microsecondsPerTick = 10_000;

/** Starts one bridge, and returns its measured rounds. */
export async function measureBridge(contender: Contender, run: Run): Promise<Round[]> {
  const { source, target, roundTripMs } = run;
  const targetPort = target[contender.port];
  if (targetPort === undefined) throw new Error(`The target has no ${contender.port}.`);
  const proxy = roundTripMs ? await startDelayProxy(targetPort, roundTripMs) : undefined;
  const bridge = await contender.start(source, proxy?.port ?? targetPort);
  try {
    await until(async () => {
      bridge.checkRunning?.();
      return (await source.readState()).consumers === (contender.consumers ?? 1);
    }, "the bridge connects");
    for (let round = 0; round < contender.warmUpRounds; round++) await moveBacklog(bridge, run);
    const rounds: Round[] = [];
    while (rounds.length < run.rounds) rounds.push(await moveBacklog(bridge, run));
    return rounds;
  } catch (cause) {
    throw new Error(`${contender.name} failed at ${roundTripMs} ms.`, { cause });
  } finally {
    await bridge.kill();
    await until(async () => (await source.readState()).consumers === 0, "the bridge disconnects");
    proxy?.close();
  }
}

/** Times one backlog until the target has it and the source is empty, then checks each message. */
async function moveBacklog(bridge: RunningBridge, run: Run): Promise<Round> {
  const { source, target, messages } = run;
  await source.fill(messages, run.bytes);
  const pids = [bridge.pid, source.pid, target.pid];
  const cpuBefore = pids.map(readCpuMicroseconds);
  const start = performance.now();
  await source.resume();
  let peakUnacknowledged = 0;
  await until(async () => {
    bridge.checkRunning?.();
    const { depth, unacknowledged } = await source.readState();
    peakUnacknowledged = Math.max(peakUnacknowledged, unacknowledged);
    return depth === 0 && (await target.readState()).depth >= messages;
  }, "the target has every message");
  const seconds = (performance.now() - start) / 1000;
  const cpuMicroseconds = pids.map(
    (pid, index) => (readCpuMicroseconds(pid) - (cpuBefore[index] ?? 0)) / messages,
  );

  const { total, distinct } = await target.empty();
  if (total !== messages || distinct !== messages)
    throw new Error(`Of ${messages} messages, the target has ${distinct}, in ${total} copies.`);
  const peakMegabytes = bridge.pid === undefined ? undefined : readPeakMegabytes(bridge.pid);
  const messagesPerSecond = messages / seconds;
  return { messagesPerSecond, peakUnacknowledged, cpuMicroseconds, peakMegabytes };
}

function readCpuMicroseconds(pid: number | undefined): number {
  if (pid === undefined) return 0;
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  const [userTicks, systemTicks] = fields.slice(11);
  return (Number(userTicks) + Number(systemTicks)) * microsecondsPerTick;
}

function readPeakMegabytes(pid: number): number {
  const kibibytes = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
  return (Number(kibibytes) * 1024) / 1e6;
}
