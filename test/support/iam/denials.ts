const denials = new Set<string>();

export function reportDenial(description: string): void {
  denials.add(description);
}

export function withdrawDenial(description: string): void {
  denials.delete(description);
}

/** Returns and forgets the denials so far. A test that expects a denial must take it. */
export function takeDenials(): string[] {
  const taken = [...denials];
  denials.clear();
  return taken;
}
