// Finds a destination's pages without reading them.

import { mapConcurrently } from "../../../batches.ts";
import type { ObjectStore } from "../../../ports/objects.ts";
import { listRecentPages } from "../../../standby/late-copies.ts";
import type { DestinationKeys, QueueIndex } from "../../../standby/layout.ts";
import type { StandbyPorts } from "./ports.ts";
import { listAllObjects } from "./read.ts";

export interface PageRange {
  readonly firstPage: number;
  readonly lastPage: number;
  /** Limits the range to these pages. */
  readonly pages?: readonly number[] | undefined;
}

export interface ListedPage {
  readonly page: number;
  readonly bytes: number;
}

export const allPages: PageRange = { firstPage: 0, lastPage: Infinity };
const maxSingleListings = 64;

/** Lists the stored pages of a range, in order. It skips the history between the wanted `pages`. */
export async function listPages(
  objects: ObjectStore,
  keys: DestinationKeys,
  { firstPage, lastPage, pages }: PageRange,
): Promise<ListedPage[]> {
  const sorted = pages?.toSorted((a, b) => a - b);
  const wanted = pages && new Set(pages);
  const findNext = (from: number): number | undefined =>
    sorted ? sorted.find((page) => page >= from) : from;
  const found: ListedPage[] = [];
  let next = findNext(firstPage);
  while (next !== undefined && next <= lastPage) {
    const listing = await objects.list(keys.pagePrefix, next > 0 ? keys.page(next - 1) : undefined);
    const listed = listing.objects.map(({ key, bytes }) => ({
      page: toPageNumber(key, keys.pagePrefix),
      bytes,
    }));
    found.push(...listed.filter(({ page }) => page <= lastPage && (wanted?.has(page) ?? true)));
    const last = listed.at(-1);
    next = listing.isTruncated && last ? findNext(last.page + 1) : undefined;
  }
  return found;
}

/**
 * Like `listPages`, but it takes a request for each wanted page, if they are few. That costs more
 * and is quicker, because a listing of the history between scattered pages takes long to parse.
 */
export async function listPagesQuickly(
  objects: ObjectStore,
  keys: DestinationKeys,
  range: PageRange,
): Promise<ListedPage[]> {
  const { firstPage, lastPage, pages } = range;
  if (!pages || pages.length > maxSingleListings) return listPages(objects, keys, range);
  const wanted = [...new Set(pages)].filter((page) => page >= firstPage && page <= lastPage);
  const found = await mapConcurrently(wanted, 8, async (page) => {
    const listing = await objects.list(keys.page(page));
    return listing.objects.map(({ bytes }) => ({ page, bytes }));
  });
  return found.flat().sort((a, b) => a.page - b.page);
}

/** Lists the pages of a topic that may have got a copy after a time. */
export async function listCopiedPages(
  { objects, clock }: StandbyPorts,
  keys: DestinationKeys,
  index: QueueIndex | undefined,
  after: number,
): Promise<number[]> {
  // The index remembers an hour. That saves up to 44 listings.
  return listRecentPages(index, after, clock()) ?? listChangedPages(objects, keys, after);
}

/** Lists the pages, from `firstPage` on, that have got a copy or a receipt after a time. */
export async function listChangedPages(
  objects: ObjectStore,
  keys: DestinationKeys,
  after: number,
  firstPage = 0,
): Promise<number[]> {
  const pages: number[] = [];
  // Late entries come first, because a fold can move them into their page between the listings.
  for (const [prefix, getKey] of [
    [keys.openPrefix, keys.openPage],
    [keys.pagePrefix, keys.page],
  ] as const) {
    const startAfter = firstPage > 0 ? getKey(firstPage - 1) : undefined;
    for (const { key, modifiedAt = Infinity } of await listAllObjects(objects, prefix, startAfter))
      if (modifiedAt > after) pages.push(toPageNumber(key, prefix));
  }
  return pages;
}

function toPageNumber(key: string, prefix: string): number {
  return Number.parseInt(key.slice(prefix.length), 10);
}
