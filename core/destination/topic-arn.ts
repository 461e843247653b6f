import type { Addresses } from "./addresses.ts";
import { type Destination, toDestination } from "./destination.ts";
import { listExisting } from "./existing.ts";
import { decodePhysicalName } from "./physical-name.ts";

/**
 * Returns the JMS topic that one of this broker's SNS topic ARNs stands for. Returns `undefined`
 * for any other ARN, and for a name that was hashed because of its length.
 */
export function parseTopicArn(
  network: string,
  { location, topicArn }: Addresses,
  arn: string,
): Destination | undefined {
  const existing = listExisting(location, "topic").find((topic) => topic.arn === arn);
  if (existing) return toDestination(existing.destination);
  const physicalName = arn.slice(arn.lastIndexOf(":") + 1);
  const decoded = decodePhysicalName(physicalName);
  const isBrokerTopic =
    decoded?.network === network &&
    decoded.broker === location.id &&
    decoded.kind === "t" &&
    topicArn(physicalName) === arn;
  return isBrokerTopic ? { kind: "topic", name: decoded.name } : undefined;
}
