// dynalite applies an update's actions in turn, and compares lists and maps by identity.

import validations from "dynalite/validations/index.js";

const { validateExpressions } = validations;

/** Makes every operation of dynalite avoid those wrong answers, once it has parsed a request. */
export function correctExpressions(): void {
  validations.validateExpressions = (request) => {
    const error = validateExpressions(request);
    if (error) return error;
    request._updates?.sections.sort(byRemovalOrder);
    if (![request._condition?.expression, request._filter?.expression].some(hasListOrMap))
      return undefined;
    return (
      "The local DynamoDB cannot compare a list or map. Compare its elements instead, or a " +
      "version number."
    );
  };
}

/** Puts removals last, with the highest index first, so that none moves another action's element. */
function byRemovalOrder(a: validations.UpdateAction, b: validations.UpdateAction): number {
  if (a.type !== "remove" || b.type !== "remove")
    return Number(a.type === "remove") - Number(b.type === "remove");
  return toSortKey(a) < toSortKey(b) ? 1 : -1;
}

function toSortKey({ path }: validations.UpdateAction): string {
  return path.map((step) => String(step).padStart(10, "0")).join(".");
}

function hasListOrMap(operand: validations.Operand | undefined): boolean {
  return Boolean(operand?.L ?? operand?.M ?? operand?.args?.some(hasListOrMap));
}
