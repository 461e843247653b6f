// The object beside a large page, which holds the entries that came after its last rewrite.

import type { LateEntries, Page } from "./layout.ts";
import { addCopies, listParkedReceipts, type PageUpdate } from "./pages.ts";

const formatVersion = 2;

/** Returns the entries of a stored object. Throws if a later version has written it. */
export function openLateEntries(stored: LateEntries = { closed: [] }): LateEntries {
  if ((stored.version ?? 1) <= formatVersion) return stored;
  throw new Error(
    `a newer version of SpanMQ wrote late entries of format ${stored.version} to the journal: ` +
      "deploy that version again",
  );
}

/** The result has a version only if it has copies. */
export function addLateEntries(late: LateEntries, update: PageUpdate): LateEntries {
  const receipts = update.receipts.flatMap(({ stays }) => stays);
  const closed = [...new Set([...late.closed, ...receipts])];
  if (update.copies.length === 0) return { ...late, closed };
  const copies = addCopies(Object.entries(late.copies ?? {}), update.copies);
  return { ...late, closed, version: formatVersion, copies };
}

/** Returns what stays beside a page that has taken in its late entries, if anything does. */
export function toRemainingEntries(page: Page): LateEntries | undefined {
  return page.parked && { closed: listParkedReceipts(page), parked: page.parked };
}

/** The result can name a stay's receipt twice. */
export function withLateEntries(page: Page | undefined, late: LateEntries): Page {
  const { copies = {}, closed = [] } = page ?? {};
  return {
    ...page,
    copies: late.copies ? addCopies(Object.entries(copies), Object.entries(late.copies)) : copies,
    closed: [...closed, ...late.closed],
  };
}
