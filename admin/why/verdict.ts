import type { FlowCause, FlowRoute } from "../types/why.ts";

export type Verdict = "flows" | "paused" | "blocked" | "unknown";

const unknownCodes = [
  "broker-unreachable",
  "consumer-unknown",
  "lambda-unreachable",
  "sns-unreachable",
];
const handlerCodes = ["handler-failing", "no-progress"];
const stoppedCodes = ["no-consumer", "event-source-disabled"];

/** Continues the sentence "Messages ..." for those that have reached the brokers `at`. */
export const consumerWaits = {
  failing: (at: string) => `wait for a failing or stalled consumer at ${at}`,
  failingMessage: (at: string) => `reach a consumer with a failing message at ${at}`,
  offline: (at: string) => `wait for an offline or disabled consumer at ${at}`,
  bridge: (at: string) => `wait for a stopped or failing bridge at ${at}`,
  moved: (at: string) => `wait for a consumer at ${at}`,
  demoted: (at: string) => `wait at ${at}, because their consumer is at a demoted broker`,
};

/**
 * Says how a consumer holds up a route's messages, if nothing else blocks the route.
 *
 * @param consumerCauses What the target's broker found. Routing uses `no-consumer` too, for messages
 *   that never arrive.
 */
export function findConsumerWait(
  { causes, path, to }: FlowRoute,
  consumerCauses: readonly FlowCause[] = [],
): keyof typeof consumerWaits | undefined {
  const blockers = causes.filter(({ blocking }) => blocking);
  if (blockers.length === 0) return undefined;
  const others = blockers.filter(({ code }) => !handlerCodes.includes(code));
  if (others.length === 0) return "failing";
  const unpaused = others.filter(({ code }) => code !== "paused");
  const isOnly = (...codes: string[]): boolean =>
    unpaused.length > 0 && unpaused.every(({ code }) => codes.includes(code));
  if (isOnly("consumer-demoted")) return "demoted";
  if (isOnly("bridge-stopped", "bridge-failing")) return "bridge";
  const isFailing = consumerCauses.some(({ code }) => code === "handler-failing");
  if (isFailing && blockers.every(({ code }) => code === "consumer-unknown"))
    return "failingMessage";
  const isStopped = (cause: FlowCause): boolean =>
    stoppedCodes.includes(cause.code) && consumerCauses.includes(cause);
  if (others.every(isStopped)) return "offline";
  const isMoved = path[1] === to && causes.some(({ code }) => code === "demoted");
  return isMoved && isOnly("no-consumer") ? "moved" : undefined;
}

/** A handover ends by itself. A broker that the operator cannot read may still be forwarding. */
export function getVerdict({ flows, causes }: FlowRoute): Verdict {
  if (flows) return causes.some(({ code }) => code === "handover") ? "paused" : "flows";
  const blockers = causes.filter(({ blocking, code }) => blocking && !unknownCodes.includes(code));
  if (blockers.length === 0) return "unknown";
  return blockers.every(({ code }) => code === "paused") ? "paused" : "blocked";
}

/** Whether new messages take a route, while those that already wait cannot. */
export function isOnlyBacklogStuck({ flows, causes }: FlowRoute): boolean {
  return !flows && causes.every(({ blocking, onlyWaiting }) => !blocking || onlyWaiting);
}
