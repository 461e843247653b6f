interface HasSelectors {
  /** A message must match any of these JMS selectors. If absent, all messages match. */
  readonly selectors?: readonly string[];
}

const maxSelectors = 64;
const maxTotalLength = 8_000;

/**
 * Bounds the size of a destination's stored demand. Beyond the limit, callers drop the selectors
 * and request all messages.
 */
export function exceedsSelectorLimit(selectors: ReadonlySet<string | undefined>): boolean {
  return selectors.size > maxSelectors || [...selectors].join("").length > maxTotalLength;
}

/** Returns the union of the selectors, or `undefined` if all messages must be requested. */
export function mergeSelectors(groups: readonly HasSelectors[]): readonly string[] | undefined {
  if (groups.some(({ selectors }) => selectors === undefined)) return undefined;
  const union = new Set(groups.flatMap(({ selectors = [] }) => selectors));
  return exceedsSelectorLimit(union) ? undefined : [...union].toSorted();
}

/** Returns a copy with its selectors replaced, or removed if `selectors` is undefined. */
export function withSelectors<T extends HasSelectors>(
  { selectors: _, ...group }: T,
  selectors: readonly string[] | undefined,
): T {
  return { ...group, ...(selectors && { selectors }) } as T;
}

/**
 * Whether `groups` together accept every message that another group accepts. Selectors are compared
 * as text, so equivalent spellings count as different.
 */
export function coversSelectors(
  groups: readonly HasSelectors[],
  { selectors }: HasSelectors,
): boolean {
  if (groups.some((group) => group.selectors === undefined)) return true;
  if (selectors === undefined) return false;
  return selectors.every((selector) => groups.some((group) => group.selectors?.includes(selector)));
}
