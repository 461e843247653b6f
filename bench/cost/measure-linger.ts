import { batch } from "../harness/queues.ts";
import { limits } from "../limits.ts";
import type { Figure } from "../model/figures.ts";
import { measureLinkCost } from "./measure-cost.ts";

/** Compares independent sends that linger with sends that the application batches itself. */
export async function measureLinger(log: (line: string) => void): Promise<Figure[]> {
  const name = "200 independent sends a second, lingerMs 50";
  const batched = await measureLinkCost({ name: "Batched", batchSize: batch }, log);
  const { ingressSendsPerMessage, dollars } = await measureLinkCost(
    { name, batchSize: 1, sendsPerSecond: 200, hasRandomGaps: true, lingerMs: 50 },
    log,
  );
  return [
    {
      what: `${name}: size of a call`,
      value: 1 / ingressSendsPerMessage,
      unit: "messages",
      atLeast: limits.lingerBatchSize,
    },
    {
      what: `${name}: $${dollars.toFixed(2)} a million, relative to the batched price`,
      value: dollars / batched.dollars,
      unit: "times",
      atMost: limits.lingerPriceRatio,
    },
  ];
}
