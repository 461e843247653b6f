type Invariant = (holds: boolean, rule: string) => void;

/**
 * States a rule that the code must keep: `invariant?.(condition, "rule")`. Only simulations set it.
 * A deployed broker does not even evaluate the condition, so stored data cannot stop it here.
 */
export let invariant: Invariant | undefined;

export function checkInvariantsWith(check: Invariant): void {
  invariant = check;
}
