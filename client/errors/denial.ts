import { isAccessDenied } from "../../aws/errors.ts";
import { describeFailure } from "../../core/error-text.ts";

/** Returns the advice on permissions only for a denial, because in an outage it would mislead. */
export function adviseIfDenied(cause: unknown, advice: string): string {
  return isAccessDenied(cause) ? advice : describeFailure(cause);
}
