import type { PolicyCondition } from "./attribute-test.ts";

/** One `$or` branch of an SNS filter policy. Each attribute must meet one of its conditions. */
export type Alternative = Readonly<Record<string, readonly PolicyCondition[]>>;

/** A message passes if it matches any alternative. */
export interface PolicyAlternatives {
  readonly alternatives: readonly Alternative[];
  /** False if the alternatives also pass messages that the selector rejects. */
  readonly exact: boolean;
}

/**
 * SNS allows 5 keys and 150 combinations. One of each is reserved for `SpanMQ.hidden`, the
 * attribute that lets a message pass if SNS cannot evaluate its properties.
 */
const maxKeys = 4;
const maxCombinations = 149;

/** Builds `left OR right`. Alternatives that test the same single attribute are merged. */
export function combineOr(left: PolicyAlternatives, right: PolicyAlternatives): PolicyAlternatives {
  const byKey = Map.groupBy([...left.alternatives, ...right.alternatives], (alternative) => {
    const [key = "", ...others] = Object.keys(alternative);
    // An alternative with several attributes is its own map key, so it is never merged.
    return others.length === 0 ? key : alternative;
  });
  const alternatives = [...byKey].map(
    ([key, grouped]): Alternative =>
      typeof key === "string"
        ? { [key]: grouped.flatMap((alternative) => alternative[key] ?? []) }
        : key,
  );
  return { alternatives, exact: left.exact && right.exact };
}

/**
 * Builds `left AND right`. An alternative has only one condition list per attribute. If both sides
 * test an attribute, a lower and an upper bound merge into a range. In any other case only the left
 * test is kept, and the result is inexact.
 */
export function combineAnd(
  left: PolicyAlternatives,
  right: PolicyAlternatives,
): PolicyAlternatives {
  const merged = left.alternatives.flatMap((a) =>
    right.alternatives.map((b) => intersectAlternatives(a, b)),
  );
  return {
    alternatives: merged.map(({ alternative }) => alternative),
    exact: left.exact && right.exact && merged.every(({ exact }) => exact),
  };
}

/** Checks the SNS limits conservatively, by counting every occurrence of a key. */
export function isWithinLimits({ alternatives }: PolicyAlternatives): boolean {
  const keys = alternatives.map((alternative) => Object.keys(alternative).length);
  const combinations = alternatives.map((alternative) =>
    Object.values(alternative).reduce((product, { length }) => product * length, 1),
  );
  return sum(keys) <= maxKeys && sum(combinations) <= maxCombinations;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

function intersectAlternatives(
  left: Alternative,
  right: Alternative,
): { readonly alternative: Alternative; readonly exact: boolean } {
  const sharedKeys = Object.keys(left).filter((key) => Object.hasOwn(right, key));
  const narrowed = sharedKeys.map(
    (key) => [key, toRange(left[key] ?? [], right[key] ?? [])] as const,
  );
  const sharedConditions = Object.fromEntries(
    narrowed.map(([key, range]) => [key, range ?? left[key] ?? []]),
  );
  return {
    alternative: { ...right, ...left, ...sharedConditions },
    exact: narrowed.every(([, range]) => range !== undefined),
  };
}

/** Combines a lower and an upper bound. Returns `undefined` unless they form a non-empty range. */
function toRange(
  left: readonly PolicyCondition[],
  right: readonly PolicyCondition[],
): readonly PolicyCondition[] | undefined {
  const bounds = [readSingleBound(left), readSingleBound(right)];
  const low = bounds.find((bound) => bound?.op.startsWith(">"));
  const high = bounds.find((bound) => bound?.op.startsWith("<"));
  if (low === undefined || high === undefined) return undefined;
  if (low.limit < high.limit) return [{ numeric: [low.op, low.limit, high.op, high.limit] }];
  return low.limit === high.limit && low.op === ">=" && high.op === "<="
    ? [{ numeric: ["=", low.limit] }]
    : undefined;
}

function readSingleBound([condition, ...others]: readonly PolicyCondition[]) {
  if (typeof condition !== "object" || !("numeric" in condition) || others.length > 0)
    return undefined;
  const [op, limit, ...secondBound] = condition.numeric;
  return typeof op === "string" && typeof limit === "number" && secondBound.length === 0
    ? { op, limit }
    : undefined;
}
