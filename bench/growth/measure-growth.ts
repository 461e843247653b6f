import { limits } from "../limits.ts";
import type { Figure } from "../model/figures.ts";
import { countBusyReaders } from "./busy-readers.ts";
import { type Dimension, dimensions, meshBrokers } from "./dimensions.ts";
import { measureUpkeep, type Upkeep } from "./upkeep.ts";

const factor = 10;
const measures = [
  ["calls", "calls a minute"],
  ["readUnits", "read units a minute"],
  ["longestTickMs", "ms of the longest tick"],
] as const;

/** Multiplies one dimension of a simulated network at a time, and compares the brokers' upkeep. */
export async function measureGrowth(log: (line: string) => void): Promise<readonly Figure[]> {
  const figures: Figure[] = [];
  for (const dimension of dimensions) {
    log(`multiplying the ${dimension.name} by ${factor}`);
    const before = await measureUpkeep(dimension, dimension.size);
    const after = await measureUpkeep(dimension, factor * dimension.size);
    if (dimension === meshBrokers) figures.push(...(await describeMesh(after)));
    figures.push(...compare(dimension, before, after));
  }
  return figures;
}

function compare(dimension: Dimension, before: Upkeep, after: Upkeep): Figure[] {
  const { name, size, countWork = (count) => count, countBrokers = () => 1 } = dimension;
  const workRatio = countWork(factor * size) / countWork(size);
  // A tick does only its own broker's share of the work.
  const tickRatio = (workRatio * countBrokers(size)) / countBrokers(factor * size);
  return measures.map(([key, label]) => ({
    what:
      `${size} to ${factor * size} ${name}: ` +
      `${Math.round(before[key])} to ${Math.round(after[key])} ${label}`,
    value: after[key] / before[key],
    unit: "times",
    atMost: key === "longestTickMs" ? tickRatio : workRatio,
  }));
}

async function describeMesh({ net, readUnits }: Upkeep): Promise<Figure[]> {
  const mesh = `a mesh of ${net.brokers().length} brokers`;
  return [
    {
      what: `an idle minute in ${mesh}`,
      value: readUnits,
      unit: "read units",
      atMost: limits.idleMeshReadUnits,
    },
    {
      what: `busy functions and consumers before a row throttles, in ${mesh}`,
      value: await countBusyReaders(net),
      unit: "readers",
      atLeast: limits.busyReaders,
    },
  ];
}
