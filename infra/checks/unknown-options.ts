/** Throws if `options` sets a key that is not `known`. JavaScript and spread objects escape the types. */
export function refuseUnknownOptions<Options extends object>(
  label: string,
  options: Options | undefined,
  known: readonly (keyof Options & string)[],
): void {
  const advice = known.length > 0 ? `the props are ${known.join(", ")}` : "there are no options";
  for (const [name, value] of Object.entries(options ?? {}))
    if (value !== undefined && !known.some((each) => each === name))
      throw new Error(`${label}: ${name} cannot be used, because ${advice}`);
}
