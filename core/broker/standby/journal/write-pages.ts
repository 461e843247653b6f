// The writes of a fold's round: its pages, their indexes and the primary's subscriptions.

import { mapConcurrently, toBatches } from "../../../batches.ts";
import { hasSyncStandby } from "../../../config/standby.ts";
import { scaleToMemory } from "../../../config/standby-size.ts";
import { type DestinationKey, toDestination } from "../../../destination/destination.ts";
import { noteRecentPages } from "../../../standby/late-copies.ts";
import {
  addLateEntries,
  openLateEntries,
  toRemainingEntries,
  withLateEntries,
} from "../../../standby/late-entries.ts";
import {
  type DestinationKeys,
  getDestinationKeys,
  getExpiryTime,
  getSubscriptionsKey,
  type LateEntries,
  type OpenPage,
  type Page,
  type PageSummary,
  type QueueIndex,
} from "../../../standby/layout.ts";
import { countStays, summarizePage, toOpenPage, updatePage } from "../../../standby/pages.ts";
import type { ReceivedEntry } from "../../../standby/received.ts";
import {
  type KnownSubscriptions,
  mergeListing,
  noteFirstReceipts,
} from "../../../standby/subscriptions.ts";
import type { Fold } from "./fold-limits.ts";
import { publishParkedReceipts } from "./parked-receipts.ts";
import { readObject, updateObject } from "./stored-object.ts";
import { isQueue, type PageWrite } from "./write-plan.ts";

const concurrentPages = 64;
/** An index has up to 3 MB. */
const concurrentIndexes = 16;
const concurrentBytes = 16e6;
/** A new copy or receipt is in memory several times while its page is written. */
const bytesPerStay = 800;

type WrittenPage = PageWrite & { readonly summary?: PageSummary | undefined };

export async function writePages(fold: Fold, writes: readonly PageWrite[]): Promise<WrittenPage[]> {
  const batches = toBatches(writes, {
    maxItems: concurrentPages,
    maxWeight: scaleToMemory(concurrentBytes, fold.memoryMb),
    weigh: (write) => write.storedBytes + bytesPerStay * countStays(write),
  });
  const written: WrittenPage[] = [];
  for (const batch of batches) {
    written.push(...(await mapConcurrently(batch, batch.length, (each) => writePage(fold, each))));
    await fold.onProgress();
  }
  return written;
}

async function writePage(fold: Fold, write: PageWrite): Promise<WrittenPage> {
  const keys = getDestinationKeys(fold.primary, write.destination, fold.identity.hash);
  const writers = { queue: writeQueuePage, topic: writeTopicPage, beside: writeBesidePage };
  const openPage = await writers[write.kind](fold, keys, write);
  return { ...write, summary: summarizePage(write.page, openPage) };
}

async function writeQueuePage(
  fold: Fold,
  keys: DestinationKeys,
  write: PageWrite,
): Promise<OpenPage> {
  const openPage = await readObject<OpenPage>(fold, keys.openPage(write.page));
  const page = await rewritePage(fold, keys, write);
  return openPage.replace(toOpenPage(page));
}

/** A topic's page has an open page only for scheduled messages. */
async function writeTopicPage(
  fold: Fold,
  keys: DestinationKeys,
  write: PageWrite,
): Promise<OpenPage> {
  const page = await rewritePage(fold, keys, write);
  if (!page.hasScheduled) return {};
  return updateObject<OpenPage>(fold, keys.openPage(write.page), () => toOpenPage(page, false));
}

async function writeBesidePage(
  fold: Fold,
  keys: DestinationKeys,
  write: PageWrite,
): Promise<OpenPage> {
  const openPage = await readObject<OpenPage>(fold, keys.openPage(write.page));
  const late = await updateObject<LateEntries>(fold, keys.lateEntries(write.page), (previous) =>
    addLateEntries(openLateEntries(previous), write),
  );
  await publishParkedReceipts(fold, write, late);
  const known = withLateEntries({ copies: openPage.value ?? {}, closed: [] }, late);
  return openPage.replace(toOpenPage(known, isQueue(write.destination)));
}

/** Moves the late entries into the page. If the fold dies before it removes them, both have them. */
async function rewritePage(fold: Fold, keys: DestinationKeys, write: PageWrite): Promise<Page> {
  const late = await readObject<LateEntries>(fold, keys.lateEntries(write.page));
  const page = await updateObject<Page>(fold, keys.page(write.page), (previous) =>
    updatePage(withLateEntries(previous, openLateEntries(late.value)), write, fold.clock()),
  );
  await late.replace(toRemainingEntries(page));
  await publishParkedReceipts(fold, write, page);
  return page;
}

export function writeIndexes(fold: Fold, written: readonly WrittenPage[]): Promise<QueueIndex[]> {
  const byDestination = [...Map.groupBy(written, ({ destination }) => destination)];
  const concurrency = scaleToMemory(concurrentIndexes, fold.memoryMb);
  return mapConcurrently(byDestination, concurrency, (entry) => writeIndex(fold, ...entry));
}

function writeIndex(
  fold: Fold,
  destination: DestinationKey,
  written: readonly WrittenPage[],
): Promise<QueueIndex> {
  const { primary, identity, broker, clock } = fold;
  const now = clock();
  const changed = new Set(written.map(({ page }) => page));
  const receipts = written.flatMap((page) => page.receipts).filter(({ by }) => by === "consumer");
  const consumed = receipts.flatMap(({ stays }) => stays);
  const receiptAt = receipts.reduce((last, { sentAt }) => Math.max(last, sentAt), 0);
  const hasReceipt = consumed.length > 0;
  const copied = written.filter(({ copies }) => copies.length > 0).map(({ page }) => page);
  const isSync = hasSyncStandby(broker.config, primary, toDestination(destination));
  const isTopic = !isQueue(destination);
  const { index: key } = getDestinationKeys(primary, destination, identity.hash);
  return updateObject<QueueIndex>(fold, key, (previous) => ({
    ...previous,
    destination,
    ...(hasReceipt && { receiptAt: Math.max(receiptAt, previous?.receiptAt ?? 0) }),
    ...(isSync && { syncAt: now }),
    ...(hasReceipt &&
      isTopic && {
        firstReceipts: noteFirstReceipts(previous?.firstReceipts ?? {}, consumed),
      }),
    ...(isTopic && { recentPages: noteRecentPages(previous, copied, now) }),
    pages: (previous?.pages ?? [])
      .filter(({ page, newestAt }) => !changed.has(page) && newestAt >= getExpiryTime(now))
      .concat(written.flatMap(({ summary }) => summary ?? []))
      .sort((a, b) => a.page - b.page),
  }));
}

export async function writeSubscriptions(
  fold: Fold,
  entries: readonly ReceivedEntry[],
): Promise<void> {
  const listings = entries.flatMap(({ entry }) =>
    entry.kind === "receipt" && entry.subscriptions ? { ...entry.subscriptions, at: entry.at } : [],
  );
  if (listings.length === 0) return;
  await updateObject<KnownSubscriptions>(
    fold,
    getSubscriptionsKey(fold.primary),
    (previous = { completeAt: 0, items: [] }) =>
      listings.reduce((known, listing) => mergeListing(known, listing, listing.at), previous),
  );
}
