import type { Destination } from "./destination.ts";
import { getWildcardPrefix } from "./filter.ts";
import { toBoundedName } from "./physical-name.ts";

/** This tag of a client queue holds its destination's grant name. */
export const grantTag = "spanmq:consume";
/** The limit of a tag's value. */
export const maxGrantNameLength = 256;

/**
 * Names a destination or pattern for IAM conditions, such as `queue:orders-new`. A final `>` loses
 * its dot: `a.>` also matches `a`, so the grant for `a.*` must not match its name.
 */
export function toGrantName({ kind, name }: Destination, hash: (text: string) => string): string {
  const prefix = getWildcardPrefix(name.split("."));
  const text = prefix ? `${prefix.join(".")}>` : name;
  return toBoundedName(`${kind}:`, text, hash, maxGrantNameLength);
}

/** Returns the scope of the approval rows that only a destination's consumers may write. */
export function toApprovalScope(grantName: string): string {
  return `consumer:${grantName}`;
}

/** Returns a pattern that matches both, such as `prices.>` for `prices.eu` and `prices.us`. */
export function getCoveringPattern(first: Destination, second: Destination): Destination {
  const elements = first.name.split(".");
  const others = second.name.split(".");
  const end = elements.findIndex((element, index) => element !== others[index]);
  const common = end === -1 ? elements : elements.slice(0, end);
  return { kind: first.kind, name: [...common, ">"].join(".") };
}
