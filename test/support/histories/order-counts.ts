import { isReported, type OrderCause } from "./order-risks.ts";

export interface CauseCount {
  /** The runs in which the cause excused a message in advance. */
  readonly runsAtRisk: number;
  /** The runs in which such a message was really overtaken. */
  readonly runsReordered: number;
  readonly messagesOvertaken: number;
}

export type OrderCounts = Readonly<Partial<Record<OrderCause, CauseCount>>>;

/** For each cause, the highest permitted percentage of runs. An unlisted cause has 0. */
export type OrderCeilings = Readonly<
  Partial<Record<OrderCause, Omit<CauseCount, "messagesOvertaken">>>
>;

/** Counts one run. `overtakes` has the cause of each overtaken message. */
export function countOrder(
  risks: readonly OrderCause[],
  overtakes: readonly OrderCause[],
): OrderCounts {
  const counts: Partial<Record<OrderCause, CauseCount>> = {};
  for (const cause of risks) {
    const messagesOvertaken = overtakes.filter((each) => each === cause).length;
    counts[cause] = {
      runsAtRisk: 1,
      runsReordered: Math.min(1, messagesOvertaken),
      messagesOvertaken,
    };
  }
  return counts;
}

/** Chooses which of a message's risks to count: the first reported one, or else the first. */
export function chooseCause(risks: readonly OrderCause[]): OrderCause | undefined {
  return risks.find(isReported) ?? risks[0];
}

export function addOrderCounts(first: OrderCounts, second: OrderCounts): OrderCounts {
  const sum = { ...first };
  for (const [cause, count] of listCounts(second)) {
    const { runsAtRisk = 0, runsReordered = 0, messagesOvertaken = 0 } = sum[cause] ?? {};
    sum[cause] = {
      runsAtRisk: runsAtRisk + count.runsAtRisk,
      runsReordered: runsReordered + count.runsReordered,
      messagesOvertaken: messagesOvertaken + count.messagesOvertaken,
    };
  }
  return sum;
}

/**
 * Describes each count that is above its ceiling. Risks have a ceiling as well as reorderings,
 * because a broker could otherwise switch off the order check by reporting all the time.
 */
export function findExceededCeilings(
  counts: OrderCounts,
  runs: number,
  ceilings: OrderCeilings,
): readonly string[] {
  return listCounts(counts).flatMap(([cause, count]) =>
    (["runsAtRisk", "runsReordered"] as const).flatMap((field) => {
      const percent = ceilings[cause]?.[field] ?? 0;
      return count[field] > addSamplingMargin((percent / 100) * runs)
        ? [`${cause}: ${field} is ${count[field]} of ${runs}, and the ceiling is ${percent}%`]
        : [];
    }),
  );
}

/** Adds three standard deviations and two runs, so that chance alone almost never fails a check. */
function addSamplingMargin(expectedRuns: number): number {
  return expectedRuns + 3 * Math.sqrt(expectedRuns) + 2;
}

function listCounts(counts: OrderCounts): readonly [OrderCause, CauseCount][] {
  return Object.entries(counts) as [OrderCause, CauseCount][];
}
