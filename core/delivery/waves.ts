import { invariant } from "../invariant.ts";

/** An item with a FIFO message group. An item without one is independent of all others. */
interface Grouped {
  readonly group?: string;
}

interface WaveOptions<T, R> {
  /** True if this result prevents the rest of its group from being processed. */
  readonly blocksGroup: (result: R) => boolean;
  /** Returns the result for an item that is skipped because its group is blocked. */
  readonly onBlocked: (item: T, blocker: R) => R;
  /** Checked after each wave. */
  readonly hasTimeLeft: () => boolean;
  /** Returns the result for an item that is skipped because time ran out. */
  readonly onOutOfTime: (item: T) => R;
  /**
   * Processes consecutive items of one group, in order, faster than a wave for each. Returns the
   * results of as many leading items as it started, possibly none. If one blocks, so must all
   * later ones.
   */
  readonly processRun?: ((run: readonly T[]) => Promise<readonly R[]>) | undefined;
}

/** Limits how long a routing decision is used, and how many messages a pack has. */
const maxRunLength = 10;

/**
 * Processes a batch without breaking FIFO order. The first wave has the first item of every group,
 * the second wave the second item, and so on. No item overtakes an earlier one of its group that
 * failed or was skipped, and other groups continue. Results are in input order.
 *
 * Once only one group is left, waves have no calls to share, so its items go to `processRun`.
 */
export async function processInWaves<T extends Grouped, R>(
  items: readonly T[],
  processWave: (wave: readonly T[]) => Promise<readonly R[]>,
  { blocksGroup, onBlocked, hasTimeLeft, onOutOfTime, processRun }: WaveOptions<T, R>,
): Promise<readonly R[]> {
  const results = new Map<T, R>();
  let groups = [...Map.groupBy(items, ({ group }, index) => group ?? index).values()];
  let mayTryRun = true;

  /** Returns false if no item was processed. */
  async function tryRun([group = [], ...otherGroups]: readonly T[][]): Promise<boolean> {
    if (!processRun || !mayTryRun || otherGroups.length > 0 || group.length < 2) return false;
    const run = group.slice(0, maxRunLength);
    const runResults = await processRun(run);
    invariant?.(
      runResults
        .slice(0, -1)
        .every((result, at) => !blocksGroup(result) || blocksGroup(runResults[at + 1] as R)),
      "nothing passes a blocked item",
    );
    for (const [index, result] of runResults.entries()) results.set(run[index] as T, result);
    // A run that ends early has wasted work on its other items. Do not repeat that for each item.
    mayTryRun = runResults.length === run.length;
    return runResults.length > 0;
  }

  /** Returns the items of a group that still have no result, after skipping those that must wait. */
  function listRemaining(group: readonly T[]): T[] {
    const later = group.filter((item) => !results.has(item));
    const lastResult = results.get(group[group.length - later.length - 1] as T) as R;
    if (!blocksGroup(lastResult)) return later;
    for (const item of later) results.set(item, onBlocked(item, lastResult));
    return [];
  }

  while (groups.length > 0) {
    if (!(await tryRun(groups))) {
      const wave = groups.flatMap(([first]) => first ?? []);
      const waveResults = await processWave(wave);
      invariant?.(waveResults.length === wave.length, "each item has a result");
      for (const [index, item] of wave.entries()) results.set(item, waveResults[index] as R);
    }
    groups = groups.map(listRemaining).filter((group) => group.length > 0);
    if (!hasTimeLeft()) break;
  }
  for (const item of groups.flat()) results.set(item, onOutOfTime(item));
  return items.map((item) => results.get(item) as R);
}
