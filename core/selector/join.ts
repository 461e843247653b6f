/** Returns a selector that matches what both match. An absent or empty one matches everything. */
export function joinSelectors(first?: string, second?: string): string | undefined {
  return first && second ? `(${first}) AND (${second})` : first || second || undefined;
}
