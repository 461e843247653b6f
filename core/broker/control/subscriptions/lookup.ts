import { type DestinationKey, toDestination } from "../../../destination/destination.ts";
import { isFifo } from "../../../destination/fifo.ts";
import type { LinkId } from "../../../ids.ts";
import type { SubscriptionRecord } from "../../../model/records.ts";
import type { StateStore } from "../../../ports/state.ts";
import { type DestinationView, isFeedOnly } from "../../../routing/view.ts";
import { subscriptionRows, viewRows } from "../../state/rows.ts";
import { getSubscriptionId } from "./diff.ts";
import { sharedFeed, topicFeed } from "./topic-feed.ts";

/** Reads the subscription through which a topic's messages reach a link. */
export async function readLinkSubscription(
  stateStore: StateStore,
  topic: DestinationKey,
  link: LinkId,
): Promise<SubscriptionRecord | undefined> {
  const view = (await viewRows(stateStore).read(topic))?.value;
  if (view && isServedByFeed(view, link)) return readFeedSubscription(stateStore, topic);
  const id = getSubscriptionId({ to: "link", link });
  return (await subscriptionRows(stateStore, topic).read(id))?.value;
}

/** While a FIFO topic moves to its own feed queue, the shared one's subscription still delivers. */
export async function readFeedSubscription(
  stateStore: StateStore,
  topic: DestinationKey,
): Promise<SubscriptionRecord | undefined> {
  const rows = subscriptionRows(stateStore, topic);
  const shared = (await rows.read(getSubscriptionId(sharedFeed)))?.value;
  if (shared?.state === "subscribed" || !isFifo(toDestination(topic))) return shared;
  return (await rows.read(getSubscriptionId(topicFeed)))?.value ?? shared;
}

/** FIFO, rate-limited and virtual topics reach a link only through a feed queue. */
export function isServedByFeed(
  { destination, candidates }: Pick<DestinationView, "destination" | "candidates">,
  link: LinkId,
): boolean {
  const routes = candidates
    .filter((route) => route.to === "link")
    .filter((route) => route.link === link);
  return routes.length > 0 && (isFifo(destination) || routes.every(isFeedOnly));
}
