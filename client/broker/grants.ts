import { sha256 } from "../../aws/crypto/keys.ts";
import { isAccessDenied } from "../../aws/errors.ts";
import { approveGrant } from "../../core/broker/trust/consumer-approvals.ts";
import { describeMissingGrant, listRequiredGrants } from "../../core/presence/grants.ts";
import type { ConsumerSpec } from "../../core/presence/presence.ts";
import { SpanMqError } from "../errors/errors.ts";
import type { ConnectionContext } from "./context.ts";

/**
 * Writes the approvals that show the broker that this role has the consumer's grants. Returns an
 * `ACCESS_DENIED` error for the first grant that it lacks.
 *
 * @throws SpanMqError `ANNOUNCE_FAILED` if a write fails for another reason.
 */
export async function proveGrants(
  { config: { broker }, stateStore }: Pick<ConnectionContext, "config" | "stateStore">,
  consumer: ConsumerSpec,
  subject: string,
): Promise<SpanMqError | undefined> {
  for (const grant of listRequiredGrants(consumer)) {
    try {
      await approveGrant({ stateStore, hash: sha256 }, grant, subject, Date.now());
    } catch (cause) {
      if (isAccessDenied(cause)) return missingGrantError(broker, grant, cause);
      const text = `could not show broker ${broker} the grant for ${grant}: ${cause}`;
      throw new SpanMqError(text, { code: "ANNOUNCE_FAILED", cause });
    }
  }
  return undefined;
}

export function missingGrantError(broker: string, grant: string, cause: unknown): SpanMqError {
  return new SpanMqError(describeMissingGrant(broker, grant), { code: "ACCESS_DENIED", cause });
}
