import type { Typed } from "rhea";
import { checkSelector } from "../../../client/internal.ts";
import {
  type Destination,
  parseDestinationOptions,
} from "../../../core/destination/destination.ts";
import type { DurableKey } from "../../../core/destination/durable-queue.ts";
import { isTemporary } from "../../../core/destination/temporary.ts";
import { describeFailure } from "../../../core/error-text.ts";
import type { Message } from "../../../core/message/message.ts";
import { compileSelector } from "../../../core/selector/compile.ts";
import { toSpanMqSelector } from "../../messages/selector.ts";
import { toAmqpMessage } from "../../messages/to-amqp.ts";
import { Refusal, unsupported } from "../errors.ts";
import type { Link } from "../link.ts";
import type { DeliveryState, Outcome, Source } from "../performatives.ts";
import type { ConnectionScope, Ending, LinkHandler } from "../scope.ts";
import { checkSubscriptionRights } from "../subscription-rights.ts";
import { isCamelId } from "./camel-ids.ts";
import type { HeldMessage, Reader } from "./held-message.ts";
import type { Prefetcher } from "./prefetcher.ts";
import { readCorrelationIds } from "./selector-text.ts";
import { readSubscription } from "./subscription.ts";

/** A long poll returns a waiting message at once, so a queue that is silent this long is empty. */
const emptyAfterMs = 500;
/** A link for correlation ids opens before the broker has moved the messages that wait for it. */
const backlogMoveMs = 2_000;
const maxDeclinedIds = 10_000;
/** The last two only tune ActiveMQ. AMQP's credit takes their place. */
const acceptedOptions = [
  "consumer.exclusive",
  "consumer.priority",
  "consumer.prefetchSize",
  "consumer.dispatchAsync",
];

export interface ConsumerRequest {
  readonly source: Source;
  readonly destination: Destination;
  /** Replaces the client's source in the answer to its attach. */
  readonly answer?: { readonly source: Typed };
}

/** Serves a link on which the client consumes a queue or subscribes to a topic. */
export function serveConsumer(
  scope: ConnectionScope,
  link: Link,
  request: ConsumerRequest,
  fail: (error: unknown) => void,
): LinkHandler {
  return new Consumer(scope, link, request, fail);
}

export function readSelector(selector: string | undefined): string | undefined {
  const checked = checkSelector(selector);
  return checked && toSpanMqSelector(checked);
}

function readOptions({ address = "" }: Source): Readonly<Record<string, string | null>> {
  const options = parseDestinationOptions(address);
  const unknown = Object.keys(options).find((name) => !acceptedOptions.includes(name));
  if (unknown === undefined) return options;
  throw unsupported(`the destination option ${unknown}`, `remove it from ${address}`);
}

class Consumer implements LinkHandler, Reader {
  readonly opened: Promise<void>;
  readonly fail: (error: unknown) => void;
  readonly correlationIds: readonly string[] | undefined;
  readonly #scope: ConnectionScope;
  readonly #link: Link;
  readonly #prefetcher: Prefetcher;
  readonly #durable: DurableKey | undefined;
  readonly #noLocal: boolean;
  /** Its subscription ends with it, so no other consumer can get its messages. */
  readonly #isSoleSubscriber: boolean;
  /** The broker applies the selector of every destination but a temporary one. */
  readonly #matchesSelector: ((message: Message) => boolean) | undefined;
  /** In order of delivery, with the function that makes the link forget each. */
  readonly #unsettled = new Map<HeldMessage, () => void>();
  readonly #declinedIds = new Set<string>();
  /** Until then, silence does not show that the queue is empty. */
  #expectsBacklogUntil = 0;
  #usesTransactions = false;
  #drainTimer: NodeJS.Timeout | undefined;
  #isOpen = false;

  constructor(
    scope: ConnectionScope,
    link: Link,
    request: ConsumerRequest,
    fail: (error: unknown) => void,
  ) {
    const { source, destination, answer } = request;
    const { prefetchers, temporaries } = scope.broker;
    const isTopic = destination.kind.endsWith("topic");
    this.correlationIds =
      destination.kind === "queue" ? readCorrelationIds(source.selector) : undefined;
    const selector = this.correlationIds ? source.selector : readSelector(source.selector);
    this.fail = fail;
    this.#scope = scope;
    this.#link = link;
    this.#noLocal = isTopic && source.noLocal === true;
    const subscription = isTopic ? readSubscription(scope, link.name, source) : undefined;
    this.#durable = subscription?.key;
    this.#isSoleSubscriber = isTopic && !this.#durable;
    let opened = Promise.resolve();
    if (isTemporary(destination)) {
      if (this.#durable)
        throw new Refusal(
          "amqp:not-found",
          "a temporary topic has no durable or shared subscriptions",
        );
      this.#matchesSelector = selector === undefined ? undefined : compileSelector(selector);
      this.#prefetcher = temporaries.openPrefetcher(destination);
    } else {
      const options = readOptions(source);
      ({ prefetcher: this.#prefetcher, opened } = prefetchers.open({
        destination,
        selector,
        noLocal: this.#noLocal,
        exclusive: options["consumer.exclusive"] === "true",
        priority: Number(options["consumer.priority"] ?? 0),
        durable: this.#durable,
        isShared: subscription?.isShared ?? false,
        user: subscription && scope.rights.username,
      }));
    }
    this.#prefetcher.add(this);
    this.opened = opened.then(async () => {
      // Another user may have created the subscription at the same moment.
      if (subscription) await checkSubscriptionRights(scope, subscription.key);
      link.accept(answer);
      this.#isOpen = true;
      // Camel asks again anyway, and cannot add new ids to its selector while it waits.
      if (this.correlationIds && !this.correlationIds.every(isCamelId))
        this.#expectsBacklogUntil = Date.now() + backlogMoveMs;
      this.resume();
    });
  }

  get connection(): ConnectionScope {
    return this.#scope;
  }

  get credit(): number {
    return this.#scope.canReceive() ? this.#link.credit : 0;
  }

  get isBusy(): boolean {
    return this.#unsettled.size > 0;
  }

  accepts(message: Message): boolean {
    if (this.#noLocal && message.connection === this.#scope.id) return false;
    if (this.correlationIds) return this.correlationIds.some((id) => id === message.correlationId);
    return this.#matchesSelector?.(message) ?? true;
  }

  hasDeclined({ id }: Message): boolean {
    return this.#declinedIds.has(id);
  }

  deliver(held: HeldMessage): void {
    const bytes = this.#encode(held);
    if (!bytes) {
      held.settle("refused");
      return;
    }
    this.#scope.broker.topicNames.add(held.message.destination);
    this.#scope.rights.allowReply(held.message.replyTo);
    this.#scope.broker.counters.deliveredCount += 1;
    this.#expectsBacklogUntil = 0;
    if (this.#link.isPresettled) {
      this.#link.send(bytes);
      this.#settle(held, { outcome: "accepted" });
    } else {
      const forget = this.#link.send(bytes, (state) => this.#settle(held, state));
      this.#unsettled.set(held, forget);
    }
    // The rest of the batch arrives in this turn of the event loop.
    if (this.#link.isDraining) this.#finishDrainAfter(0);
  }

  resume(): void {
    this.#prefetcher.dispatch();
    const emptyAt = Math.max(this.#prefetcher.quietSince + emptyAfterMs, this.#expectsBacklogUntil);
    if (!this.#link.isDraining) this.#cancelDrain();
    else if (!this.#drainTimer) this.#finishDrainAfter(emptyAt - Date.now());
  }

  /**
   * Offers the unsettled messages to other consumers. A JMS client that closes has settled those that
   * its application saw. After a lost connection any of them may have been seen, and the oldest one
   * counts as failed, so that a message that crashes the application reaches its redelivery limit.
   * A transacted session acknowledges each message first, so its transaction fails that one.
   */
  end(ending: Ending): void {
    this.#cancelDrain();
    this.#prefetcher.remove(this);
    let isSuspect = ending === "lost" && !this.#usesTransactions;
    for (const [held, forget] of this.#unsettled) {
      forget();
      if (ending === "lost" && !isSuspect) held.deliveryCount = Math.max(held.deliveryCount, 2);
      held.settle(isSuspect ? "failed" : "released");
      isSuspect = false;
    }
    this.#unsettled.clear();
  }

  remove(): Promise<void> | undefined {
    return this.#durable && !this.#durable.transient && this.#isOpen
      ? this.#scope.broker.prefetchers.unsubscribe(this.#durable)
      : undefined;
  }

  #encode({ message, deliveryCount }: HeldMessage): Buffer | undefined {
    const { addresses, context } = this.#scope.broker;
    try {
      return toAmqpMessage(message, deliveryCount, addresses, this.#scope.isQpidJms);
    } catch (cause) {
      const text = `message ${message.id} has no AMQP form: ${describeFailure(cause)}`;
      context.onProblem(new Error(text, { cause }));
      return undefined;
    }
  }

  #settle(held: HeldMessage, state: DeliveryState): void {
    const { transactionId } = state;
    const outcome = this.#readOutcome(state);
    if (state.isUndeliverableHere && outcome !== "refused") this.#decline(held.message);
    this.#unsettled.delete(held);
    if (transactionId !== undefined) {
      this.#usesTransactions = true;
      this.#scope.transactions.addOutcome(transactionId, held, outcome);
      return;
    }
    if (outcome === "accepted") {
      this.#scope.broker.counters.acknowledgedCount += 1;
      held.acceptSoon();
      return;
    }
    held.settle(outcome === "released" && this.#hasListenerFailed() ? "failed" : outcome);
  }

  /**
   * A client that settles without an outcome has not accepted the message. Qpid JMS says
   * "undeliverable here" of a message that has expired or passed its redelivery limit. The
   * application's other consumers would say the same.
   */
  #readOutcome({ outcome = "failed", isUndeliverableHere }: DeliveryState): Outcome {
    return isUndeliverableHere && (this.#scope.isQpidJms || this.#isSoleSubscriber)
      ? "refused"
      : outcome;
  }

  #decline({ id }: Message): void {
    this.#declinedIds.add(id);
    if (this.#declinedIds.size <= maxDeclinedIds) return;
    const [oldest = ""] = this.#declinedIds;
    this.#declinedIds.delete(oldest);
  }

  /**
   * Qpid JMS releases a message whose listener threw, which would repeat it at once and without limit.
   * It releases prefetched messages only after it has drained the link.
   */
  #hasListenerFailed(): boolean {
    const isFlowing = this.#link.credit > 0 && !this.#link.isDraining;
    return this.#scope.isQpidJms && !this.#usesTransactions && isFlowing;
  }

  #finishDrainAfter(delayMs: number): void {
    clearTimeout(this.#drainTimer);
    this.#drainTimer = setTimeout(
      () => {
        this.#drainTimer = undefined;
        if (this.#link.isDraining) this.#link.finishDrain();
        this.#prefetcher.dispatch();
      },
      Math.max(0, delayMs),
    );
  }

  #cancelDrain(): void {
    clearTimeout(this.#drainTimer);
    this.#drainTimer = undefined;
  }
}
