/**
 * Returns a function that creates a value on its first call, and then returns the same value.
 * Modules that the client loads build their schemas this way, which shortens its cold start.
 */
export function onFirstUse<T extends object>(create: () => T): () => T {
  let value: T | undefined;
  return () => {
    value ??= create();
    return value;
  };
}
