import { mapConcurrently, toBatches } from "../../../batches.ts";
import type { BrokerId } from "../../../ids.ts";
import type { Message } from "../../../message/message.ts";
import type { ObjectListing, ObjectStore } from "../../../ports/objects.ts";
import { openLateEntries, withLateEntries } from "../../../standby/late-entries.ts";
import {
  type DestinationKeys,
  getCopiesKey,
  getIndexPrefix,
  type Page,
  type QueueIndex,
} from "../../../standby/layout.ts";
import { decodeRecord } from "../../../standby/record-format.ts";
import type { Stay } from "../../../standby/selection.ts";

declare const TextDecoder: new () => { decode(bytes: Uint8Array): string };

/** Reading this many unwanted bytes is quicker than another request. */
const maxGapBytes = 16 * 1_024;

export async function readJson<T>(objects: ObjectStore, key: string): Promise<T | undefined> {
  const stored = await objects.read(key);
  return stored && JSON.parse(stored.text);
}

/** Reads the late entries first, because a fold can move them into the page between the reads. */
export async function readPage(
  objects: ObjectStore,
  keys: DestinationKeys,
  page: number,
): Promise<Page | undefined> {
  const late = openLateEntries(await readJson(objects, keys.lateEntries(page)));
  const stored = await readJson<Page>(objects, keys.page(page));
  return stored && withLateEntries(stored, late);
}

export async function listAllObjects(
  objects: ObjectStore,
  prefix: string,
  startAfter?: string,
): Promise<ObjectListing["objects"]> {
  const listing = await objects.list(prefix, startAfter);
  if (!listing.isTruncated) return listing.objects;
  return listing.objects.concat(await listAllObjects(objects, prefix, listing.objects.at(-1)?.key));
}

export async function readIndexes(objects: ObjectStore, primary: BrokerId): Promise<QueueIndex[]> {
  const listed = await listAllObjects(objects, getIndexPrefix(primary));
  const indexes = await mapConcurrently(listed, 32, ({ key }) =>
    readJson<QueueIndex>(objects, key),
  );
  return indexes.filter((index) => index !== undefined);
}

/**
 * Orders stays as their copies are stored, so that a batch needs few reads. The objects keep the
 * order of their first stays.
 */
export function toStoredOrder(stays: readonly Stay[]): Stay[] {
  const objects = [...Map.groupBy(stays, ({ object }) => object).values()];
  return objects.flatMap((group) => group.sort((a, b) => a.start - b.start));
}

/**
 * Splits stays into the batches that a job holds in memory.
 *
 * @param readers How many destinations hold a batch at the same time.
 */
export function toStayBatches<S extends Stay>(
  stays: readonly S[],
  maxItems = Infinity,
  readers = 1,
): S[][] {
  return toBatches(stays, {
    maxItems: Math.min(maxItems, 2_000 / readers),
    maxWeight: 16e6 / readers,
    weigh: ({ start, end }) => end - start,
  });
}

/** Reads the messages of stays. The result lacks those whose copy is missing or damaged. */
export async function readMessages(
  objects: ObjectStore,
  primary: BrokerId,
  stays: readonly Stay[],
): Promise<ReadonlyMap<Stay, Message>> {
  const messages = new Map<Stay, Message>();
  const decoder = new TextDecoder();
  const reads = toRanges(stays).map(async ({ object, start, end, members }) => {
    const bytes = await objects.readRange(getCopiesKey(primary, object), start, end);
    if (!bytes) return;
    for (const stay of members) {
      const text = decoder.decode(bytes.subarray(stay.start - start, stay.end - start));
      const [entry] = decodeRecord(text, "broker") ?? [];
      if (entry?.kind === "copy") messages.set(stay, entry.message);
    }
  });
  await Promise.all(reads);
  return messages;
}

function toRanges(stays: readonly Stay[]) {
  const ranges: { object: string; start: number; end: number; members: Stay[] }[] = [];
  for (const stay of toStoredOrder(stays)) {
    const { object, start, end } = stay;
    const last = ranges.at(-1);
    if (last?.object === object && start - last.end <= maxGapBytes) {
      last.end = end;
      last.members.push(stay);
    } else ranges.push({ object, start, end, members: [stay] });
  }
  return ranges;
}
