interface Limits<T> {
  readonly maxItems: number;
  readonly maxWeight?: number;
  weigh?(item: T): number;
}

/** Splits items in order. An item that is heavier than the limit gets a batch of its own. */
export function toBatches<T>(
  items: readonly T[],
  { maxItems, maxWeight = 0, weigh = () => 0 }: Limits<T>,
): T[][] {
  const batches: T[][] = [];
  let weight = 0;
  for (const item of items) {
    const batch = batches.at(-1);
    weight += weigh(item);
    if (batch && batch.length < maxItems && weight <= maxWeight) batch.push(item);
    else {
      batches.push([item]);
      weight = weigh(item);
    }
  }
  return batches;
}

/** Maps `concurrency` items at a time. Throws only when all started work has ended. */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  concurrency: number,
  map: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  for (const batch of toBatches(items, { maxItems: concurrency }))
    for (const result of await Promise.allSettled(batch.map(map))) {
      if (result.status === "rejected") throw result.reason;
      results.push(result.value);
    }
  return results;
}
