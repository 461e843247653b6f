import type { SendRequest } from "../../../core/ports/send.ts";
import type { Target } from "../../../core/routing/plan.ts";
import { getDeliveryKey } from "./message-keys.ts";
import type { Sender } from "./types.ts";

/** A link and its undelivered queue count as the same route. */
function getRouteKey(target: Target): string {
  return "link" in target ? `link ${target.link}` : JSON.stringify(target);
}

/**
 * Returns a function that records each sender's routes for a queue message. The function returns
 * true if the sender has sent the message before, but never over this route.
 */
export function trackRoutes() {
  const taken = new Map<string, ReadonlySet<string>>();
  return (request: SendRequest, { at, place }: Sender): boolean => {
    // Topic messages normally take several routes.
    if (!request.group?.startsWith("queue:")) return false;
    const deliveryKey = JSON.stringify([at, place, getDeliveryKey(request, "dispatch")]);
    const route = getRouteKey(request.target);
    const before =
      taken.get(deliveryKey) ?? new Set(place?.to === "undelivered" ? [getRouteKey(place)] : []);
    taken.set(deliveryKey, new Set([...before, route]));
    return before.size > 0 && !before.has(route);
  };
}

/**
 * Returns a function that records a broker's local sends of arriving messages. The function returns
 * true for a repeat, if either it or an earlier send was set aside. A message leaves a set-aside
 * queue with a new deduplication id, so its target cannot recognise that repeat.
 */
export function trackSetAside() {
  const wasSetAside = new Map<string, boolean>();
  return ({ target }: SendRequest, { at, place }: Sender, body: string): boolean => {
    if (place || "link" in target) return false;
    const key = `${at} ${body}`;
    const isRepeat = wasSetAside.has(key);
    const involvesSetAside = wasSetAside.get(key) || target.to === "set-aside";
    wasSetAside.set(key, involvesSetAside);
    return isRepeat && involvesSetAside;
  };
}
