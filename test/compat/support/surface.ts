/** A named part of an interface. Each path lists what it allows, separated by ` | `. */
export type Surface = Record<string, string>;

const separator = " | ";

/** Adds one alternative to a path. */
export function addToSurface(surface: Surface, path: string, value: string): void {
  const values = new Set([...(surface[path]?.split(separator) ?? []), value]);
  surface[path] = [...values].sort().join(separator);
}

/** Lists what the release had and the current code lacks. Additions are not listed. */
export function listRemoved(released: Surface, current: Surface = {}): string[] {
  return Object.entries(released).flatMap(([path, values]) => {
    const kept = current[path]?.split(separator) ?? [];
    return values
      .split(separator)
      .filter((value) => !kept.includes(value))
      .map((value) => `${path}: ${value}`);
  });
}
