import type { DestinationKey } from "../../../destination/destination.ts";
import { isFifoName } from "../../../destination/fifo.ts";
import { createPrecedenceTest, orderGroups } from "../../../standby/group-order.ts";
import type { Cursor } from "../../../standby/jobs.ts";
import { type DestinationKeys, getDestinationKeys, type Page } from "../../../standby/layout.ts";
import type { Stay } from "../../../standby/selection.ts";
import {
  type ListedPage,
  listPages,
  listPagesQuickly,
  type PageRange,
} from "../journal/list-pages.ts";
import { readPage } from "../journal/read.ts";
import { Room } from "../journal/room.ts";
import { type Bookmark, getBookmark } from "./bookmarks.ts";
import type { Job } from "./job.ts";

export interface ScanRange extends PageRange {
  /** Reads the pages from the newest to the oldest. Never set it for a FIFO destination. */
  readonly isNewestFirst?: true;
}

/** A pass over the retained copies of one destination, whether or not they have a receipt. */
export interface Scan<S extends Stay> extends ScanRange {
  readonly destination: DestinationKey;
  /** The copies are sent to a FIFO queue. */
  readonly isSentInOrder: boolean;
  /** A visit can span pages, so that a quiet destination does not cost round trips per minute. */
  readonly joinsPages?: true;
  /** The scan also stops at this time. */
  readonly deadline?: number | undefined;
  /** Must give the same stays in each step of the job, because the cursor counts them. */
  select(page: Page): readonly S[] | Promise<readonly S[]>;
  visit(stays: readonly S[]): Promise<void>;
}

type ReadPage<S> = readonly [page: number, stays: readonly S[]];

/** A FIFO group takes one call per message, and a batch must not outlast the invocation. */
const maxFifoBatch = 100;

/** Continues from the bookmark's cursor, and clears it at the end. Returns false if time ran out. */
export async function scanCopies<S extends Stay>(
  job: Job,
  scan: Scan<S>,
  bookmark: Bookmark = getBookmark(job),
  room: Room = new Room(),
): Promise<boolean> {
  const { context, request } = job;
  const keys = getDestinationKeys(request.from, scan.destination, context.identity.hash);
  const { cursor: start } = bookmark.read();
  const hasTimeLeft = (): boolean =>
    context.hasTimeLeft() && context.clock() < (scan.deadline ?? Infinity);

  async function visitTogether(pages: readonly ReadPage<S>[]): Promise<boolean> {
    const [firstPage] = pages[0] as ReadPage<S>;
    const [lastPage] = pages.at(-1) as ReadPage<S>;
    let visited = firstPage === start?.page ? start.offset : 0;
    const left = pages.flatMap(([, stays], index) => stays.slice(index === 0 ? visited : 0));
    for (const batch of room.toStayBatches(left, scan.isSentInOrder ? maxFifoBatch : undefined)) {
      if (!hasTimeLeft()) return false;
      await scan.visit(batch);
      visited += batch.length;
      bookmark.write({ cursor: toCursor(pages, visited) });
      await job.saveIfDue();
    }
    bookmark.write({ cursor: { page: lastPage + (scan.isNewestFirst ? -1 : 1), offset: 0 } });
    await job.saveIfDue();
    return true;
  }

  async function visitPages(batch: readonly ListedPage[]): Promise<boolean> {
    const pages = await Promise.all(batch.map(({ page }) => readInOrder(job, scan, keys, page)));
    for (const together of scan.joinsPages ? [pages] : pages.map((page) => [page]))
      if (!(await visitTogether(together))) return false;
    return true;
  }

  const batches = room.toPageBatches(await listScanPages(job, scan, keys, start?.page));
  for (const [index, batch] of batches.entries()) {
    const isWhole = await room.holdPages(batch, async (hasWaited) => {
      if ((index > 0 || hasWaited) && !hasTimeLeft()) return false;
      return visitPages(batch);
    });
    if (!isWhole) return false;
  }
  bookmark.write({});
  return true;
}

/** Returns the place after the first `offset` stays of some pages. */
function toCursor([first, ...later]: readonly ReadPage<Stay>[], offset: number): Cursor {
  const [page, { length }] = first as ReadPage<Stay>;
  return offset > length && later.length > 0 ? toCursor(later, offset - length) : { page, offset };
}

/** Lists the pages that a scan has left, in its order. */
async function listScanPages<S extends Stay>(
  { context: { objects } }: Job,
  scan: Scan<S>,
  keys: DestinationKeys,
  startPage: number | undefined,
): Promise<ListedPage[]> {
  const { firstPage, lastPage } = scan;
  // A FIFO message can move to the previous page.
  const pages = isFifoName(scan.destination)
    ? scan.pages?.flatMap((page) => [page - 1, page])
    : scan.pages;
  if (!scan.isNewestFirst)
    return listPages(objects, keys, { firstPage: startPage ?? firstPage, lastPage, pages });
  const range = { firstPage, lastPage: startPage ?? lastPage, pages };
  return (await listPagesQuickly(objects, keys, range)).reverse();
}

async function readInOrder<S extends Stay>(
  { context: { objects } }: Job,
  scan: Scan<S>,
  keys: DestinationKeys,
  page: number,
): Promise<ReadPage<S>> {
  const read = async (each: number): Promise<readonly S[]> => {
    const stored = await readPage(objects, keys, each);
    return stored ? scan.select(stored) : [];
  };
  return [page, await (isFifoName(scan.destination) ? readFifoPage(read, page) : read(page))];
}

/** A FIFO message moves to the previous page if it precedes a message of that page in its group. */
async function readFifoPage<S extends Stay>(
  read: (page: number) => Promise<readonly S[]>,
  page: number,
): Promise<S[]> {
  const [previous, own, next] = await Promise.all([read(page - 1), read(page), read(page + 1)]);
  const hasMoved = createPrecedenceTest(previous);
  const moving = next.filter(createPrecedenceTest(own));
  return orderGroups([...own.filter((stay) => !hasMoved(stay)), ...moving]);
}
