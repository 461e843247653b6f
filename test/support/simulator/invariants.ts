import { AssertionError } from "node:assert";
import { checkInvariantsWith } from "../../../core/invariant.ts";

// A broken rule is not thrown at once, because the broker would catch it and retry.
let broken: Error | undefined;

/** Starts to check the invariants in `core`, and forgets any that an earlier run broke. */
export function watchInvariants(): void {
  broken = undefined;
  checkInvariantsWith((holds, rule) => {
    if (!holds) broken ??= new AssertionError({ message: `broken invariant: ${rule}` });
  });
}

/** Throws the first broken invariant, with the stack of the code that broke it. */
export function requireInvariants(): void {
  if (broken) throw broken;
}
