import { createSeededRandom } from "../hostile/random.ts";

/** How stale the message counts are. SQS documents a lag of up to a minute. */
export interface DepthLag {
  /** The age of every count that the product reads. With a seed, the greatest age. @default 0 */
  readonly depthLagMs?: number;
  /** Draws an age for each reading, so a count can be older than the one read before it. */
  readonly depthLagSeed?: number;
}

/** Gives half of all seeds exact counts, a quarter a minute's lag and a quarter a varying lag. */
export function drawDepthLag(seed: number): DepthLag {
  const draw = createSeededRandom(seed)("depth lag");
  if (draw < 0.5) return {};
  return draw < 0.75 ? { depthLagMs: 60_000 } : { depthLagMs: 60_000, depthLagSeed: seed };
}

/** The fields of a message that decide which count includes it. */
export interface CountedMessage {
  readonly visibleAt: number;
  readonly receiveCount: number;
}

/** What a queue held until it changed at `until`. */
interface Snapshot {
  readonly until: number;
  readonly messages: readonly CountedMessage[];
}

/** Remembers what each queue held during the last `depthLagMs`. */
export function createDepthHistory(now: () => number, { depthLagMs = 0, depthLagSeed }: DepthLag) {
  const snapshots = new Map<string, readonly Snapshot[]>();
  const random = depthLagSeed === undefined ? undefined : createSeededRandom(depthLagSeed);

  /** A quarter of the readings are exact and a quarter have the full lag. */
  const drawAgeMs = (arn: string): number =>
    random ? depthLagMs * Math.min(1, Math.max(0, 2 * random(arn) - 0.5)) : depthLagMs;

  return {
    /** Call it before each change to the queue. */
    record(arn: string, messages: readonly CountedMessage[]): void {
      const known = snapshots.get(arn) ?? [];
      if (depthLagMs === 0 || known.at(-1)?.until === now()) return;
      const copies = messages.map(({ visibleAt, receiveCount }) => ({ visibleAt, receiveCount }));
      const recent = known.filter(({ until }) => until > now() - depthLagMs);
      snapshots.set(arn, [...recent, { until: now(), messages: copies }]);
    },
    forget: (arn: string): void => void snapshots.delete(arn),
    /** Picks the time that a reading describes, and returns what the queue held then. */
    read(arn: string, current: readonly CountedMessage[]) {
      const time = now() - drawAgeMs(arn);
      const snapshot = snapshots.get(arn)?.find(({ until }) => until > time);
      return { time, messages: snapshot?.messages ?? current };
    },
  };
}
