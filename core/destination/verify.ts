import type { Destination } from "./destination.ts";

/**
 * A segment in the name of each destination that `spanmq verify` creates. The run's id follows it.
 */
export const verifySegment = "spanmq-verify";

export function isVerifyDestination({ name }: Destination): boolean {
  return name.split(".").includes(verifySegment);
}
