/** Seeds property tests and injected faults. It is fixed, so a failure can be repeated. */
export const seed = Number(process.env.SPANMQ_SEED || 1);

if (!Number.isSafeInteger(seed))
  throw new Error(`SPANMQ_SEED must be a whole number, not "${process.env.SPANMQ_SEED}".`);

/** Lists `SPANMQ_RUNS` seeds that count from `seed`, or those in `SPANMQ_SEEDS`, such as "1 17 86". */
export function listSeeds(defaultRuns: number): number[] {
  const { SPANMQ_SEEDS, SPANMQ_RUNS } = process.env;
  if (SPANMQ_SEEDS) return SPANMQ_SEEDS.split(" ").map(Number);
  return Array.from({ length: Number(SPANMQ_RUNS || defaultRuns) }, (_, index) => seed + index);
}
