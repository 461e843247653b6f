import type { OrderResult } from "../support/histories/order-gate.ts";
import type { Cell } from "./cells.ts";
import {
  findViolations,
  type ScenarioKind,
  type ScenarioResult,
  type Violation,
} from "./invariants.ts";
import type { Tally } from "./ledger.ts";

/** Message counts for one path in one mode. */
type Count = { readonly [K in keyof Omit<Tally, "excused">]: number } & Pick<Tally, "excused">;

/** The combined results of many scenarios. */
export interface Report {
  readonly runs: number;
  /** Message counts by path and mode. */
  readonly paths: Readonly<Record<Cell, Count>>;
  readonly order: readonly OrderResult[];
  /** Scenarios that violated an invariant. Reproduce one with `--runs 1 --seed S`. */
  readonly broken: readonly {
    readonly kind: ScenarioKind;
    readonly seed: number;
    readonly violations: readonly Violation[];
  }[];
  /** The number of injected faults, by fault × port × path. */
  readonly faultCounts: Readonly<Record<string, number>>;
}

function plus(a: number | undefined, b: number): number {
  return (a ?? 0) + b;
}

function mergeRecords<V>(
  first: Readonly<Record<string, V>>,
  second: Readonly<Record<string, V>>,
  add: (a: V | undefined, b: V) => V,
) {
  const sum: Record<string, V> = { ...first };
  for (const [key, value] of Object.entries(second)) sum[key] = add(sum[key], value);
  return sum;
}

function toCounts({ sent, delivered, lost, duplicated, outOfOrder, stuck, excused }: Tally): Count {
  return {
    sent,
    delivered,
    lost: lost.length,
    duplicated: duplicated.length,
    outOfOrder: outOfOrder.length,
    stuck: stuck.length,
    excused,
  };
}

function addCounts(a: Count | undefined, b: Count): Count {
  return a === undefined
    ? b
    : {
        sent: a.sent + b.sent,
        delivered: a.delivered + b.delivered,
        lost: a.lost + b.lost,
        duplicated: a.duplicated + b.duplicated,
        outOfOrder: a.outOfOrder + b.outOfOrder,
        stuck: a.stuck + b.stuck,
        excused: mergeRecords<number>(
          a.excused as Record<string, number>,
          b.excused as Record<string, number>,
          plus,
        ),
      };
}

export const emptyReport: Report = { runs: 0, paths: {}, order: [], broken: [], faultCounts: {} };

/** Combines the scenario results of one run. */
export function buildReport(results: readonly ScenarioResult[]): Report {
  return results
    .map(toReport)
    .reduce((sum, report) => ({ ...mergeReports(sum, report), runs: 1 }), emptyReport);
}

function toReport(result: ScenarioResult): Report {
  const { kind, seed, tallies, faultCounts, order } = result;
  const violations = findViolations(result);
  return {
    runs: 1,
    paths: Object.fromEntries([...tallies].map(([cell, tally]) => [cell, toCounts(tally)])),
    order: order ? [order] : [],
    broken: violations.length > 0 ? [{ kind, seed, violations }] : [],
    faultCounts: Object.fromEntries(faultCounts),
  };
}

export function mergeReports(first: Report, second: Report): Report {
  return {
    runs: first.runs + second.runs,
    paths: mergeRecords(first.paths, second.paths, addCounts),
    order: [...first.order, ...second.order],
    broken: [...first.broken, ...second.broken],
    faultCounts: mergeRecords(first.faultCounts, second.faultCounts, plus),
  };
}
