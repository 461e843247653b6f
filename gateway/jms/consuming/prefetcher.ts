import { Unhandled } from "../../../client/delivery/index.ts";
import type { SpanMqMessage } from "../../../client/index.ts";
import {
  type FlowControl,
  getDecodedMessage,
  TaskSet,
  waitUntil,
} from "../../../client/internal.ts";
import { isFifo } from "../../../core/destination/fifo.ts";
import type { Message } from "../../../core/message/message.ts";
import { isExpired } from "../../../core/routing/expiry.ts";
import type { Budget } from "../../budget.ts";
import { type Competitor, Competitors, wants } from "./competitors.ts";
import { Deletes } from "./deletes.ts";
import type { DeliveryCounts } from "./delivery-counts.ts";
import { GroupGaps } from "./group-gaps.ts";
import {
  HeldMessage,
  type Holder,
  type Owner,
  type Reader,
  type ReaderObserver,
} from "./held-message.ts";
import { countFitting, type Holding, hasRoom, isFull, toHolding } from "./holding.ts";
import { type DeliveryEnding, judgeDelivery, type Rejection } from "./outcomes.ts";
import type { PrefetcherOptions } from "./prefetcher-options.ts";
import { ProgressTracker } from "./progress-tracker.ts";
import { type Obstacle, Returns } from "./returns.ts";
import { Silence } from "./silence.ts";
import {
  findRetryPolicy,
  toFailureVerdict,
  toRejectionVerdict,
  toRetryVerdict,
  type Verdict,
} from "./verdicts.ts";

/** For each reader: the most credit that is fetched ahead. */
const maxCredit = 1_000;
const returnCheckMs = 1_000;
const offerDelayMs = 1_000;

/**
 * Passes the messages of one consumer of the client library to its readers, within their credit. A
 * reader is a consumer of a gateway's client. Each message is a handler call that lasts until a
 * client settles it. The client library therefore extends its visibility, applies the redelivery
 * policy and tells the standby.
 */
export class Prefetcher implements FlowControl, Owner {
  readonly subscription: string;
  readonly progress = new ProgressTracker();
  readonly silence = new Silence();
  readonly #counts: DeliveryCounts;
  readonly #budget: Budget;
  readonly #stopWatchingBudget: () => void;
  readonly #options: PrefetcherOptions;
  readonly #competitors: Competitors;
  readonly #returns: Returns;
  readonly #readers = new Map<Reader, Competitor>();
  readonly #held = new Set<HeldMessage>();
  readonly #gaps = new GroupGaps(() => this.dispatch());
  readonly #capacityListeners: (() => void)[] = [];
  readonly #deletes = new Deletes();
  readonly #downloads = new TaskSet();
  /** In the order in which they were received. */
  #waiting: HeldMessage[] = [];
  #heldBytes = 0;
  #receivedCount = 0;
  #returnTimer: NodeJS.Timeout | undefined;
  #observer: ReaderObserver | undefined;
  #isStopped = false;

  constructor(counts: DeliveryCounts, budget: Budget, options: PrefetcherOptions) {
    this.subscription = options.subscription ?? "";
    this.#counts = counts;
    this.#budget = budget;
    this.#stopWatchingBudget = budget.onRoom(() => this.dispatch());
    this.#options = options;
    this.#competitors = options.competitors ?? new Competitors();
    this.#competitors.dispatchers.add(this.#dispatchWaiting);
    this.#returns = new Returns({ ...options, giveBack: (...args) => this.#giveBack(...args) });
  }

  get readerCount(): number {
    return this.#readers.size;
  }

  /** Whether a client or its transaction still holds a message. */
  get hasUnsettled(): boolean {
    return [...this.#held].some(({ reader }) => reader);
  }

  get isFull(): boolean {
    return !this.#hasRoom({ count: this.#held.size, bytes: this.#heldBytes });
  }

  add(reader: Reader): void {
    this.#readers.set(reader, this.#competitors.add(reader));
    this.#observer?.onReaderAdded();
  }

  observe(observer: ReaderObserver): void {
    this.#observer = observer;
  }

  isWanted(message: Message): boolean {
    return this.#listServed().some(({ reader }) => wants(reader, message));
  }

  listReaders(): Reader[] {
    return [...this.#readers.keys()];
  }

  /** Lists the messages that a reader has neither settled nor added to a transaction. */
  listDelivered(reader: Reader): HeldMessage[] {
    return [...(this.#readers.get(reader)?.held ?? [])].filter(
      ({ state }) => state === "delivered",
    );
  }

  /** Lists the messages that are hidden in SQS, and that no client has settled. */
  listHeld(): HeldMessage[] {
    return [...this.#held]
      .filter(({ state }) => state !== "finished")
      .sort((left, right) => left.sequence - right.sequence);
  }

  /** Returns the waiting messages to a queue that is no longer polled. */
  leaveQueue(): void {
    this.#capacityListeners.length = 0;
    for (const held of this.#waiting.splice(0)) this.#giveBack(held);
  }

  remove(reader: Reader): void {
    const competitor = this.#readers.get(reader);
    if (!competitor) return;
    this.#readers.delete(reader);
    this.#competitors.remove(competitor);
    if (this.#readers.size === 0) this.#options.onUnused();
    // Messages may have waited for this reader, as the exclusive consumer or their group's owner.
    this.dispatch();
  }

  /** Returns the waiting messages to SQS, and any that are released later. */
  stop(error?: unknown): void {
    this.#isStopped = true;
    this.#stopWatchingBudget();
    this.#competitors.dispatchers.delete(this.#dispatchWaiting);
    clearTimeout(this.#returnTimer);
    for (const held of this.#waiting.splice(0)) this.#giveBack(held);
    for (const reader of [...this.#readers.keys()]) reader.fail(error);
  }

  /** The client library's handler. */
  readonly handle = async (received: SpanMqMessage): Promise<Verdict> => {
    if (this.#options.isTemporary && this.isFull) {
      this.onUnhandled(received);
      return new Unhandled(1_000);
    }
    const sequence = this.#gaps.close(getDecodedMessage(received)) ?? this.#receivedCount++;
    const count = this.#counts.take(this.subscription, received);
    const held = new HeldMessage(this, received, sequence, count);
    // A temporary destination does not outlive the gateway, so a commit need not wait for it.
    if (this.#options.isTemporary) held.deletion.resolve(true);
    this.#held.add(held);
    this.#heldBytes += held.bytes;
    this.#budget.take(held.bytes);
    this.silence.noteMessage();
    this.#offer(held);
    const verdict = await held.verdict.promise;
    if (verdict instanceof Error) throw verdict;
    return verdict;
  };

  /** Delivers what the readers have credit for, and lets the client library fetch more. */
  dispatch(): void {
    this.#competitors.dispatch();
  }

  getCapacity(): number {
    const minCredit = this.#observer?.needsPolling && this.#readers.size > 0 ? 1 : 0;
    const credit = Math.max(minCredit, this.#sumCredit());
    // Messages that wait although a reader has credit are not for it, and must not hold up its own.
    const skippedCount =
      credit > 0 && this.#hasRoom(toHolding(this.#waiting)) ? this.#waiting.length : 0;
    return this.#held.size - this.#waiting.length + credit + Math.min(skippedCount, maxCredit);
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
    this.#counts.ignoreReceive(this.subscription, received);
  }

  defersDelete(received: SpanMqMessage): boolean {
    return this.#deletes.find(received)?.mode === "deferred";
  }

  confirmsDelete(received: SpanMqMessage): boolean {
    return this.#deletes.find(received)?.mode === "confirmed";
  }

  onDeleteFinished(received: SpanMqMessage, isDeleted: boolean): void {
    this.#deletes.find(received)?.resolve(isDeleted);
  }

  onSettled(
    held: HeldMessage,
    { reader, count, bytes }: Holder,
    ending: DeliveryEnding,
    rejection?: Rejection,
  ): void {
    const hadRoom = this.#hasRoom({ count: count + 1, bytes: bytes + held.bytes });
    // The reader may now have room again. It still has credit, so no flow frame would trigger this.
    if (!hadRoom) queueMicrotask(() => this.dispatch());
    this.progress.noteSettled(reader, held);
    this.#options.stalls?.delete(held);
    if (ending === "accepted") this.#deletes.add(held);
    else this.#takeBack(held, ending, rejection);
  }

  onFinished(held: HeldMessage): void {
    this.#held.delete(held);
    this.#heldBytes -= held.bytes;
    this.#budget.release(held.bytes);
  }

  #offer(held: HeldMessage): void {
    const delayMs = Math.max(0, held.hiddenUntil - Date.now());
    if (this.#isStopped || delayMs > 0) {
      this.#giveBack(held, delayMs);
      return;
    }
    held.waitingSince = Date.now();
    const previous = this.#waiting.findLastIndex(({ sequence }) => sequence < held.sequence);
    this.#waiting.splice(previous + 1, 0, held);
    this.dispatch();
  }

  readonly #dispatchWaiting = (): void => {
    let ready = this.#listReady();
    for (let index = 0; index < this.#waiting.length && ready.length > 0;) {
      const held = this.#waiting[index] as HeldMessage;
      const taker = this.#gaps.isBehindGap(held)
        ? undefined
        : this.#chooseTaker(held.message, ready);
      if (!taker && !this.#isFilteredOut(held.message)) {
        index += 1;
        continue;
      }
      this.#waiting.splice(index, 1);
      if (!taker) held.finish(undefined);
      // The client library dead-letters an expired message at its next receive.
      else if (isExpired(held.message, Date.now())) this.#giveBack(held);
      else this.#deliver(held, taker);
      ready = this.#listReady();
    }
    this.silence.noteCredit(this.#sumCredit() > 0);
    this.#scheduleReturn();
    for (const listener of this.#capacityListeners) listener();
  };

  #chooseTaker(message: Message, ready: readonly Competitor[]): Competitor | undefined {
    const owner = this.#competitors.findOwner(message);
    const takers = ready.filter((next) => (owner ? next === owner : wants(next.reader, message)));
    // The message is already in memory, so a spent memory budget only affects who gets it.
    return takers.find((taker) => this.#hasRoom(taker)) ?? takers[0];
  }

  #deliver(held: HeldMessage, taker: Competitor): void {
    const { message } = held;
    const { isTopic, stalls, ordersGroups, onNewGroup } = this.#options;
    // A subscriber competes with nobody, so its groups would only take up memory.
    held.isFirstOfGroup = !isTopic && this.#competitors.assign(taker, message);
    if (held.isFirstOfGroup) onNewGroup?.(message.destination);
    if (isFifo(message.destination) || (ordersGroups && message.groupId))
      stalls?.add(held, taker.reader);
    this.progress.noteDelivered(taker.reader, held);
    held.deliverTo(taker);
  }

  #takeBack(
    held: HeldMessage,
    ending: Exclude<DeliveryEnding, "accepted">,
    rejection?: Rejection,
  ): void {
    const isRetry = ending === "refused" && !!findRetryPolicy(this.#options.config, held.message);
    const { action, next } = judgeDelivery(ending, held.count, rejection, isRetry);
    held.count = next;
    // Qpid JMS refuses a message that expired in its prefetch buffer.
    if (action === "return" || isExpired(held.message, Date.now())) this.#giveBack(held);
    else if (action === "dead-letter") held.finish(toRejectionVerdict(rejection));
    else if (action === "fail") this.#fail(held, isRetry ? toRetryVerdict(rejection) : undefined);
    else if (action === "offer-later") setTimeout(() => this.#offer(held), offerDelayMs);
    else this.#offer(held);
  }

  #fail(held: HeldMessage, verdict: Verdict): void {
    const { config, isTemporary, isTopic, ordersGroups } = this.#options;
    const { message } = held;
    const failedCount = held.deliveryCount - 1;
    // The first redelivery has no delay, so it can happen in memory, which keeps the order.
    if (isTemporary && failedCount === 1) {
      this.#offer(held);
      return;
    }
    if (message.groupId && !isTopic && !ordersGroups && !isFifo(message.destination))
      this.#gaps.open(held);
    this.#counts.remember(this.subscription, held.received, held.count);
    held.finish(verdict ?? toFailureVerdict(message, failedCount, config?.destinationPolicies));
  }

  /** A postponed message does not count towards the redelivery limit. */
  #giveBack(held: HeldMessage, delayMs = 0): void {
    this.#counts.remember(this.subscription, held.received, held.count);
    held.finish(new Unhandled(delayMs));
  }

  #scheduleReturn(): void {
    if (this.#returnTimer || this.#waiting.length === 0) return;
    this.#returnTimer = setTimeout(() => {
      this.#returnTimer = undefined;
      for (const held of this.#waiting.splice(0))
        if (!this.#returns.tryReturn(held, this.#findObstacle(held), this.#observer))
          this.#waiting.push(held);
      this.#scheduleReturn();
    }, returnCheckMs);
  }

  #findObstacle(held: HeldMessage): Obstacle {
    const { message } = held;
    if (this.#competitors.findOwner(message) || this.#gaps.isBehindGap(held)) return "busy-owner";
    return this.#readers.size === 0 || this.isWanted(message) ? "no-credit" : "unwanted";
  }

  #listReady(): Competitor[] {
    const candidates = this.#options.hasPrivateQueue
      ? [...this.#readers.values()]
      : this.#competitors.list();
    return candidates.filter((candidate) => candidate.reader.credit > 0 && !isFull(candidate));
  }

  /** Lists the readers to fetch for. An exclusive reader replaces the prefetcher's own readers. */
  #listServed(): Competitor[] {
    const own = [...this.#readers.values()];
    const exclusive = !this.#options.hasPrivateQueue && this.#competitors.findExclusive();
    return exclusive && own.length > 0 ? [exclusive] : own;
  }

  #hasRoom(holding: Holding): boolean {
    return hasRoom(holding, this.#budget);
  }

  #isFilteredOut(message: Message): boolean {
    return (
      this.#options.isTopic && ![...this.#readers.keys()].some((reader) => reader.accepts(message))
    );
  }

  #hasRoomForDownload(): boolean {
    return (
      this.#hasRoom(toHolding(this.#waiting)) &&
      this.#listServed().some((served) => this.#hasRoom(served))
    );
  }

  /** Limits each reader's credit to the messages that it has room for, at their average size. */
  #sumCredit(): number {
    const averageBytes = Math.max(1, this.#heldBytes / Math.max(1, this.#held.size));
    let sum = 0;
    for (const served of this.#listServed())
      sum += Math.min(
        served.reader.credit,
        maxCredit,
        countFitting(served, this.#budget, averageBytes),
      );
    return sum;
  }
}
