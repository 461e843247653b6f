import { toBatches } from "../../../batches.ts";
import {
  countStays,
  mergeUpdates,
  type PageEntries,
  type PagePlace,
  type PageUpdate,
} from "../../../standby/pages.ts";
import type { Fold } from "./fold-limits.ts";
import { fitsBeside, isRecent, type PageWrite, planWrite, type WritePlan } from "./write-plan.ts";

const concurrentListings = 64;

/** The pages that one round of a fold writes, and their updates. */
export class Round {
  /** The copies and receipts that it has so far. */
  stays = 0;
  readonly #fold: Fold;
  readonly #plans = new Map<string, WritePlan>();
  readonly #updates: PageUpdate[] = [];
  #storedBytes = 0;

  constructor(fold: Fold) {
    this.#fold = fold;
  }

  /** False once the round must start its writes. */
  hasTimeLeft(): boolean {
    const { lastQuarterPages, pageMs, lastQuarterBytes, byteMs } = this.#fold.limits;
    const pagesMs = Math.max(0, this.#plans.size - lastQuarterPages) * pageMs;
    const bytesMs = Math.max(0, this.#storedBytes - lastQuarterBytes) * byteMs;
    return this.#fold.hasTimeLeft(pagesMs + bytesMs);
  }

  /** Takes the pages for which it has room. An empty round takes at least one. */
  async admit(
    pages: readonly PageEntries[],
  ): Promise<{ readonly admitted: PageEntries[]; readonly refused: PageEntries[] }> {
    const unplanned = pages.filter((page) => !this.#hasPlan(page));
    for (const batch of toBatches(unplanned, { maxItems: concurrentListings })) {
      if (this.#isFull()) break;
      // A recent page counts no stored bytes, so it still fits when no older one does.
      const planned = batch
        .filter((page) => this.#hasRoomToRewrite() || isRecent(this.#fold, page))
        .map(async (page) => [page, await planWrite(this.#fold, page)] as const);
      for (const [page, plan] of await Promise.all(planned)) {
        const hasRoom = plan.storedBytes === 0 || this.#hasRoomToRewrite();
        if (!hasRoom || this.#isFull()) continue;
        this.#plans.set(getPageId(page), plan);
        this.#storedBytes += plan.storedBytes;
      }
    }
    return {
      admitted: pages.filter((page) => this.#hasPlan(page)),
      refused: pages.filter((page) => !this.#hasPlan(page)),
    };
  }

  /** Adds the updates of admitted pages. */
  add(updates: readonly PageUpdate[]): void {
    for (const update of updates) {
      this.#updates.push(update);
      this.stays += countStays(update);
    }
  }

  /** Returns one write for each page. */
  listWrites(): PageWrite[] {
    const updates = Map.groupBy(this.#updates, getPageId);
    return [...this.#plans].map(([id, plan]) => ({
      ...mergeUpdates(updates.get(id) as PageUpdate[]),
      ...plan,
    }));
  }

  #hasRoomToRewrite(): boolean {
    const { roundStoredBytes, lastQuarterBytes } = this.#fold.limits;
    if (this.#storedBytes >= roundStoredBytes) return false;
    return this.#storedBytes < lastQuarterBytes || this.hasTimeLeft();
  }

  /** Whether it can take no further page, because of their number or the time to write them. */
  #isFull(): boolean {
    const { roundPages, lastQuarterPages } = this.#fold.limits;
    const { size } = this.#plans;
    return size >= roundPages || (size >= lastQuarterPages && !this.hasTimeLeft());
  }

  /** A plan that leaves the page unchanged does not cover an entry that must go into it. */
  #hasPlan(page: PageEntries): boolean {
    const plan = this.#plans.get(getPageId(page));
    if (plan?.kind !== "beside") return plan !== undefined;
    return fitsBeside(this.#fold, page, plan.knownStays);
  }
}

function getPageId({ page, destination }: PagePlace): string {
  return `${page}|${destination}`;
}
