// A `sync` publisher copies an event for the subscriptions in its own configuration, which lags a
// deployment. The broker remembers the rules that it has replaced, so that it can end those copies.

import { maxPublisherLagMs } from "../../../config/standby-waits.ts";
import { weekMs } from "../../../delivery/retention.ts";
import type { Destination } from "../../../destination/destination.ts";
import { findSubscription } from "../../../destination/virtual.ts";
import type { Message } from "../../../message/message.ts";
import type { BrokerRecord } from "../../../model/records.ts";
import { listCopiedSubscriptions } from "../../../standby/client/copies.ts";

/** Lists the queues for which a publisher with an earlier configuration may have copied an event. */
export function listFormerCopies(
  { config, formerSubscriptions }: Pick<BrokerRecord, "config" | "formerSubscriptions">,
  event: Message,
  now: number,
): Destination[] {
  // The audit must still know whether the event has entered the queue.
  if (!formerSubscriptions || event.brokerPath.length > 0 || now - event.timestamp > weekMs)
    return [];
  const virtualDestinations = formerSubscriptions
    .filter(({ endedAt }) => event.timestamp <= endedAt + maxPublisherLagMs)
    .map(({ rule }) => rule);
  // A send to two topics has one stay in a subscription, which its new topic may still fill.
  return listCopiedSubscriptions({ virtualDestinations }, event).filter(
    (queue) =>
      (findSubscription(config, queue)?.topic ?? event.destination).name === event.destination.name,
  );
}
