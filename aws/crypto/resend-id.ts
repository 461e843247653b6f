import { createHash } from "node:crypto";

/**
 * Returns the deduplication id that the gateway gives to a `failover:` client's send. The client's
 * id contains its host name, which can be longer than a deduplication id may be.
 */
export function toResendId(jmsMessageId: string): string {
  return createHash("sha256").update(jmsMessageId).digest("base64url").slice(0, 27);
}
