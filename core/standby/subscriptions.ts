import * as z from "zod";
import { maxHandlerTimeoutMs } from "../config/timing.ts";
import { clockSkewMarginMs } from "../delivery/claim.ts";
import { dayMs } from "../delivery/retention.ts";
import type { DestinationKey } from "../destination/destination.ts";
import { getDurableId } from "../destination/durable-queue.ts";
import type { Hash } from "../message/message.ts";
import { idSchema } from "../message/wire/schema.ts";
import { onFirstUse } from "../on-first-use.ts";
import { type DurableConsumer, getSubscriptionQueue } from "../presence/durable.ts";
import { getStayTimestamp, type StayName } from "./stay.ts";

/** What another broker needs to create the same durable subscription. */
export const definitionSchema = /* @__PURE__ */ onFirstUse(() =>
  z.object({
    durable: z.object({ clientID: z.string(), subscriptionName: z.string() }),
    destination: idSchema<DestinationKey>(),
    selector: z.string().exactOptional(),
    noLocal: z.boolean().exactOptional(),
    shared: z.literal(true).exactOptional(),
    /** The gateway user that it belongs to. */
    owner: z.string().exactOptional(),
  }),
);
export type SubscriptionDefinition = Readonly<z.output<ReturnType<typeof definitionSchema>>>;

const listedSchema = /* @__PURE__ */ onFirstUse(() =>
  definitionSchema().extend({
    /** It gets no copy from before this time. A primary lists a declared one with 0. */
    madeAt: z.int(),
    /** Since when its subscribers send receipts. Absent if the latest one does not. */
    receiptsSince: z.int().exactOptional(),
    /** The broker cannot know its subscribers, so only their receipts show that they send any. */
    isDeclared: z.literal(true).exactOptional(),
    /** Why a promotion cannot recover it. */
    problem: z.string().exactOptional(),
  }),
);
export type ListedSubscription = Readonly<z.output<ReturnType<typeof listedSchema>>>;

/** A part of the list of a primary's durable subscriptions. The whole list has `total` items. */
export const listingSchema = /* @__PURE__ */ onFirstUse(() =>
  z.object({ total: z.int(), items: z.array(listedSchema()) }),
);
export type SubscriptionListing = Readonly<z.output<ReturnType<typeof listingSchema>>>;

/** A primary's subscriptions, as its standby knows them. */
export interface KnownSubscriptions {
  /** The time of the latest list whose parts have all arrived. */
  readonly completeAt: number;
  readonly items: readonly (ListedSubscription & { readonly listedAt: number })[];
  /** The declared subscriptions of the last 15 days, by queue. Absent up to version 0.13. */
  readonly dates?: Readonly<Record<string, SubscriptionDates>>;
  /** When `dates` began. It lacks the subscriptions that were missing from the list at that time. */
  readonly datedSince?: number;
}

interface SubscriptionDates {
  readonly madeAt: number;
  readonly listedAt: number;
}

/** A date lasts as long as a copy. */
const keptMs = 15 * dayMs;

/** Parts arrive in any order. Only a complete list removes a subscription. */
export function mergeListing(
  known: KnownSubscriptions,
  { total, items }: SubscriptionListing,
  at: number,
): KnownSubscriptions {
  const { completeAt, datedSince = completeAt > 0 ? Math.max(at, completeAt) : 0 } = known;
  const dates = dateSubscriptions({ ...known, datedSince }, items, at);
  const byId = new Map(known.items.map((item) => [getDurableId(item.durable), item]));
  for (const item of at < completeAt ? [] : items) {
    const id = getDurableId(item.durable);
    if (at >= (byId.get(id)?.listedAt ?? 0)) byId.set(id, { ...item, listedAt: at });
  }
  const merged = [...byId.values()].map((item) =>
    item.isDeclared ? { ...item, madeAt: dates[getQueue(item)]?.madeAt ?? 0 } : item,
  );
  if (at < completeAt || merged.filter(({ listedAt }) => listedAt === at).length < total)
    return { completeAt, items: merged, dates, datedSince };
  const listed = merged.filter(({ listedAt }) => listedAt >= at);
  return { completeAt: at, items: listed, dates, datedSince };
}

/**
 * Dates a new declared subscription from the last complete list without it. A date belongs to the
 * queue, whose name includes the selector. It outlasts the listing, so a subscription that is
 * missing from some lists keeps its backlog. An unknown date is 0, which recovers everything.
 */
function dateSubscriptions(
  { completeAt, datedSince, ...known }: KnownSubscriptions & { readonly datedSince: number },
  items: readonly ListedSubscription[],
  at: number,
): Record<string, SubscriptionDates> {
  const dates = new Map(Object.entries(known.dates ?? {}));
  // The items take precedence, because a list that 0.13 stored has only those.
  for (const item of known.items.filter(({ isDeclared }) => isDeclared))
    dates.set(getQueue(item), { madeAt: item.madeAt, listedAt: item.listedAt });
  // Until the copies from before `datedSince` have expired, it can be an old one that has returned.
  const isDatable = at >= completeAt && at >= datedSince + keptMs;
  // The invocation that sent that list may have read its configuration a minute earlier.
  const absentAt = Math.max(0, completeAt - maxHandlerTimeoutMs - clockSkewMarginMs);
  for (const queue of items.filter(({ isDeclared }) => isDeclared).map(getQueue)) {
    const { madeAt = isDatable ? absentAt : 0, listedAt = at } = dates.get(queue) ?? {};
    // A late list can show that the subscription is older than its date.
    dates.set(queue, { madeAt: madeAt <= at ? madeAt : 0, listedAt: Math.max(listedAt, at) });
  }
  return Object.fromEntries([...dates].filter(([, { listedAt }]) => at - listedAt <= keptMs));
}

function getQueue(definition: SubscriptionDefinition): string {
  return getSubscriptionQueue(toConsumer(definition));
}

/** Leaves out the settings that belong to one subscriber. */
export function toDefinition(
  consumer: Pick<DurableConsumer, Exclude<keyof SubscriptionDefinition, "owner">>,
  owner?: string,
): SubscriptionDefinition {
  const { durable, destination, selector, noLocal, shared } = consumer;
  return {
    durable,
    destination: destination as DestinationKey,
    ...(selector !== undefined && { selector }),
    ...(noLocal && { noLocal }),
    ...(shared && { shared }),
    ...(owner !== undefined && { owner }),
  };
}

export function toConsumer(definition: SubscriptionDefinition): DurableConsumer {
  return { id: "offline", priority: 0, ...toDefinition(definition) };
}

/** The queue's name includes the topic and selector, so a redefined subscription has a new tag. */
export function getSubscriptionTag(queue: string, hash: Hash): string {
  return hash(queue).slice(0, 16);
}

/** Names a topic message's stay in one subscription. The copy of a moved event has such a name. */
export function getSubscriptionStay(stay: StayName, tag: string): StayName {
  return `${getEventStay(stay)}.${tag}`;
}

/** Returns a stay's name without a subscription's tag. */
export function getEventStay(stay: StayName): StayName {
  return stay.slice(0, findDot(stay, findDot(stay, 0) + 1));
}

/** Returns the tag of the only subscription that a stay belongs to, if it has one. */
export function findStayTag(stay: StayName): string | undefined {
  const start = getEventStay(stay).length + 1;
  return start > stay.length ? undefined : stay.slice(start, findDot(stay, start));
}

/** Returns the end of a name's part. A scan tests every stay, and `split` is several times slower. */
function findDot(stay: StayName, from: number): number {
  const at = stay.indexOf(".", from);
  return at < 0 ? stay.length : at;
}

/** Keeps, for each subscription's tag, the timestamp of the oldest message that has a receipt. */
export function noteFirstReceipts(
  known: Readonly<Record<string, number>>,
  stays: readonly StayName[],
): Record<string, number> {
  const firsts = { ...known };
  for (const stay of stays) {
    const tag = findStayTag(stay);
    if (tag) firsts[tag] = Math.min(firsts[tag] ?? Infinity, getStayTimestamp(stay));
  }
  return firsts;
}
