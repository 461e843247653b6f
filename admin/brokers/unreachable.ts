import type { UnreachableBroker } from "../types/status.ts";

const notDeployed = /^no broker /;
const tooOld = / is too old for this version /;
const notPermitted = /credential|security token|not authorized|denied/i;
const throttled = /rate exceeded/i;

/** Chooses the advice by the error, so that an outage is not blamed on the operator's credentials. */
export function adviseOnUnreachable({ region, error, slow }: UnreachableBroker): string {
  if (slow) return "Try again, and check whether DynamoDB throttles the broker's tables.";
  if (notDeployed.test(error))
    return 'Deploy the broker. Until then, add --offline to "spanmq why".';
  if (tooOld.test(error)) return "Upgrade the broker, or use its own version of SpanMQ.";
  if (notPermitted.test(error)) return "Check your credentials and their permissions.";
  return `Check whether ${region} is down, and whether this machine can reach it.`;
}

/** False if AWS has answered with throttling or a refusal, or the broker is missing or too old. */
export function mayBeOutage({ error, slow }: Pick<UnreachableBroker, "error" | "slow">): boolean {
  const answers = [notDeployed, tooOld, notPermitted, throttled];
  return !slow && !answers.some((pattern) => pattern.test(error));
}

/** Says in a sentence why a broker could not be read. */
export function describeUnreachable({ broker, region, error, slow }: UnreachableBroker): string {
  const problem = slow ? "answers slowly, so it could not be read completely" : "is unreachable";
  return `Broker ${broker} (${region}) ${problem}: ${error}`;
}
