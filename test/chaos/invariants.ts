import type { OrderResult } from "../support/histories/order-gate.ts";
import { type Cell, isFifo, usesOnce } from "./cells.ts";
import type { FaultCounts } from "./fault-injector.ts";
import type { Tally } from "./ledger.ts";

/** The result of one scenario after recovery. */
export interface ScenarioResult {
  readonly kind: ScenarioKind;
  readonly seed: number;
  readonly tallies: ReadonlyMap<Cell, Tally>;
  readonly faultCounts: FaultCounts;
  /** Bodies in a source's dead-letter queue although no fault used up their receives. */
  readonly exhausted: readonly string[];
  /** The reasons why a deployment that removes drained resources was rejected. */
  readonly refused?: readonly string[];
  /** Without this, any reordering is a violation. */
  readonly order?: OrderResult;
}

export type ScenarioKind = "network" | "handover" | "bridge" | "mesh";

export interface Violation {
  readonly invariant: string;
  readonly bodies: readonly string[];
}

function isAtMostOnce(cell: Cell): boolean {
  return cell.endsWith(".AT_MOST_ONCE");
}

interface Invariant {
  readonly invariant: string;
  readonly broken: (cell: Cell, tally: Tally, order?: OrderResult) => readonly string[];
}

const invariants: readonly Invariant[] = [
  {
    invariant: "no message is lost except in AT_MOST_ONCE",
    broken: (cell, { lost }) => (isAtMostOnce(cell) ? [] : lost),
  },
  {
    invariant: "duplicates occur only in a documented window",
    broken: (cell, { duplicated }) =>
      usesOnce(cell) || isAtMostOnce(cell) || isFifo(cell) ? [] : duplicated,
  },
  {
    invariant: "a FIFO target gets no duplicate within five minutes",
    broken: (cell, { duplicated }) => (isFifo(cell) ? duplicated : []),
  },
  {
    invariant: "a consumer that uses once gets no duplicate",
    broken: (cell, { duplicated }) => (usesOnce(cell) ? duplicated : []),
  },
  {
    invariant: "AT_MOST_ONCE delivers no duplicate",
    broken: (cell, { duplicated }) => (isAtMostOnce(cell) ? duplicated : []),
  },
  {
    invariant: "messages of a group stay in order",
    broken: (_cell, { outOfOrder }, order) => (order?.isPromised === false ? [] : outOfOrder),
  },
  {
    invariant: "no message stays queued while a connected consumer could receive it",
    broken: (_cell, { stuck }) => stuck,
  },
];

export function findViolations({
  tallies,
  exhausted,
  refused = [],
  order,
}: ScenarioResult): readonly Violation[] {
  return [
    ...invariants.flatMap(({ invariant, broken }) => {
      const bodies = [...tallies].flatMap(([cell, tally]) => broken(cell, tally, order));
      return bodies.length > 0 ? [{ invariant, bodies }] : [];
    }),
    ...(refused.length > 0
      ? [{ invariant: "a drained resource marked as removed can be deleted", bodies: refused }]
      : []),
    ...(exhausted.length > 0
      ? [
          {
            invariant: "waiting for a target does not use up a message's receives",
            bodies: exhausted,
          },
        ]
      : []),
  ];
}
