import { toDestinationKey } from "../../../core/destination/destination.ts";
import { describeFailure } from "../../../core/error-text.ts";
import type { Message } from "../../../core/message/message.ts";
import { Consumer, type ConsumerSink } from "../../jms/consumer.ts";
import type { ConsumerRequest } from "../../jms/consumer-request.ts";
import type { HeldMessage } from "../../jms/consuming/held-message.ts";
import type { ConnectionScope } from "../../jms/scope.ts";
import { fallbackPriority, type PeerScope } from "./scope.ts";
import type { Sender } from "./sender.ts";

const firstRetryMs = 2_000;
const maxRetryMs = 60_000;

/** The link that a forwarder sends on. */
export interface Outlet {
  readonly scope: PeerScope;
  readonly sender: Sender;
}

/** Consumes one destination for the peer. It deletes a message only when ActiveMQ has accepted it. */
export class Forwarder implements ConsumerSink {
  readonly #request: ConsumerRequest;
  readonly #owner: ConnectionScope;
  readonly #unanswered = new Map<HeldMessage, Promise<void>>();
  #outlet: Outlet;
  #consumer: Consumer;
  #retryMs = firstRetryMs;
  #retryTimer: NodeJS.Timeout | undefined;
  #isStopping = false;
  #isOpen = false;
  #isPaused = false;

  /**
   * @param owner Owns the consumer instead of the link's connection, so it can outlast the link.
   */
  constructor(outlet: Outlet, request: ConsumerRequest, owner?: ConnectionScope) {
    this.#outlet = outlet;
    this.#request = request;
    this.#owner = owner ?? outlet.scope.connection;
    this.#consumer = new Consumer(this.#owner, request, this);
  }

  get isOpen(): boolean {
    return this.#isOpen && !this.#isStopping;
  }

  /** Resolves when the current attempt to open has succeeded or failed. */
  get opened(): Promise<void> {
    return this.#consumer.opened;
  }

  get credit(): number {
    const { prefetchSize } = this.#outlet.scope.connector;
    if (this.#isStopping || this.#isPaused) return 0;
    return Math.max(0, prefetchSize - this.#unanswered.size);
  }

  onOpen(): void {
    this.#isOpen = true;
    this.#retryMs = firstRetryMs;
  }

  encode(message: Message): Buffer {
    return this.#outlet.sender.encode(message, this.#request.priority === fallbackPriority);
  }

  deliver(frame: Buffer, held: HeldMessage): void {
    const consumer = this.#consumer;
    const answered = this.#outlet.sender.send(held.message, frame).then((refusal) => {
      this.#unanswered.delete(held);
      consumer.settle(held, refusal === undefined ? "accepted" : "failed");
      this.#consumer.resume();
    });
    this.#unanswered.set(held, answered);
  }

  /** For example, a gateway that died still holds the durable subscription, until its lease ends. */
  fail(error: unknown): void {
    const { connection, warn } = this.#outlet.scope;
    this.#isOpen = false;
    if (this.#isStopping || connection.hasEnded()) return;
    const name = toDestinationKey(this.#request.destination);
    warn(`${name} is not forwarded to it yet, and the gateway retries: ${describeFailure(error)}`);
    this.#retryTimer = setTimeout(() => {
      this.#consumer = new Consumer(this.#owner, this.#request, this);
    }, this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, maxRetryMs);
  }

  /** Releases the unanswered messages, and keeps the consumer from ending with its link. */
  suspend(): void {
    this.#isPaused = true;
    this.#outlet.scope.connection.receivers.delete(this.#consumer);
    for (const held of this.#unanswered.keys()) this.#consumer.settle(held, "released");
    this.#unanswered.clear();
  }

  /** Joins the next link, but stays paused. */
  moveTo(outlet: Outlet): void {
    this.#outlet = outlet;
    outlet.scope.connection.receivers.add(this.#consumer);
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    this.#consumer.resume();
  }

  /** Waits for ActiveMQ's answers first, so that no message is sent twice. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    const { finished } = this.#outlet.scope.connection;
    await Promise.race([Promise.all(this.#unanswered.values()), finished]);
    this.abort();
  }

  /** A lost link is no message's fault, so it does not count towards a redelivery limit. */
  abort(): void {
    this.#isStopping = true;
    clearTimeout(this.#retryTimer);
    this.#consumer.end("closed");
  }
}
