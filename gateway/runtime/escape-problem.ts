/** Line breaks, terminal escapes, and the marks that reverse the direction of text. */
const controlCharacters = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;
const maxCauseDepth = 8;

/**
 * Problems quote clients' names and ids, which must not become lines of the log. Returns a copy
 * with its control characters escaped, or the problem itself if it and its causes have none.
 */
export function escapeProblem(problem: Error, depth = 0): Error {
  const message = problem.message.replace(controlCharacters, escapeCharacter);
  // A cause that is not an `Error` needs no escaping, because the log escapes it when printing.
  const cause =
    problem.cause instanceof Error && depth < maxCauseDepth
      ? escapeProblem(problem.cause, depth + 1)
      : problem.cause;
  if (message === problem.message && cause === problem.cause) return problem;
  const copy = new Error(message, cause === undefined ? {} : { cause });
  Object.assign(Object.setPrototypeOf(copy, Object.getPrototypeOf(problem)), { ...problem });
  if (cause !== undefined) copy.cause = cause;
  copy.message = message;
  copy.stack = problem.stack?.replace(problem.message, () => message) ?? message;
  return copy;
}

function escapeCharacter(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
