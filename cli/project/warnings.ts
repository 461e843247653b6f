const maxShownPerId = 5;

/** Returns the lines that show the first warnings of each id, and count the others. */
export function groupWarnings(
  warnings: readonly { readonly id: string; readonly message: string }[],
): string[] {
  return [...Map.groupBy(warnings, ({ id }) => id)].flatMap(([id, group]) => {
    const messages = group.slice(0, maxShownPerId).map(({ message }) => message);
    const more = group.length - messages.length;
    if (more > 0) messages.push(`and ${more} more. To list them all, add --json`);
    return messages.map((message) => `warning (${id}): ${message}`);
  });
}
