import { type DestinationKey, toDestinationKey } from "../destination/destination.ts";
import { isFifo } from "../destination/fifo.ts";
import { getMessageGroup } from "../message/formats/group.ts";
import type { Hash } from "../message/message.ts";
import { countUtf8Bytes } from "../message/wire/text.ts";
import { getCopyName, type Receipt } from "./entries.ts";
import {
  getExpiryTime,
  getPageNumber,
  type OpenPage,
  type Page,
  type PageSummary,
  type StoredCopy,
} from "./layout.ts";
import { isTopicPosition } from "./position.ts";
import { getEntryTime, type ReceivedEntry } from "./received.ts";
import { encodeEntry } from "./record-format.ts";
import { getFirstTime, getKeptTime } from "./selection.ts";
import { getStayName, getStayTimestamp, type StayName } from "./stay.ts";
import { findStayTag, getEventStay } from "./subscriptions.ts";

// Applies journal entries to pages. The result does not depend on their order or on repeats,
// except that a renewal must follow its copy.

export interface PagePlace {
  readonly destination: DestinationKey;
  readonly page: number;
}

export interface PageEntries extends PagePlace {
  readonly entries: ReceivedEntry[];
}

type Copies = readonly (readonly [StayName, StoredCopy])[];

/** What entries add to a page. It has no message, so a fold can keep many in memory. */
export interface PageUpdate extends PagePlace {
  readonly copies: Copies;
  readonly receipts: readonly (Pick<Receipt, "by" | "stays"> & { readonly sentAt: number })[];
  readonly parked: readonly StayName[];
}

/** Sorts entries into their pages. A receipt for stays of several pages is split. */
export function groupByPage(entries: readonly ReceivedEntry[]): PageEntries[] {
  const pages = new Map<string, PageEntries>();
  const add = (destination: DestinationKey, page: number, received: ReceivedEntry): void => {
    const key = `${page}|${destination}`;
    const group = pages.get(key) ?? { destination, page, entries: [] };
    group.entries.push(received);
    pages.set(key, group);
  };
  for (const received of entries) {
    const { entry } = received;
    if (entry.kind === "copy") {
      const { destination, timestamp } = entry.message;
      add(toDestinationKey(destination), getPageNumber(timestamp), received);
      continue;
    }
    const byPage = Map.groupBy(entry.stays, (stay) => getPageNumber(getStayTimestamp(stay)));
    for (const [page, stays] of byPage)
      add(entry.destination, page, { ...received, entry: { ...entry, stays } });
  }
  return [...pages.values()];
}

/** Returns the text of a copies object, in which each page's copies are adjacent, and their places. */
export function layOutCopies(
  pages: readonly PageEntries[],
  object: string,
  hash: Hash,
  now: number,
): { readonly text: string; readonly updates: readonly PageUpdate[] } {
  const texts: string[] = [];
  let end = 0;
  const place = (received: ReceivedEntry): (readonly [StayName, StoredCopy])[] => {
    const { entry, writer } = received;
    if (entry.kind !== "copy") return [];
    const { message } = entry;
    const text = encodeEntry(entry);
    const start = end;
    end += countUtf8Bytes(text);
    texts.push(text);
    const copy: StoredCopy = {
      object,
      start,
      end,
      at: getEntryTime(received),
      foldedAt: now,
      ...(writer === "client" && { isFromClient: true }),
      ...(entry.isRepeat && { isRepeat: true }),
      ...(entry.isRenewal && { keptAt: getEntryTime(received) }),
      ...(message.deliveryTime !== undefined && { dueAt: message.deliveryTime }),
      ...(isFifo(message.destination) && { group: getMessageGroup(message, hash) }),
      ...(message.position !== undefined && { position: message.position }),
    };
    return [[getCopyName(entry, hash), copy]];
  };
  const nameIfParked = ({ entry }: ReceivedEntry): StayName[] =>
    entry.kind === "copy" && entry.isParked ? [getStayName(entry.message, hash)] : [];
  const updates = pages.map(({ entries, ...page }) => ({
    ...page,
    copies: entries.flatMap(place),
    receipts: entries.flatMap(({ entry, sentAt }) =>
      entry.kind === "receipt" ? { by: entry.by, stays: entry.stays, sentAt } : [],
    ),
    parked: entries.flatMap(nameIfParked),
  }));
  return { text: texts.join(""), updates };
}

/** Joins one or more updates of the same page. */
export function mergeUpdates(updates: readonly PageUpdate[]): PageUpdate {
  return {
    ...(updates[0] as PageUpdate),
    copies: updates.flatMap(({ copies }) => copies),
    receipts: updates.flatMap(({ receipts }) => receipts),
    parked: updates.flatMap(({ parked }) => parked),
  };
}

export function countStays({ copies, receipts }: PageUpdate): number {
  return receipts.reduce((sum, { stays }) => sum + stays.length, copies.length);
}

export function updatePage(previous: Page | undefined, update: PageUpdate, now: number): Page {
  const unexpired = Object.entries(previous?.copies ?? {}).filter(
    ([, copy]) => getKeptTime(copy) >= getExpiryTime(now),
  );
  const receipts = update.receipts.flatMap(({ stays }) => stays);
  const closed = new Set([...(previous?.closed ?? []), ...receipts]);
  const parked = [...new Set([...(previous?.parked ?? []), ...update.parked])];
  const hasScheduled = previous?.hasScheduled ?? update.copies.some(([, { dueAt }]) => dueAt);
  return {
    copies: addCopies(unexpired, update.copies),
    closed: [...closed],
    ...(parked.length > 0 && { parked }),
    ...(hasScheduled && { hasScheduled }),
  };
}

export function addCopies(previous: Copies, added: Copies): Page["copies"] {
  const copies = new Map(previous);
  const movedStays = added.some(([, copy]) => isRenewal(copy))
    ? groupMovedStays([...previous, ...added])
    : undefined;
  for (const [stay, copy] of added) {
    if (isRenewal(copy)) {
      // A primary cannot tell that an event was moved, so its renewal names no subscription.
      for (const name of [stay, ...(movedStays?.get(stay) ?? [])]) {
        const stored = copies.get(name);
        if (stored) copies.set(name, renewCopy(stored, copy));
      }
      continue;
    }
    const stored = copies.get(stay);
    // The topic's sequence also has the events that dispatch never routed, so it orders them all.
    const position = [stored?.position, copy.position].find(isTopicPosition);
    const merged = withFirstTime(mergeCopies(stored, copy), stored ?? copy, copy);
    copies.set(stay, { ...merged, ...(position && { position }) });
  }
  return Object.fromEntries(copies);
}

/** Groups the names of moved events' copies by the name without its subscription's tag. */
function groupMovedStays(copies: Copies): ReadonlyMap<StayName, readonly StayName[]> {
  const moved = copies.map(([stay]) => stay).filter((stay) => findStayTag(stay) !== undefined);
  return Map.groupBy(moved, getEventStay);
}

/** Whether a copy of a `PageUpdate` is a renewal. It has no effect unless the page has the stay. */
function isRenewal({ keptAt }: StoredCopy): boolean {
  return keptAt !== undefined;
}

/** Takes only the renewal's bytes and time, so a job selects and orders the copy as before. */
function renewCopy(stored: StoredCopy, { object, start, end, at }: StoredCopy): StoredCopy {
  return at > getKeptTime(stored) ? { ...stored, object, start, end, keptAt: at } : stored;
}

/** Of two copies with the same rank, the later one wins, because it lasts longer. */
function mergeCopies(stored: StoredCopy | undefined, added: StoredCopy): StoredCopy {
  if (!stored) return added;
  const lead = rankCopy(added) - rankCopy(stored) || added.at - stored.at;
  if (lead <= 0) return stored;
  const wasScheduled = stored.dueAt !== undefined || stored.deliveryFoldedAt !== undefined;
  const isDelivery = wasScheduled && added.dueAt === undefined;
  return {
    ...added,
    foldedAt: stored.foldedAt,
    ...(isDelivery && { deliveryFoldedAt: added.deliveryFoldedAt ?? added.foldedAt }),
  };
}

/** Dispatch copies a message again at each attempt, which must not change its place in a group. */
function withFirstTime(merged: StoredCopy, ...copies: readonly StoredCopy[]): StoredCopy {
  if (merged.group === undefined) return merged;
  const firstAt = Math.min(...copies.map(getFirstTime));
  return firstAt < merged.at ? { ...merged, firstAt } : merged;
}

/** A broker's copy outranks a client's, and that of a first send outranks that of its repeat. */
function rankCopy({ isFromClient, isRepeat }: StoredCopy): number {
  if (isFromClient) return 0;
  return isRepeat ? 1 : 2;
}

/** Lists the parked stays that have a receipt. */
export function listParkedReceipts({ parked, closed }: Omit<Page, "copies">): StayName[] {
  if (!parked) return [];
  const receipts = new Set(closed);
  return parked.filter((stay) => receipts.has(stay));
}

export function toOpenPage(page: Page, isQueue = true): OpenPage {
  const closed = new Set(page.closed);
  const open = Object.entries(page.copies).filter(([stay]) => !closed.has(stay));
  return Object.fromEntries(isQueue ? open : open.filter(([, { dueAt }]) => dueAt !== undefined));
}

/** Returns `undefined` if the page has no open stays. */
export function summarizePage(page: number, openPage: OpenPage): PageSummary | undefined {
  const copies = Object.values(openPage);
  if (copies.length === 0) return undefined;
  const dueTimes = copies.flatMap(({ dueAt }) => dueAt || []);
  return {
    page,
    open: copies.length,
    oldestAt: copies.reduce((oldest, copy) => Math.min(oldest, getFirstTime(copy)), Infinity),
    newestAt: copies.reduce((newest, copy) => Math.max(newest, getKeptTime(copy)), 0),
    lastFoldedAt: copies.reduce((last, { foldedAt }) => Math.max(last, foldedAt), 0),
    ...(dueTimes.length > 0 && {
      firstDueAt: dueTimes.reduce((first, dueAt) => Math.min(first, dueAt)),
      lastDueAt: dueTimes.reduce((last, dueAt) => Math.max(last, dueAt)),
      scheduled: dueTimes.length,
    }),
    ...(copies.some(({ isFromClient }) => isFromClient) && { hasClientCopies: true }),
  };
}
