import {
  type BridgeMessage,
  type ConnectContext,
  createMessageFilter,
  type DeliveryLimit,
  type SourceConnection,
  type SourceContext,
  type SourceProvider,
  type TargetConnection,
  type TargetMessage,
  type TargetProvider,
  type TargetResult,
} from "../../bridge/index.ts";

interface Entry {
  readonly message: BridgeMessage;
  readonly availableAt: number;
  holder?: Link | undefined;
  deliveryLimit?: DeliveryLimit;
}

interface Link {
  readonly context: ConnectContext;
  isOpen: boolean;
  /** The queue of a non-durable subscription. */
  temporaryQueue?: string;
}

/** Hooks inject faults by throwing. A target that has thrown stays broken until it reconnects. */
export interface EndOptions {
  /** The time that a request takes in each direction. */
  readonly latencyMs?: number;
  readonly deduplicates?: boolean;
  readonly pipelined?: boolean;
  /** A source removes a message instead of delivering it more often than this. */
  readonly deliveryLimit?: Omit<DeliveryLimit, "count">;
  onConnect?(): unknown;
  beforeReceive?(): unknown;
  refusesDeadLetter?(): boolean;
  /** A result replaces storing the message. */
  beforeStore?(message: TargetMessage): TargetResult | undefined;
  afterStore?(message: TargetMessage): void;
  afterBatch?(messages: readonly TargetMessage[]): unknown;
  beforeAcknowledge?(): unknown;
}

/**
 * A JMS broker in memory, with bridge providers. It models Artemis's priorities, expiry, scheduled
 * delivery, subscriptions and duplicate cache. Destinations are `queue://a` or `topic://a`.
 */
export class MemoryBroker {
  readonly name: string;
  readonly links = new Set<Link>();
  isUp = true;
  idCacheSize = 20_000;
  persistsIdCache = true;
  readonly #queues = new Map<string, Entry[]>();
  readonly #subscriptions = new Map<string, { topic: string; selector: string | undefined }>();
  readonly #idCaches = new Map<string, string[]>();
  readonly #waiters: (() => void)[] = [];
  #subscriberCount = 0;

  constructor(name: string) {
    this.name = name;
  }

  produce(destination: string, message: BridgeMessage, delayMs = 0): void {
    if (this.#isDuplicate(destination, message)) return;
    const subscribers = [...this.#subscriptions].flatMap(([queue, { topic, selector }]) =>
      topic === destination && createMessageFilter(selector)(message) ? [queue] : [],
    );
    for (const queue of destination.startsWith("topic:") ? subscribers : [destination]) {
      const entries = this.#getQueue(queue);
      // Artemis puts a scheduled message at the head of its queue.
      const position = message.properties._AMQ_SCHED_DELIVERY
        ? -1
        : entries.findLastIndex((entry) => entry.message.priority >= message.priority);
      entries.splice(position + 1, 0, { message, availableAt: Date.now() + delayMs });
    }
    if (delayMs > 0) setTimeout(() => this.#wake(), delayMs);
    this.#wake();
  }

  /** Lists a queue's messages, or those of a topic's subscriptions, including held ones. */
  browse(destination: string): BridgeMessage[] {
    this.#expire();
    const subscribers = [...this.#subscriptions].filter(([, { topic }]) => topic === destination);
    const queues = [destination, ...subscribers.map(([queue]) => queue)];
    return queues.flatMap((queue) => this.#getQueue(queue).map(({ message }) => message));
  }

  countHeld(queue: string): number {
    return this.#getQueue(queue).filter(({ holder }) => holder).length;
  }

  purge(queue: string): void {
    this.#queues.delete(queue);
  }

  /** Changing the selector discards the subscription's messages. */
  subscribe(topic: string, queue: string, selector?: string): void {
    if (this.#subscriptions.get(queue)?.selector !== selector) this.purge(queue);
    this.#subscriptions.set(queue, { topic, selector });
  }

  stop(): void {
    this.isUp = false;
    for (const link of this.links) {
      this.#close(link);
      link.context.reportFailure(new Error(`server ${this.name} has stopped`));
    }
    for (const queue of this.#queues.keys())
      this.#remove(queue, ({ message }) => message.deliveryMode === "NON_PERSISTENT");
    if (!this.persistsIdCache) this.#idCaches.clear();
  }

  start(): void {
    this.isUp = true;
  }

  source(destination: string, options: EndOptions = {}): SourceProvider {
    return {
      ...this.#identify(destination),
      connect: (context) => this.#connectSource(destination, options, context),
    };
  }

  target(destination: string, options: EndOptions = {}): TargetProvider {
    return {
      ...this.#identify(destination),
      connect: (context) => this.#connectTarget(destination, options, context),
    };
  }

  async #connectSource(
    destination: string,
    options: EndOptions,
    context: SourceContext,
  ): Promise<SourceConnection<Entry>> {
    const matches = createMessageFilter(context.selector);
    const link = await this.#open(options, context);
    const queue = this.#attach(destination, link, context);
    const acknowledge = async (entries: readonly Entry[]): Promise<void> => {
      await travel(options);
      await options.beforeAcknowledge?.();
      checkOpen(link);
      this.#remove(queue, (entry) => entries.includes(entry));
      await travel(options);
    };
    return {
      receive: async (maxMessages) => {
        if (options.beforeReceive) await options.beforeReceive();
        const entries = await this.#receive(queue, link, matches, maxMessages);
        return this.#countDeliveries(queue, entries, options);
      },
      acknowledge,
      deadLetter: async (entry) => {
        if (options.refusesDeadLetter?.()) return false;
        await acknowledge([entry]);
        this.#getQueue("queue://DLQ").push({ ...entry, holder: undefined });
        return true;
      },
      close: async () => this.#close(link),
    };
  }

  async #receive(
    queue: string,
    link: Link,
    matches: (message: BridgeMessage) => boolean,
    maxMessages: number,
  ): Promise<Entry[]> {
    while (link.isOpen) {
      this.#expire();
      const entries = this.#getQueue(queue)
        .filter(
          (entry) => !entry.holder && entry.availableAt <= Date.now() && matches(entry.message),
        )
        .slice(0, maxMessages);
      for (const entry of entries) entry.holder = link;
      if (entries.length > 0) return entries;
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
    return [];
  }

  /** Returns the entries that are within the limit, and removes the others. */
  #countDeliveries(queue: string, entries: Entry[], { deliveryLimit }: EndOptions): Entry[] {
    if (!deliveryLimit) return entries;
    for (const entry of entries)
      entry.deliveryLimit = { ...deliveryLimit, count: (entry.deliveryLimit?.count ?? 0) + 1 };
    const isOverLimit = (entry: Entry) => (entry.deliveryLimit?.count ?? 0) > deliveryLimit.max;
    this.#remove(queue, isOverLimit);
    return entries.filter((entry) => !isOverLimit(entry));
  }

  async #connectTarget(
    destination: string,
    options: EndOptions,
    context: ConnectContext,
  ): Promise<TargetConnection> {
    const { deduplicates = true, pipelined = true } = options;
    const link = await this.#open(options, context);
    const { links } = this;
    const store = (message: TargetMessage): TargetResult => {
      try {
        const refusal = link.isOpen ? options.beforeStore?.(message) : undefined;
        checkOpen(link);
        if (refusal) return refusal;
        const { deduplicationId: _id, ...withoutId } = message;
        this.produce(destination, deduplicates ? message : withoutId);
        options.afterStore?.(message);
        return { status: "accepted" };
      } catch (error) {
        link.isOpen = false;
        return { status: "failed", detail: String(error) };
      }
    };
    async function send(messages: readonly TargetMessage[]): Promise<TargetResult[]> {
      await travel(options);
      const results = messages.map(store);
      if (link.isOpen) {
        await options.afterBatch?.(messages);
        if (!links.has(link)) throw new Error("the response was lost");
      }
      await travel(options);
      return results;
    }
    return { deduplicates, pipelined, send, close: async () => this.#close(link) };
  }

  #identify(destination: string): Omit<SourceProvider, "connect"> {
    const kind = destination.startsWith("topic:") ? "topic" : "queue";
    return { address: `${this.name}/${destination}`, kind };
  }

  async #open(options: EndOptions, context: ConnectContext): Promise<Link> {
    await options.onConnect?.();
    await travel(options);
    if (!this.isUp) throw new Error(`server ${this.name} is down`);
    const link = { context, isOpen: true };
    this.links.add(link);
    return link;
  }

  /** Returns the queue that the link reads. */
  #attach(destination: string, link: Link, context: SourceContext): string {
    if (!destination.startsWith("topic:")) return destination;
    this.#subscriberCount += 1;
    if (!context.subscriptionName) link.temporaryQueue = `temporary.${this.#subscriberCount}`;
    const queue = link.temporaryQueue ?? `${context.clientId}.${context.subscriptionName}`;
    this.subscribe(destination, queue, context.selector);
    return queue;
  }

  #close(link: Link): void {
    link.isOpen = false;
    this.links.delete(link);
    if (link.temporaryQueue) this.#subscriptions.delete(link.temporaryQueue);
    for (const entry of [...this.#queues.values()].flat())
      if (entry.holder === link) entry.holder = undefined;
    this.#wake();
  }

  #isDuplicate(destination: string, message: Partial<TargetMessage>): boolean {
    const property = message.properties?._AMQ_DUPL_ID;
    const id = message.deduplicationId ?? (property && "value" in property && property.value);
    if (id === undefined || id === false) return false;
    // Artemis compares bytes, and stores text as UTF-16.
    const bytes = id instanceof Uint8Array ? Buffer.from(id) : Buffer.from(String(id), "utf16le");
    const cache = this.#idCaches.get(destination) ?? [];
    this.#idCaches.set(destination, cache);
    if (cache.includes(bytes.toString("hex"))) return true;
    if (cache.push(bytes.toString("hex")) > this.idCacheSize) cache.shift();
    return false;
  }

  #expire(): void {
    for (const queue of [...this.#queues.keys()]) {
      const expired = this.#remove(
        queue,
        ({ holder, message: { expiration } }) =>
          !holder && expiration > 0 && expiration < Date.now(),
      );
      for (const { message } of expired)
        this.produce("queue://ExpiryQueue", { ...message, expiration: 0 });
    }
  }

  #remove(queue: string, isRemoved: (entry: Entry) => boolean): Entry[] {
    const { removed = [], kept = [] } = Object.groupBy(this.#getQueue(queue), (entry) =>
      isRemoved(entry) ? "removed" : "kept",
    );
    this.#queues.set(queue, kept);
    return removed;
  }

  #getQueue(name: string): Entry[] {
    const entries = this.#queues.get(name) ?? [];
    this.#queues.set(name, entries);
    return entries;
  }

  #wake(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }
}

/** A persistent text message whose property `n` is its number. */
export function aNumberedMessage(n: number, fields: Partial<BridgeMessage> = {}): BridgeMessage {
  return {
    id: `ID:${n}`,
    body: { type: "text", text: `m${n}` },
    timestamp: Date.now(),
    expiration: 0,
    priority: 4,
    deliveryMode: "PERSISTENT",
    ...fields,
    properties: { ...fields.properties, n: { type: "int", value: n } },
  };
}

export function readNumber({ properties: { n } }: BridgeMessage): number {
  return n?.type === "int" ? n.value : Number.NaN;
}

export function listNumbers(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

function checkOpen({ isOpen }: Link): void {
  if (!isOpen) throw new Error("the connection is closed");
}

async function travel({ latencyMs }: EndOptions): Promise<void> {
  if (latencyMs) await new Promise((resolve) => setTimeout(resolve, latencyMs));
}
