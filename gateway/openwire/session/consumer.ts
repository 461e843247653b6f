import { toDurableKey } from "../../../client/internal.ts";
import type { Message } from "../../../core/message/message.ts";
import { Refusal, toRefusal, unsupported } from "../../errors.ts";
import type { Consumer, ConsumerSink } from "../../jms/consumer.ts";
import type { ConsumerRequest } from "../../jms/consumer-request.ts";
import type { HeldMessage } from "../../jms/consuming/held-message.ts";
import type { Outcome, Rejection } from "../../jms/consuming/outcomes.ts";
import type { Ending } from "../../jms/scope.ts";
import { createWarning } from "../../warning.ts";
import { ackTypes, type CommandOf } from "../codec/commands.ts";
import { AckWatch } from "./ack-watch.ts";
import { Dispatcher } from "./dispatcher.ts";
import { formatProducerKey } from "./messages.ts";
import { RefusedDuplicates } from "./refused-duplicates.ts";
import { markRetry, readRejection } from "./rejection.ts";
import type { Receiver, SessionScope } from "./scope.ts";

type ConsumerInfo = CommandOf<"ConsumerInfo">;
type MessageAck = CommandOf<"MessageAck">;

const maxTimerMs = 2 ** 31 - 1;
/** Bounds the entries for unsettled messages, which stay after the gateway stops holding them. */
const maxPrefetchSize = 100_000;

/** A message that the client has not settled. */
interface Dispatched {
  readonly sequence: number;
  readonly messageId: string;
  readonly bytes: number;
  /** Absent once the gateway has stopped holding a non-durable subscriber's message. */
  held: HeldMessage | undefined;
}

/** Serves a client's consumer or subscriber: its prefetch window, pulls and acknowledgements. */
export class MessageConsumer implements Receiver, ConsumerSink {
  readonly id: ConsumerInfo["consumerId"];
  readonly keepsRolledBack = true;
  readonly #duplicates: RefusedDuplicates;
  readonly #session: SessionScope;
  readonly #info: ConsumerInfo;
  readonly #refuse: (error: unknown) => void;
  readonly #dispatcher: Dispatcher;
  readonly #consumer: Consumer;
  /** By sequence number, in order. */
  readonly #unsettled = new Map<number, Dispatched>();
  /** Those that count against the prefetch size, because the application may not have seen them. */
  readonly #prefetched = new Set<Dispatched>();
  readonly #watch: AckWatch;
  /** The client has said that its application received the messages up to this number. */
  #seenUpTo = 0;
  #prefetchSize: number;
  #pull: { readonly isImmediate: boolean; readonly timer?: NodeJS.Timeout } | undefined;
  #isOpen = false;

  /** @param refuse Answers the client if the consumer cannot open. */
  constructor(session: SessionScope, info: ConsumerInfo, refuse: (error: unknown) => void) {
    this.id = info.consumerId;
    this.#session = session;
    this.#duplicates = new RefusedDuplicates(session.connection.transactions);
    this.#info = info;
    this.#refuse = refuse;
    this.#prefetchSize = info.prefetchSize;
    this.#watch = new AckWatch(session.connection, info, () => this.#stopHolding());
    this.#dispatcher = new Dispatcher(info, session);
    this.#consumer = session.connection.consume(toRequest(session, info), this);
  }

  get credit(): number {
    if (this.#pull) return 1;
    return Math.max(0, Math.min(this.#prefetchSize, maxPrefetchSize) - this.#prefetched.size);
  }

  /** True for any subscriber, because the client does not say if it uses DUPS_OK_ACKNOWLEDGE. */
  get acknowledgesInBatches(): boolean {
    return this.#info.destination.type.endsWith("topic");
  }

  get isPulling(): boolean {
    return this.#pull?.isImmediate ?? false;
  }

  onOpen(): void {
    this.#isOpen = true;
    this.#session.channel.confirm(this.#info);
  }

  encode(message: Message, deliveryCount: number, isFirstOfGroup?: boolean): Buffer {
    const marked = markRetry(
      this.#session.connection.broker.context.config,
      message,
      deliveryCount,
    );
    return this.#dispatcher.encode(marked, deliveryCount, isFirstOfGroup);
  }

  deliver(frame: Buffer, held: HeldMessage): void {
    const sequence = this.#dispatcher.lastSequence;
    const dispatched = { sequence, messageId: held.message.id, bytes: frame.length, held };
    this.#unsettled.set(sequence, dispatched);
    this.#prefetched.add(dispatched);
    this.#watch.add(frame.length);
    this.#cancelPull();
    this.#session.channel.peer.write(frame);
  }

  /** OpenWire cannot tell an application that one consumer has failed, so the connection closes. */
  fail(error: unknown): void {
    this.end("closed");
    if (!this.#isOpen) {
      this.#refuse(error);
      return;
    }
    const { connection } = this.#session;
    const text = `the consumer of ${this.#info.destination.name} has failed: ${toRefusal(error).message}`;
    connection.close(new Refusal("internal", text));
  }

  /** A timeout of 0 waits for ever, and a negative one does not wait. */
  pull(timeoutMs: number): void {
    // A restored consumer can have a prefetch size, and still repeat its last pull.
    if (this.#prefetchSize > 0) return;
    this.#cancelPull();
    this.#pull =
      timeoutMs > 0
        ? {
            isImmediate: false,
            timer: setTimeout(() => this.endPull(), Math.min(timeoutMs, maxTimerMs)),
          }
        : { isImmediate: timeoutMs < 0 };
    this.#consumer.resume();
  }

  endPull(): void {
    this.#cancelPull();
    this.#session.channel.peer.write(this.#dispatcher.encodeEnd());
    this.#consumer.resume();
  }

  setPrefetchSize(size: number): void {
    this.#prefetchSize = size;
    this.#cancelPull();
    if (size > 0) this.#consumer.resume();
  }

  acknowledge(ack: MessageAck): boolean {
    const last = this.#dispatcher.readSequence(ack.lastMessageId);
    if (last === undefined) return false;
    this.#watch.noteAck(ack);
    if (ack.ackType === ackTypes.poison && !this.#unsettled.has(last)) this.#reportSkipped(ack);
    // As in ActiveMQ, the client's own redeliveries count only while it holds the message.
    if (ack.ackType === ackTypes.delivered || ack.ackType === ackTypes.redelivered)
      this.#widenWindow(last);
    else if (this.#mayBeDupsOk(ack)) this.#acknowledgeTopic(ack, last);
    else for (const dispatched of this.#selectExactly(ack, last)) this.#apply(ack, dispatched);
    // A message can expire, or be refused as a duplicate, while earlier ones still wait in the
    // client.
    if (!isRejection(ack)) this.#seenUpTo = Math.max(this.#seenUpTo, last);
    this.#consumer.resume();
    // A range can begin with a message from before a reconnection.
    return !ack.firstMessageId || this.#dispatcher.readSequence(ack.firstMessageId) !== undefined;
  }

  end(ending: Ending, lastSeen?: number): void {
    this.#cancelPull();
    this.#watch.stop();
    // A closing session or connection names one number for all of its consumers.
    const ownLastSeen = this.#unsettled.get(lastSeen ?? 0)?.sequence ?? 0;
    const seen = new Set<HeldMessage | undefined>();
    for (const { sequence, held } of this.#unsettled.values())
      if (sequence <= Math.max(this.#seenUpTo, ownLastSeen)) seen.add(held);
    this.#unsettled.clear();
    if (lastSeen === undefined) this.#consumer.end(ending);
    else this.#consumer.close((held) => (seen.has(held) ? "failed" : "released"));
  }

  #widenWindow(last: number): void {
    for (const dispatched of this.#prefetched) {
      if (dispatched.sequence > last) break;
      this.#prefetched.delete(dispatched);
    }
  }

  /**
   * Only a topic needs special handling. On a queue, DUPS_OK_ACKNOWLEDGE acknowledges each message.
   */
  #mayBeDupsOk({ ackType, transactionId }: MessageAck): boolean {
    const isTopic = this.#consumer.destination.kind.endsWith("topic");
    return isTopic && ackType === ackTypes.standard && !transactionId;
  }

  /**
   * DUPS_OK_ACKNOWLEDGE skips a message whose listener threw, and leaves it out of the count. As in
   * ActiveMQ, only an ordinary subscriber's range can exceed its count. A skipped message before the
   * range is redelivered after a durable subscriber closes.
   */
  #acknowledgeTopic(ack: MessageAck, last: number): void {
    const range = this.#select(ack, last);
    if (!range.every((each) => this.#endsWithSubscriber(each))) checkCount(ack, range);
    for (const dispatched of range) this.#settle(dispatched, "accepted");
    for (const dispatched of this.#prefetched) {
      if (dispatched.sequence > last) break;
      if (this.#endsWithSubscriber(dispatched)) this.#settle(dispatched, "accepted");
      else this.#prefetched.delete(dispatched);
    }
  }

  #select({ ackType, firstMessageId }: MessageAck, last: number): Dispatched[] {
    const isSingle = ackType === ackTypes.individual || ackType === ackTypes.expired;
    const first = isSingle ? last : (this.#dispatcher.readSequence(firstMessageId) ?? 0);
    const only = first === last && this.#unsettled.get(last);
    if (only) return [only];
    const range: Dispatched[] = [];
    for (const dispatched of this.#unsettled.values()) {
      if (dispatched.sequence > Math.max(first, last)) break;
      if (dispatched.sequence >= Math.min(first, last)) range.push(dispatched);
    }
    return range;
  }

  #selectExactly(ack: MessageAck, last: number): Dispatched[] {
    const range = this.#select(ack, last);
    checkCount(ack, range);
    return range;
  }

  #apply(ack: MessageAck, dispatched: Dispatched): void {
    const { ackType, transactionId } = ack;
    if (this.#duplicates.shouldRetry(ack, dispatched.messageId)) this.#offerLater(dispatched);
    else if (isRejection(ack)) this.#reject(ack, dispatched);
    else if (ackType !== ackTypes.standard && ackType !== ackTypes.individual)
      throw unsupported(`acknowledgement type ${ackType}`, "only a broker sends it");
    else {
      const id = this.#session.transactions.resolve(transactionId);
      if (id === undefined) this.#settle(dispatched, "accepted");
      else this.#addToTransaction(id, dispatched);
    }
  }

  #offerLater(dispatched: Dispatched): void {
    const { held } = dispatched;
    this.#forget(dispatched);
    if (held && this.#consumer.holds(held)) held.settle("postponed");
  }

  #reject(ack: MessageAck, dispatched: Dispatched): void {
    const { held, messageId } = dispatched;
    if (!held) this.#reportDiscarded(ack, messageId, "had stalled with a large backlog");
    this.#settle(dispatched, "refused", readRejection(ack));
  }

  /** Reports the rejection of a message that `#acknowledgeTopic` has accepted with a later one. */
  #reportSkipped(ack: MessageAck): void {
    const id = ack.lastMessageId;
    if (id && this.#consumer.destination.kind.endsWith("topic"))
      this.#reportDiscarded(ack, id.text ?? formatProducerKey(id), "had acknowledged a later one");
  }

  #reportDiscarded(ack: MessageAck, messageId: string, reason: string): void {
    const text =
      `message ${messageId} of ${this.#info.destination.name} is discarded without a dead ` +
      `letter, because its subscriber ${reason}: ${readRejection(ack).message}`;
    this.#session.connection.broker.context.onProblem(createWarning("MESSAGE_DISCARDED", text));
  }

  #settle(dispatched: Dispatched, outcome: Outcome, rejection?: Rejection): void {
    this.#forget(dispatched);
    if (dispatched.held) this.#consumer.settle(dispatched.held, outcome, undefined, rejection);
  }

  /**
   * After a rollback or a failed commit, the client redelivers the message from its own memory. It
   * must stay held, or SQS would deliver it again after a later commit.
   */
  #addToTransaction(id: string, dispatched: Dispatched): void {
    const { held } = dispatched;
    if (!held) this.#forget(dispatched);
    else if (!this.#consumer.holds(held)) this.#consumer.discardOutcome(id);
    if (!held || !this.#consumer.holds(held)) return;
    this.#prefetched.delete(dispatched);
    const { transactions } = this.#session.connection;
    transactions.addInput(id, { message: held, outcome: "accepted" }, () =>
      this.#forget(dispatched),
    );
  }

  /**
   * Accepts a non-durable subscriber's prefetched messages early, to make room for more. The oldest
   * stays held, because a listener may be failing it, and it may need a dead letter.
   */
  #stopHolding(): void {
    const [, ...later] = this.#prefetched;
    for (const dispatched of later) {
      if (!dispatched.held || !this.#endsWithSubscriber(dispatched)) continue;
      this.#consumer.settle(dispatched.held, "accepted");
      this.#watch.remove(dispatched.bytes);
      dispatched.held = undefined;
    }
    this.#consumer.resume();
  }

  /** Whether the message ends with its subscriber. A queue's message in a composite does not. */
  #endsWithSubscriber({ held }: Dispatched): boolean {
    const isQueued = held?.message.destination.kind.endsWith("queue");
    return this.#info.subscriptionName === undefined && !isQueued;
  }

  #forget(dispatched: Dispatched): void {
    this.#prefetched.delete(dispatched);
    if (this.#unsettled.delete(dispatched.sequence) && dispatched.held)
      this.#watch.remove(dispatched.bytes);
  }

  #cancelPull(): void {
    clearTimeout(this.#pull?.timer);
    this.#pull = undefined;
  }
}

/** Throws if the range includes a message that the application has not seen, or has failed. */
function checkCount({ messageCount }: MessageAck, range: readonly Dispatched[]): void {
  if (range.length <= messageCount) return;
  throw unsupported(
    `an acknowledgement of ${messageCount} messages that spans ${range.length}`,
    "the client has skipped a message, because of jms.messagePrioritySupported, " +
      "jms.nonBlockingRedelivery or a listener that threw in DUPS_OK_ACKNOWLEDGE. " +
      "Use AUTO_ACKNOWLEDGE or INDIVIDUAL_ACKNOWLEDGE",
  );
}

function isRejection({ ackType }: MessageAck): boolean {
  return ackType === ackTypes.poison || ackType === ackTypes.expired;
}

/** The client has already turned a destination's options into these fields. */
function toRequest(
  { connection, destinations }: SessionScope,
  info: ConsumerInfo,
): ConsumerRequest {
  const { selector, noLocal, subscriptionName, isExclusive: exclusive, priority } = info;
  const destination = destinations.resolve(info.destination);
  const isTopic = destination.kind.endsWith("topic");
  const { isRetroactive } = info;
  const subscription =
    isTopic && subscriptionName !== undefined
      ? { key: toDurableKey(connection.clientID, subscriptionName), isShared: false }
      : undefined;
  return { destination, selector, noLocal, subscription, exclusive, priority, isRetroactive };
}
