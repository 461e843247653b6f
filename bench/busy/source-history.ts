// Generates the objects that a standby would have after folding one destination of the mix.

import { sha256 } from "../../aws/crypto/keys.ts";
import { getFoldLimits } from "../../core/broker/standby/journal/fold-limits.ts";
import {
  type DestinationKeys,
  getCopiesKey,
  getDestinationKeys,
  getPageNumber,
  type LateEntries,
  type OpenPage,
  type Page,
  type QueueIndex,
  type StoredCopy,
} from "../../core/standby/layout.ts";
import { summarizePage } from "../../core/standby/pages.ts";
import { encodeEntry } from "../../core/standby/record-format.ts";
import type { StayName } from "../../core/standby/stay.ts";
import type { Survey } from "../../core/standby/survey.ts";
import { us } from "../model/network.ts";
import { type Folder, type LazyObject, toLazyJson, toObject } from "./bucket.ts";
import { range } from "./history.ts";
import { hourMs, type Life, maxLifeMs, minuteMs, type Source } from "./source.ts";
import { getPosition } from "./workload.ts";

/** A large page takes entries for this long. Later ones go beside it. */
const recentMs = 2 * minuteMs;
/** A fold has rewritten each large page that has reached this age. */
const rewriteAgeMs = 23 * hourMs;
/** The traffic that the history has had since the last survey. */
const surveyAgeMs = 2 * minuteMs;

const { smallPageBytes } = getFoldLimits();
const primary = us.location.id;

/** A message, as the folds before some time have stored it. */
interface Stored {
  readonly name: StayName;
  readonly copy: StoredCopy;
  readonly receipts: readonly StayName[];
}

export class SourceHistory {
  readonly source: Source;
  readonly keys: DestinationKeys;
  readonly #startAt: number;
  readonly #foldedUntil: number;
  readonly #firstPage: number;
  readonly #lastPage: number;
  /** The copy of a scheduled message is longer. Each copy has a slot of that size. */
  readonly #copyBytes: { readonly due: number; readonly scheduled: number };
  /** A message's share of its page. Listings estimate sizes with it. */
  readonly #entryBytes: number;
  /** The messages of each open page. */
  readonly #open: ReadonlyMap<number, readonly number[]>;

  constructor(source: Source, startAt: number, foldedUntil: number) {
    this.source = source;
    this.keys = getDestinationKeys(primary, source.key, sha256);
    this.#startAt = startAt;
    this.#foldedUntil = foldedUntil;
    this.#firstPage = getPageNumber(startAt);
    this.#lastPage = getPageNumber(foldedUntil - 1);
    const measure = (dueAt: number): number => this.#encodeCopy(0, startAt, dueAt).length;
    this.#copyBytes = { due: measure(0), scheduled: measure(foldedUntil) };
    const { name, copy, receipts } = this.#describe(1, foldedUntil);
    this.#entryBytes = JSON.stringify([name, copy, ...receipts]).length;
    const open = source.listUnfinished(foldedUntil, startAt, foldedUntil).filter((index) => {
      const { consumedAt, dueAt = 0 } = source.getLife(index);
      return (source.kind === "topic" ? dueAt : Number(consumedAt[0])) >= foldedUntil;
    });
    this.#open = Map.groupBy(open, (index) => getPageNumber(source.getTimestamp(index)));
  }

  listObjects(): (readonly [string, LazyObject])[] {
    const store = (value: object): LazyObject => toObject(JSON.stringify(value), Date.now());
    const index = [this.keys.index, store(this.#getIndex())] as const;
    if (this.source.kind !== "topic") return [index];
    return [index, [this.keys.survey, store(this.#getSurvey())]];
  }

  listFolders(): (readonly [string, Folder])[] {
    const { keys } = this;
    return [
      [keys.pagePrefix, this.#toFolder(keys.pagePrefix, (page) => this.#listPage(page))],
      [keys.openPrefix, this.#toFolder(keys.openPrefix, (page) => this.#listBeside(page))],
    ];
  }

  /** One object has all of the destination's copies. Reads cost the same as with one for each fold. */
  describeCopies(): readonly [string, LazyObject] {
    const slot = this.#copyBytes.scheduled;
    const bytes = slot * this.source.countBefore(this.#foldedUntil);
    const read = (start = 0, end = bytes): Buffer => {
      const texts = range(Math.floor(start / slot), Math.ceil(end / slot)).map((index) => {
        const life = this.source.getLife(index);
        const at = findCopyTime(life, this.#foldedUntil);
        return this.#encodeCopy(index, at, life.dueAt).padEnd(slot);
      });
      return Buffer.from(texts.join("")).subarray(start % slot, (start % slot) + end - start);
    };
    return [getCopiesKey(primary, this.#objectId), { bytes, modifiedAt: this.#foldedUntil, read }];
  }

  get #objectId(): string {
    return String(this.source.number).padStart(20, "0");
  }

  #getIndex(): QueueIndex {
    const { key: destination, kind, readers } = this.source;
    const receiptAt = this.#foldedUntil;
    const pages = [...this.#open].flatMap(([page, indexes]) => {
      // A summary needs no names, each of which takes a hash.
      const copies = indexes.map((index, place) => [place, this.#getCopy(index, receiptAt)]);
      return summarizePage(page, Object.fromEntries(copies)) ?? [];
    });
    if (kind !== "topic") return { destination, receiptAt, pages };
    const firstReceipts = Object.fromEntries(readers.map(({ tag }) => [tag, this.#startAt]));
    return { destination, receiptAt, firstReceipts, recentPages: this.#listRecentPages(), pages };
  }

  #getSurvey(): Survey {
    const { source } = this;
    const at = this.#foldedUntil - surveyAgeMs;
    const lacking = source.listUnfinished(at, this.#startAt, at).filter((index) => {
      const { consumedAt, dueAt = 0 } = source.getLife(index);
      return dueAt < at && consumedAt.some((time) => time >= at);
    });
    return {
      version: 1,
      at,
      covered: Object.fromEntries(source.readers.map(({ tag }) => [tag, this.#startAt])),
      lacking: [...new Set(lacking.map((index) => getPageNumber(source.getTimestamp(index))))],
      unread: [],
    };
  }

  /** The releases and deliveries of scheduled events add old pages to those of the last hour. */
  #listRecentPages(): { page: number; at: number }[] {
    const { source } = this;
    const since = this.#foldedUntil - hourMs;
    const lastAt = new Map<number, number>();
    const note = (index: number): void => {
      const page = getPageNumber(source.getTimestamp(index));
      const at = findCopyTime(source.getLife(index), this.#foldedUntil);
      if (at >= since) lastAt.set(page, Math.max(at, lastAt.get(page) ?? 0));
    };
    for (const index of source.listUnfinished(since, this.#startAt, since)) note(index);
    for (const page of range(Math.max(this.#firstPage, getPageNumber(since)), this.#lastPage + 1))
      if (this.#count(page) > 0) lastAt.set(page, this.#getEnd(page));
    return [...lastAt].map(([page, at]) => ({ page, at }));
  }

  #toFolder(prefix: string, list: (page: number) => (readonly [string, LazyObject])[]): Folder {
    const [firstPage, lastPage] = [this.#firstPage, this.#lastPage];
    return function* (fromKey, toKey) {
      const toPage = (key: string): number => Number.parseInt(key.slice(prefix.length), 10);
      const last = Math.min(lastPage, toPage(toKey) || lastPage);
      for (let page = Math.max(firstPage, toPage(fromKey) || 0); page <= last; page += 1)
        yield* list(page);
    };
  }

  #listPage(page: number): (readonly [string, LazyObject])[] {
    if (this.#count(page) === 0) return [];
    const modifiedAt = this.#findRewriteTime(page) ?? this.#findChangeTime(page);
    const bytes = this.#count(page) * this.#entryBytes;
    return [[this.keys.page(page), toLazyJson(() => this.#getPage(page), bytes, modifiedAt)]];
  }

  #listBeside(page: number): (readonly [string, LazyObject])[] {
    const objects: (readonly [string, LazyObject])[] = [];
    const add = (key: string, count: number, get: () => object): void => {
      objects.push([key, toLazyJson(get, count * this.#entryBytes, this.#findChangeTime(page))]);
    };
    const open = this.#open.get(page);
    if (open) add(this.keys.openPage(page), open.length, () => this.#getOpenPage(open));
    const rewrittenAt = this.#findRewriteTime(page) ?? Infinity;
    if (rewrittenAt < this.#findChangeTime(page))
      add(this.keys.lateEntries(page), Math.ceil(this.#count(page) / 50), () =>
        this.#getLateEntries(page, rewrittenAt),
      );
    return objects;
  }

  /** Returns `undefined` for a small page, which every entry rewrites. */
  #findRewriteTime(page: number): number | undefined {
    if (this.#count(page) * this.#entryBytes <= smallPageBytes) return undefined;
    const rewrittenAt = this.#getEnd(page) + rewriteAgeMs;
    const isRewritten = this.source.kind !== "fifo" && rewrittenAt < this.#foldedUntil;
    return isRewritten ? rewrittenAt : Math.min(this.#getEnd(page) + recentMs, this.#foldedUntil);
  }

  /** Returns the time of the page's last entry. For a page without further ones, it is an upper bound. */
  #findChangeTime(page: number): number {
    const end = this.#getEnd(page);
    if (this.source.kind === "fifo") return Math.min(end + minuteMs, this.#foldedUntil);
    if (end + maxLifeMs < this.#foldedUntil - hourMs) return end + maxLifeMs;
    const times = this.source.listUnfinished(end, page * minuteMs, end).flatMap((index) => {
      const { copiedAt, consumedAt } = this.source.getLife(index);
      return [...copiedAt, ...consumedAt];
    });
    return times.reduce((last, at) => (at < this.#foldedUntil ? Math.max(last, at) : last), end);
  }

  #getPage(page: number): Page {
    const until = this.#findRewriteTime(page) ?? this.#foldedUntil;
    const indexes = this.source.listSent(page * minuteMs, this.#getEnd(page));
    const stored = indexes.map((index) => this.#describe(index, until));
    const hasScheduled = indexes.some((index) => this.source.getLife(index).dueAt);
    return {
      copies: toCopies(stored),
      closed: stored.flatMap(({ receipts }) => receipts),
      ...(hasScheduled && { hasScheduled }),
    };
  }

  #getOpenPage(indexes: readonly number[]): OpenPage {
    return toCopies(indexes.map((index) => this.#describe(index, this.#foldedUntil)));
  }

  #getLateEntries(page: number, rewrittenAt: number): LateEntries {
    const stored = this.source
      .listUnfinished(rewrittenAt, page * minuteMs, this.#getEnd(page))
      .map((index) => this.#describe(index, this.#foldedUntil));
    const copies = toCopies(stored.filter(({ copy }) => copy.at >= rewrittenAt));
    return { version: 2, closed: stored.flatMap(({ receipts }) => receipts), copies };
  }

  #describe(index: number, until: number): Stored {
    const { source } = this;
    const { consumedAt } = source.getLife(index);
    // Only a stay that can get another entry needs its real name, which takes a hash.
    const name = consumedAt.some((at) => at >= this.#foldedUntil)
      ? source.getName(index)
      : `${source.getTimestamp(index).toString(36)}.${String(index).padStart(24, "s")}`;
    const receipts = consumedAt.flatMap((at, place) =>
      at < until ? source.toReceiptName(name, place) : [],
    );
    return { name, copy: this.#getCopy(index, until), receipts };
  }

  #getCopy(index: number, until: number): StoredCopy {
    const { source } = this;
    const life = source.getLife(index);
    const { dueAt = 0 } = life;
    const at = findCopyTime(life, until);
    const start = index * this.#copyBytes.scheduled;
    return {
      object: this.#objectId,
      start,
      end: start + this.#copyBytes[at < dueAt ? "scheduled" : "due"],
      at,
      foldedAt: source.getTimestamp(index),
      ...(at < dueAt && { dueAt }),
      ...(at === dueAt && { deliveryFoldedAt: at }),
      ...(source.kind === "fifo" && {
        group: source.getGroup(index),
        position: getPosition(index),
      }),
    };
  }

  #encodeCopy(index: number, at: number, dueAt?: number): string {
    return encodeEntry({ kind: "copy", message: this.source.createMessage(index, at, dueAt), at });
  }

  #count(page: number): number {
    return this.source.countBefore(this.#getEnd(page)) - this.source.countBefore(page * minuteMs);
  }

  #getEnd(page: number): number {
    return Math.min((page + 1) * minuteMs, this.#foldedUntil);
  }
}

/** Returns the time of a message's last copy before a time. */
function findCopyTime({ copiedAt }: Life, until: number): number {
  return copiedAt.findLast((at) => at < until) ?? Number(copiedAt[0]);
}

function toCopies(stored: readonly Stored[]): Page["copies"] {
  return Object.fromEntries(stored.map(({ name, copy }) => [name, copy]));
}
