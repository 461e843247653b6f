import { type ConsumerRegistry, sleep } from "../../../client/internal.ts";
import { validateSelector } from "../../../core/config/schema/selector-text.ts";
import type { Message } from "../../../core/message/message.ts";
import { compileSelector } from "../../../core/selector/compile.ts";
import { readCamelPrefix } from "./camel-ids.ts";
import type { ReaderObserver } from "./held-message.ts";
import type { Prefetcher } from "./prefetcher.ts";
import type { ReplyRoutes } from "./reply-routes.ts";
import { excludeMessages } from "./selector-text.ts";

/** Each change makes control reconcile the queue, so changes in quick succession share one. */
const minChangeGapMs = 250;
const retryMs = 2_000;
const rankCheckMs = 2_000;
/** A reset of the exclusions brings back those messages that no other consumer has taken. */
const minResetGapMs = 60_000;

interface SelectionOptions {
  readonly prefetcher: Prefetcher;
  readonly registry: ConsumerRegistry;
  /** The selector of all readers, which may be empty. */
  readonly selector: string;
  /** Takes the place of `selector` if each reader has its own correlation ids. */
  readonly replies: ReplyRoutes | undefined;
  readonly priority: number;
  readonly signal: AbortSignal;
  /** Adds a consumer to the registry, which passes its messages to the prefetcher. */
  addConsumer(selector: string, priority: number): Promise<void>;
  /** Warns if replies can be stranded at another broker. */
  checkReplyQueue(): void;
  onProblem(problem: Error): void;
}

/**
 * Makes the broker route to a prefetcher's private queue only what its readers want. The selector
 * changes and the queue stays, so readers can come and go with each request. Every other message
 * waits at the broker, where any consumer in the network can get it.
 *
 * To return a message that is no longer wanted, the prefetcher moves to a new private queue. The
 * broker then drains the old one.
 */
export class Selection implements ReaderObserver {
  readonly #options: SelectionOptions;
  /** One selector for each consumer in the registry. It is `undefined` after a failed change. */
  #announced: (string | undefined)[] = [];
  /** Messages that match, but that the readers have declined. They have no bodies. */
  #excluded: Message[] = [];
  #exclusionsResetAt = Date.now();
  #needsNewQueue = false;
  #isOutdated = false;
  #isUpdating = false;

  constructor(options: SelectionOptions) {
    this.#options = options;
  }

  get needsPolling(): boolean {
    return this.#options.replies?.hasHeldPrefix ?? false;
  }

  /** Resolves when the broker has the first selector, or SQS has if that selects everything. */
  async start(): Promise<void> {
    const { prefetcher, registry, selector, replies, signal } = this.#options;
    await this.#announce();
    registry.checkGrants();
    if (selector !== "") await registry.waitUntilProcessed(signal);
    prefetcher.observe(this);
    this.onReaderAdded();
    if (replies) void this.#watchRoutes(replies);
  }

  onReaderAdded(): void {
    const { prefetcher } = this.#options;
    this.#excluded = this.#excluded.filter((message) => !prefetcher.isWanted(message));
    this.#updateIfChanged();
  }

  canPassOn(message: Message): boolean {
    const { prefetcher, replies } = this.#options;
    if (!replies || readCamelPrefix(message.correlationId) === undefined) return false;
    const isDeclined = prefetcher.listReaders().some((reader) => reader.accepts(message));
    return !isDeclined;
  }

  async passOn(message: Message): Promise<boolean> {
    const { replies, onProblem } = this.#options;
    const isPassedOn = await replies?.passOn(message).catch(onProblem);
    this.#updateIfChanged();
    return isPassedOn === true;
  }

  reroute(message: Message): boolean {
    const isSelected = this.#listSelectors().some((selector) =>
      compileSelector(selector || "TRUE")(message),
    );
    if (isSelected && !this.#exclude({ ...message, body: { type: "text", text: "" } }))
      return false;
    this.#needsNewQueue = true;
    void this.#update();
    return true;
  }

  /** Returns false if the selectors have no room for the message yet. */
  #exclude(message: Message): boolean {
    const excluded = [...this.#excluded, message];
    const hasRoom = this.#listBaseSelectors().every(
      (base) => validateSelector(excludeMessages(base, excluded)) === undefined,
    );
    if (hasRoom) {
      this.#excluded = excluded;
      return true;
    }
    if (Date.now() - this.#exclusionsResetAt < minResetGapMs) return false;
    this.#exclusionsResetAt = Date.now();
    this.#excluded = [message];
    return true;
  }

  /** Never rejects. */
  async #watchRoutes(replies: ReplyRoutes): Promise<void> {
    const { prefetcher, signal, checkReplyQueue, onProblem } = this.#options;
    while (!signal.aborted) {
      checkReplyQueue();
      await replies.releaseOutranked(prefetcher.listReaders()).catch(onProblem);
      if (replies.hasHeldPrefix) this.#updateIfChanged();
      await sleep(rankCheckMs, signal);
    }
  }

  #updateIfChanged(): void {
    if (this.#hasChanged(this.#listSelectors())) void this.#update();
  }

  /** Never rejects. */
  async #update(): Promise<void> {
    const { registry, signal, onProblem } = this.#options;
    this.#isOutdated = true;
    if (this.#isUpdating) return;
    this.#isUpdating = true;
    while (this.#isOutdated && !signal.aborted) {
      try {
        await registry.waitUntilProcessed(signal);
        this.#isOutdated = false;
        await this.#announce();
        await sleep(minChangeGapMs, signal);
      } catch (error) {
        if (!signal.aborted) onProblem(error as Error);
        this.#isOutdated = true;
        await sleep(retryMs, signal);
      }
    }
    this.#isUpdating = false;
  }

  async #announce(): Promise<void> {
    const {
      prefetcher,
      registry,
      replies,
      priority: requested,
      signal,
      addConsumer,
    } = this.#options;
    // The next reader starts another update.
    if (signal.aborted || prefetcher.readerCount === 0) return;
    const bases = this.#listBaseSelectors();
    const priority =
      (await replies?.choosePriority(requested, prefetcher.listReaders())) ?? requested;
    if (signal.aborted) return;
    // Nothing may wait between this and `addConsumer`: an empty registry does not announce its close.
    if (this.#needsNewQueue) {
      this.#needsNewQueue = false;
      this.#announced = [];
      registry.withdrawAll();
      prefetcher.leaveQueue();
    }
    const selectors = this.#listSelectors(bases);
    const changed = selectors.slice(0, this.#announced.length);
    if (this.#hasChanged(changed)) {
      this.#announced.fill(undefined);
      await registry.changeSelectors(changed, priority);
      this.#announced = changed;
    }
    for (const selector of selectors.slice(this.#announced.length)) {
      await addConsumer(selector, priority);
      this.#announced.push(selector);
    }
  }

  #hasChanged(selectors: readonly string[]): boolean {
    return selectors.some((selector, index) => selector !== this.#announced[index]);
  }

  /** A consumer that has become spare keeps its queue, which may still hold wanted messages. */
  #listSelectors(bases: readonly string[] = this.#listBaseSelectors()): string[] {
    const selectors = bases.map((base) => {
      const narrowed = excludeMessages(base, this.#excluded);
      return validateSelector(narrowed) ? base : narrowed;
    });
    while (selectors.length < this.#announced.length) selectors.push("FALSE");
    return selectors;
  }

  #listBaseSelectors(): string[] {
    const { selector, replies, prefetcher } = this.#options;
    return replies?.listSelectors(prefetcher.listReaders()) ?? [selector];
  }
}
