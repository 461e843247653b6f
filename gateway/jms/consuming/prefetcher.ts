import type { SpanMqMessage } from "../../../client/index.ts";
import {
  type FlowControl,
  getDecodedMessage,
  TaskSet,
  waitUntil,
} from "../../../client/internal.ts";
import { isFifo } from "../../../core/destination/fifo.ts";
import type { Message } from "../../../core/message/message.ts";
import type { StoredPolicy } from "../../../core/policy/policy.ts";
import { isExpired } from "../../../core/routing/expiry.ts";
import { withResolvers } from "../../../core/with-resolvers.ts";
import type { Budget } from "../../budget.ts";
import { Gatherer } from "../../gatherer.ts";
import type { DeliveryCounts } from "./delivery-counts.ts";
import type { Outcome, Reader, ReaderObserver } from "./held-message.ts";
import { countFitting, type Holding, hasRoom, isFull } from "./holding.ts";
import {
  type Entry as HeldEntry,
  toFailureVerdict,
  toRejectionVerdict,
  type Verdict,
} from "./verdicts.ts";

/** For each reader: the most credit that is fetched ahead. */
const maxCredit = 1_000;
/** A queue message that no reader has credit for goes back, so that other consumers can have it. */
const maxWaitMs = 5_000;
/** One that no reader wants goes back sooner. Camel replaces its consumer well within this time. */
const maxUnwantedMs = 2_000;
/** It may well come back to this gateway, so it stays hidden a second longer each time. */
const maxUnwantedDelayMs = 30_000;
/** A late reply may never find a consumer, so it is checked less often. */
const maxLateReplyDelayMs = 900_000;
/** One that has been received this often has found no other consumer for about a minute. */
const stuckReceiveCount = 10;
const returnCheckMs = 1_000;
/** Readers renew their credit right after a drain. A poll is still open after so short a gap. */
const maxCreditGapMs = 100;
/** Crash window: if the gateway dies meanwhile, SQS redelivers the acknowledged message. */
const maxDeleteDelayMs = 50;

export interface PrefetcherOptions {
  readonly isTopic: boolean;
  /** An inbox is polled whatever the credit, and has no redelivery policy. */
  readonly isTemporary?: boolean;
  /** Names a topic subscription in the delivery counts. */
  readonly subscription?: string;
  readonly policies?: readonly StoredPolicy[] | undefined;
  /** Called when the last reader has left. */
  onUnused(): void;
  /** Called for the first message that keeps coming back although no reader wants it. */
  onStuck?(received: SpanMqMessage): void;
}

interface Entry extends HeldEntry {
  holding?: Holding | undefined;
}

/**
 * Passes the messages of one client consumer to its readers, in turn and within their credit. Each
 * message is a handler call that lasts until a client settles it. The client library therefore
 * extends its visibility, applies the redelivery policy and tells the standby.
 */
export class Prefetcher implements FlowControl {
  readonly #counts: DeliveryCounts;
  readonly #budget: Budget;
  readonly #stopWatchingBudget: () => void;
  readonly #options: PrefetcherOptions;
  /** In order of their next turn. */
  readonly #readers = new Map<Reader, Holding>();
  readonly #deletions = new WeakMap<SpanMqMessage, (isDeleted: boolean) => void>();
  readonly #capacityListeners: (() => void)[] = [];
  readonly #deletes = new Gatherer(maxDeleteDelayMs);
  readonly #downloads = new TaskSet();
  /** In the order in which they were received. */
  #waiting: Entry[] = [];
  #heldCount = 0;
  #heldBytes = 0;
  #unsettledCount = 0;
  #receivedCount = 0;
  #quietSince = Date.now();
  #noCreditSince: number | undefined = 0;
  #returnTimer: NodeJS.Timeout | undefined;
  #observer: ReaderObserver | undefined;
  #hasReportedStuck = false;
  #isStopped = false;

  constructor(counts: DeliveryCounts, budget: Budget, options: PrefetcherOptions) {
    this.#counts = counts;
    this.#budget = budget;
    this.#stopWatchingBudget = budget.onRoom(() => this.dispatch());
    this.#options = options;
  }

  get readerCount(): number {
    return this.#readers.size;
  }

  /** Whether a client or its transaction still holds a message. */
  get hasUnsettled(): boolean {
    return this.#unsettledCount > 0;
  }

  /** Since when the prefetcher has asked for messages without getting one. */
  get quietSince(): number {
    return this.#quietSince;
  }

  add(reader: Reader): void {
    this.#readers.set(reader, { count: 0, bytes: 0 });
    this.#observer?.onReaderAdded();
  }

  observe(observer: ReaderObserver): void {
    this.#observer = observer;
  }

  isWanted(message: Message): boolean {
    return [...this.#readers.keys()].some((reader) => wants(reader, message));
  }

  listReaders(): Reader[] {
    return [...this.#readers.keys()];
  }

  /** Returns the waiting messages to a queue that is no longer polled. */
  leaveQueue(): void {
    this.#capacityListeners.length = 0;
    for (const entry of this.#waiting.splice(0)) this.#giveBack(entry);
  }

  remove(reader: Reader): void {
    if (this.#readers.delete(reader) && this.#readers.size === 0) this.#options.onUnused();
  }

  /** Returns the waiting messages to SQS, and any that are released later. */
  stop(error?: unknown): void {
    this.#isStopped = true;
    this.#stopWatchingBudget();
    clearTimeout(this.#returnTimer);
    for (const entry of this.#waiting.splice(0)) this.#giveBack(entry);
    for (const reader of [...this.#readers.keys()]) reader.fail(error);
  }

  /** The client library's handler. */
  readonly handle = async (received: SpanMqMessage): Promise<Verdict> => {
    if (
      this.#options.isTemporary &&
      !this.#hasRoom({ count: this.#heldCount, bytes: this.#heldBytes })
    )
      return { later: 1_000 };
    const { promise, resolve } = withResolvers<Verdict>();
    this.#heldCount += 1;
    this.#heldBytes += received.bytes.length;
    this.#budget.take(received.bytes.length);
    this.#quietSince = Date.now();
    this.#offer(this.#createEntry(received, resolve));
    const verdict = await promise;
    if (verdict instanceof Error) throw verdict;
    return verdict;
  };

  /** Delivers what the readers have credit for, and lets the client library fetch more. */
  dispatch(): void {
    for (let index = 0; index < this.#waiting.length; ) {
      const ready = this.#listReady();
      if (ready.length === 0) break;
      const entry = this.#waiting[index] as Entry;
      const takers = ready.filter(([reader]) => wants(reader, entry.message));
      // The message is in memory already, so a spent budget only decides whose turn it is.
      const taker = takers.find(([, holding]) => this.#hasRoom(holding)) ?? takers[0];
      if (!taker && !this.#isFilteredOut(entry.message)) {
        index += 1;
        continue;
      }
      this.#waiting.splice(index, 1);
      if (!taker) entry.finish(undefined);
      // The client library dead-letters it when it receives it again.
      else if (isExpired(entry.message, Date.now())) this.#giveBack(entry);
      else this.#deliver(entry, ...taker);
    }
    this.#trackCredit();
    this.#scheduleReturn();
    for (const listener of this.#capacityListeners) listener();
  }

  getCapacity(): number {
    const minCredit = this.#observer?.needsPolling && this.#readers.size > 0 ? 1 : 0;
    const credit = Math.max(minCredit, this.#sumCredit());
    // Messages that wait although a reader has credit are not for it, and must not hold up its own.
    const skippedCount =
      credit > 0 && this.#hasRoom(this.#measureWaiting()) ? this.#waiting.length : 0;
    return this.#heldCount - this.#waiting.length + credit + Math.min(skippedCount, maxCredit);
  }

  onCapacityChanged(listener: () => void): void {
    this.#capacityListeners.push(listener);
  }

  /** A pointer is small, so the capacity alone would let a thousand large bodies into memory. */
  limitDownload(download: () => Promise<Message>): Promise<Message | undefined> {
    return this.#downloads.run(async () => {
      await waitUntil(async () => this.#isStopped || this.#hasRoomForDownload());
      return this.#isStopped ? undefined : download();
    }, "one at a time");
  }

  onUnhandled(received: SpanMqMessage): void {
    this.#counts.ignoreReceive(this.#options.subscription ?? "", received);
  }

  onDeleteFinished(received: SpanMqMessage, isDeleted: boolean): void {
    this.#deletions.get(received)?.(isDeleted);
  }

  #createEntry(received: SpanMqMessage, resolve: (verdict: Verdict) => void): Entry {
    const deletion = withResolvers<boolean>();
    this.#deletions.set(received, deletion.resolve);
    // A temporary destination does not outlive the gateway, so a commit need not wait for it.
    if (this.#options.isTemporary) deletion.resolve(true);
    const entry: Entry = {
      received,
      message: getDecodedMessage(received),
      ...this.#counts.take(this.#options.subscription ?? "", received),
      sequence: this.#receivedCount++,
      waitingSince: 0,
      deleted: deletion.promise,
      settle: (outcome) => this.#settle(entry, outcome),
      acceptSoon: () => this.#acceptSoon(entry),
      finish: (verdict) => {
        this.#heldCount -= 1;
        this.#heldBytes -= received.bytes.length;
        this.#budget.release(received.bytes.length);
        resolve(verdict);
      },
    };
    return entry;
  }

  #offer(entry: Entry): void {
    if (this.#isStopped) {
      this.#giveBack(entry);
      return;
    }
    entry.waitingSince = Date.now();
    const previous = this.#waiting.findLastIndex(({ sequence }) => sequence < entry.sequence);
    this.#waiting.splice(previous + 1, 0, entry);
    this.dispatch();
  }

  #deliver(entry: Entry, reader: Reader, holding: Holding): void {
    this.#readers.delete(reader);
    this.#readers.set(reader, holding);
    entry.holding = holding;
    this.#unsettledCount += 1;
    holding.count += 1;
    holding.bytes += entry.received.bytes.length;
    reader.deliver(entry);
  }

  #settle(entry: Entry, outcome: Outcome): void {
    this.#leaveHolding(entry);
    if (outcome === "accepted") entry.finish(undefined);
    else if (outcome === "released") this.#offer(entry);
    // Qpid JMS refuses a message that expired in its prefetch buffer.
    else if (isExpired(entry.message, Date.now())) this.#giveBack(entry);
    else if (outcome === "failed") this.#fail(entry);
    else this.#refuse(entry);
  }

  /** A client that allows no redelivery must not reject a message because of the gateway's guess. */
  #refuse(entry: Entry): void {
    if (entry.isGuess && entry.rejection?.limit === "on-arrival")
      this.#offer(Object.assign(entry, { deliveryCount: 1, isGuess: false, rejection: undefined }));
    else entry.finish(toRejectionVerdict(entry.rejection));
  }

  #leaveHolding(entry: Entry): void {
    const { holding } = entry;
    if (!holding) return;
    // No flow frame need follow, because the reader still has its credit.
    if (!this.#hasRoom(holding)) queueMicrotask(() => this.dispatch());
    entry.holding = undefined;
    this.#unsettledCount -= 1;
    holding.count -= 1;
    holding.bytes -= entry.received.bytes.length;
  }

  #acceptSoon(entry: Entry): void {
    const { message, finish } = entry;
    this.#leaveHolding(entry);
    // The next message of its group may be waiting for it.
    if (isFifo(message.destination) || message.groupId) finish(undefined);
    else this.#deletes.add(() => finish(undefined));
  }

  #fail(entry: Entry): void {
    const { subscription = "", policies } = this.#options;
    const next = { deliveryCount: entry.deliveryCount + 1, isGuess: false };
    this.#counts.remember(subscription, entry.received, next);
    entry.finish(toFailureVerdict(entry, policies));
  }

  /** A postponed message does not count towards the redelivery limit. */
  #giveBack(entry: Entry, delayMs = 0): void {
    this.#counts.remember(this.#options.subscription ?? "", entry.received, entry);
    entry.finish({ later: delayMs });
  }

  #scheduleReturn(): void {
    if (this.#options.isTemporary || this.#returnTimer || this.#waiting.length === 0) return;
    this.#returnTimer = setTimeout(() => {
      this.#returnTimer = undefined;
      for (const entry of this.#waiting.splice(0))
        if (!this.#tryReturn(entry)) this.#waiting.push(entry);
      this.#scheduleReturn();
    }, returnCheckMs);
  }

  /** Returns false if the message goes on waiting here. */
  #tryReturn(entry: Entry): boolean {
    const { message, waitingSince } = entry;
    const waitedMs = Date.now() - waitingSince;
    if (waitedMs < maxUnwantedMs) return false;
    if (this.#readers.size === 0 || this.isWanted(message)) {
      if (waitedMs < maxWaitMs || this.#options.isTopic) return false;
      this.#giveBack(entry);
      return true;
    }
    if (this.#observer?.canPassOn(message)) {
      void this.#observer
        .passOn(message)
        .then((isPassedOn) =>
          isPassedOn ? entry.finish(undefined) : this.#postponeUnwanted(entry, maxLateReplyDelayMs),
        );
      return true;
    }
    if (this.#observer?.reroute(message)) return false;
    this.#postponeUnwanted(entry, maxUnwantedDelayMs);
    return true;
  }

  #postponeUnwanted(entry: Entry, maxDelayMs: number): void {
    this.#reportIfStuck(entry.received);
    this.#giveBack(entry, Math.min(entry.received.deliveryCount * 1_000, maxDelayMs));
  }

  #reportIfStuck(received: SpanMqMessage): void {
    if (this.#hasReportedStuck || received.deliveryCount < stuckReceiveCount) return;
    this.#hasReportedStuck = true;
    this.#options.onStuck?.(received);
  }

  #trackCredit(): void {
    const now = Date.now();
    if (this.#sumCredit() === 0) {
      this.#noCreditSince ??= now;
      return;
    }
    if (now - (this.#noCreditSince ?? now) > maxCreditGapMs) this.#quietSince = now;
    this.#noCreditSince = undefined;
  }

  #listReady(): [Reader, Holding][] {
    return [...this.#readers].filter(([{ credit }, holding]) => credit > 0 && !isFull(holding));
  }

  #hasRoom(holding: Holding): boolean {
    return hasRoom(holding, this.#budget);
  }

  #isFilteredOut(message: Message): boolean {
    return (
      this.#options.isTopic && ![...this.#readers.keys()].some((reader) => reader.accepts(message))
    );
  }

  #measureWaiting(): Holding {
    const bytes = this.#waiting.reduce((sum, { received }) => sum + received.bytes.length, 0);
    return { count: this.#waiting.length, bytes };
  }

  #hasRoomForDownload(): boolean {
    return (
      this.#hasRoom(this.#measureWaiting()) &&
      [...this.#readers.values()].some((holding) => this.#hasRoom(holding))
    );
  }

  /** Limits each reader's credit to the messages that it has room for, at their average size. */
  #sumCredit(): number {
    const averageBytes = Math.max(1, this.#heldBytes / Math.max(1, this.#heldCount));
    let sum = 0;
    for (const [{ credit }, holding] of this.#readers)
      sum += Math.min(credit, maxCredit, countFitting(holding, this.#budget, averageBytes));
    return sum;
  }
}

function wants(reader: Reader, message: Message): boolean {
  return reader.accepts(message) && !reader.hasDeclined?.(message);
}
