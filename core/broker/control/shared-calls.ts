import type { StateStore } from "../../model/state-store.ts";
import type { ControlPorts } from "../control-ports.ts";
import { bumpBuckets } from "./demand/publish.ts";

type Read = readonly [key: string, start: () => Promise<unknown>];

/**
 * Returns the ports for many concurrent reconciliations. Their writes of the demand's root row would
 * conflict, and their many reads would use up the function's CPU, so they share both. Those
 * that lead to the same destination would compete for its lease, so they share its run too.
 */
export function withSharedCalls(ports: ControlPorts): ControlPorts {
  const { stateStore } = ports;
  const joinReads = groupCalls(startReads);
  const share = async (...read: Read) => (await joinReads(read)).get(read[0]);
  const shared: StateStore = {
    ...stateStore,
    read: (...key) => share(`read ${JSON.stringify(key)}`, () => stateStore.read(...key)) as never,
    list: (...key) => share(`list ${JSON.stringify(key)}`, () => stateStore.list(...key)) as never,
  };
  const bumpBucket = groupCalls((buckets: string[]) => bumpBuckets(ports, buckets));
  const runners = new Map<string, (item: undefined) => Promise<unknown>>();
  function shareRun<T>(key: string, run: () => Promise<T>): Promise<T> {
    const join = runners.get(key) ?? groupCalls(run);
    runners.set(key, join);
    return join(undefined) as Promise<T>;
  }
  return { ...ports, stateStore: shared, bumpBucket, shareRun };
}

/** Calls that arrive during a run share the next one, so no caller gets an earlier run's result. */
function groupCalls<T, R>(run: (items: T[]) => Promise<R>): (item: T) => Promise<R> {
  const waiting: T[] = [];
  const runWaiting = (): Promise<R> => run(waiting.splice(0));
  let latest: Promise<unknown> = Promise.resolve();
  return (item) => {
    if (waiting.push(item) === 1) latest = latest.then(runWaiting, runWaiting);
    return latest as Promise<R>;
  };
}

/** Starts each distinct read once. The table's reader sends rows that start together in one call. */
async function startReads(reads: Read[]): Promise<Map<string, Promise<unknown>>> {
  const started = new Map([...new Map(reads)].map(([key, start]) => [key, start()]));
  await Promise.allSettled(started.values());
  return started;
}
