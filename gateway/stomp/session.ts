import { toDestinationKey } from "../../core/destination/destination.ts";
import { Refusal, toRefusal } from "../errors.ts";
import { OversizedTransaction } from "../jms/commit-failures.ts";
import type { Outcome } from "../jms/consuming/outcomes.ts";
import type { Ending } from "../jms/scope.ts";
import { Violation } from "../server/violation.ts";
import { Answers } from "./answers.ts";
import { encodeFrame, type Frame, quote, requireHeader } from "./frames.ts";
import { fromSendFrame, toMessageFrame } from "./messages.ts";
import type { StompScope, Subscriber } from "./scope.ts";
import {
  readDurableKey,
  readSubscribeRequest,
  type SubscribeRequest,
} from "./subscribe-request.ts";
import { Subscription } from "./subscription.ts";

type Handler = (session: Session, frame: Frame) => unknown;

/** Acknowledging a browsed message has no effect, so all of them share this id. */
const browsedAckId = "browsed";

/** Handles the frames of a connected client. */
export class Session {
  static readonly #handlers = new Map<string, Handler>([
    ["SEND", (session, frame) => session.#send(frame)],
    ["SUBSCRIBE", (session, frame) => session.#subscribe(frame)],
    ["UNSUBSCRIBE", (session, frame) => session.#unsubscribe(frame)],
    ["ACK", (session, frame) => session.#settle(frame, "accepted")],
    ["NACK", (session, frame) => session.#settle(frame, "refused")],
    ["BEGIN", (session, frame) => session.#begin(frame)],
    ["COMMIT", (session, frame) => session.#commit(frame)],
    ["ABORT", (session, frame) => session.#abort(frame)],
    ["DISCONNECT", (session) => session.#disconnect()],
  ]);

  readonly #scope: StompScope;
  readonly #answers: Answers;
  /** By id. A version 1.0 client can leave the id out, and then gets a generated one. */
  readonly #subscribers = new Map<string | symbol, Subscriber>();
  readonly #opening = new Set<Promise<unknown>>();
  /** The connection's id for each of the client's names. */
  readonly #transactionIds = new Map<string, string>();

  constructor(scope: StompScope) {
    this.#scope = scope;
    this.#answers = new Answers(scope.peer, scope.connection, scope.version);
  }

  handle(frame: Frame): void {
    const { peer, connection } = this.#scope;
    const handler = Session.#handlers.get(frame.command);
    if (!handler)
      throw new Violation("malformed", `a connected client cannot send ${frame.command}`);
    const run = (): void => this.#run(frame, handler);
    const fail = (error: unknown): void => {
      if (frame.command === "SEND") connection.droppedSends.add(error);
      connection.close(toRefusal(error));
    };
    const waits = this.#listPrerequisites(frame);
    if (waits.length === 0) run();
    else peer.waitFor(Promise.all(waits).then(run, fail));
  }

  end(ending: Ending): void {
    for (const subscriber of this.#subscribers.values()) subscriber.end(ending);
    this.#subscribers.clear();
  }

  /** ActiveMQ finishes each frame before the next. These are the cases in which that shows. */
  #listPrerequisites({ command, headers }: Frame): Promise<unknown>[] {
    const { destinations } = this.#scope;
    const waits = command === "SEND" || command === "COMMIT" ? [...this.#opening] : [];
    if (command !== "SEND" && command !== "SUBSCRIBE") return waits;
    if (command === "SUBSCRIBE" && headers.has("browser")) waits.push(this.#answers.done);
    const names = ["destination", "reply-to"].flatMap((name) =>
      destinations.listNewTemporaries(headers.get(name)),
    );
    return names.length > 0 ? [...waits, destinations.createTemporaries(names)] : waits;
  }

  #run(frame: Frame, handler: Handler): void {
    const { peer, connection } = this.#scope;
    if (connection.hasEnded()) {
      this.#handleLate(frame);
      return;
    }
    this.#answers.add(frame, new Promise((resolve) => resolve(handler(this, frame))));
    if (frame.command !== "DISCONNECT") return;
    peer.waitFor(
      this.#answers.done.then(() => {
        connection.end("closed");
        peer.close();
      }),
    );
  }

  /** The client sent the frame before it learned that its connection had ended. */
  #handleLate(frame: Frame): void {
    const { command, headers } = frame;
    // The connection logs and counts a failure.
    if (command === "SEND" && !headers.has("transaction")) this.#send(frame).catch(() => {});
    else if (command === "COMMIT" && !headers.has("receipt"))
      this.#scope.connection.droppedSends.add("its connection had closed before its COMMIT");
  }

  #send(frame: Frame): Promise<boolean> {
    const { connection, destinations } = this.#scope;
    const decode = () => fromSendFrame(frame, destinations);
    const isAsync = !frame.headers.has("receipt");
    const sending = connection.send(
      frame.length,
      decode,
      this.#findTransaction(frame),
      () => isAsync,
    );
    return sending.catch((error: unknown) => {
      // The COMMIT reports this. Closing now would return the message at fault uncounted, for ever.
      if (isAsync && error instanceof OversizedTransaction) return false;
      throw error;
    });
  }

  async #subscribe(frame: Frame): Promise<void> {
    const request = readSubscribeRequest(this.#scope, frame);
    const key = request.id ?? Symbol();
    if (this.#subscribers.has(key))
      throw new Refusal("in-use", `there is already a subscription ${quote(String(key))}`);
    const subscriber =
      frame.headers.get("browser") === "true"
        ? serveBrowser(this.#scope, request)
        : new Subscription(this.#scope, request);
    this.#subscribers.set(key, subscriber);
    const finished = subscriber.opened.catch(() => {
      if (this.#subscribers.get(key) === subscriber) this.#subscribers.delete(key);
    });
    this.#opening.add(finished);
    await subscriber.opened.finally(() => this.#opening.delete(finished));
    // By now, the receipt has its place among the answers.
    if (frame.headers.has("receipt")) void this.#answers.done.then(() => subscriber.start());
    else subscriber.start();
  }

  /** With `activemq.subscriptionName`, it deletes a durable subscription that has no subscriber. */
  #unsubscribe(frame: Frame): Promise<void> | undefined {
    const durable = readDurableKey(this.#scope, frame.headers);
    if (durable) {
      const removal = this.#scope.connection.unsubscribe(durable);
      this.#scope.peer.waitFor(removal.catch(() => {}));
      return removal;
    }
    const key = frame.headers.get("id") ?? this.#findByDestination(frame);
    const subscriber = this.#subscribers.get(key);
    if (!subscriber) throw new Refusal("not-found", "UNSUBSCRIBE names no open subscription");
    this.#subscribers.delete(key);
    if (subscriber instanceof Subscription) subscriber.prepareCommit();
    subscriber.end("closed");
    return undefined;
  }

  #findByDestination(frame: Frame): string | symbol {
    if (this.#scope.version !== "1.0") return requireHeader(frame, "id");
    const wanted = this.#scope.destinations.resolve(requireHeader(frame, "destination"));
    for (const [key, { destination }] of this.#subscribers)
      if (toDestinationKey(destination) === toDestinationKey(wanted)) return key;
    return Symbol();
  }

  #settle(frame: Frame, outcome: Outcome): Promise<void> | undefined {
    const { command, headers } = frame;
    const { version } = this.#scope;
    if (command === "NACK" && version === "1.0")
      throw new Refusal("unsupported", "NACK needs STOMP 1.1 or later");
    const ackId = requireHeader(frame, version === "1.2" ? "id" : "message-id");
    const transactionId = this.#findTransaction(frame);
    const name = version === "1.1" ? requireHeader(frame, "subscription") : undefined;
    const named = this.#subscribers.get(name ?? headers.get("subscription") ?? Symbol());
    const isBrowsed =
      version === "1.2" ? ackId === browsedAckId : named && !(named instanceof Subscription);
    if (isBrowsed) return undefined;
    for (const subscriber of named && version !== "1.2" ? [named] : this.#subscribers.values())
      if (subscriber instanceof Subscription && subscriber.has(ackId))
        return subscriber.settle(ackId, outcome, transactionId, headers.has("receipt"));
    const error = new Refusal(
      "not-found",
      `${command} names no unacknowledged message: ${quote(ackId)}`,
    );
    // A commit must not send its outputs if an input stays in its queue.
    if (transactionId !== undefined)
      this.#scope.connection.transactions.fail(
        transactionId,
        new Refusal("rolled-back", error.message),
      );
    throw error;
  }

  #begin(frame: Frame): void {
    const name = requireHeader(frame, "transaction");
    if (this.#transactionIds.has(name))
      throw new Refusal("in-use", `transaction ${quote(name)} has already begun`);
    this.#transactionIds.set(name, this.#scope.connection.transactions.begin());
  }

  #commit(frame: Frame): Promise<boolean> {
    const id = this.#takeTransaction(frame);
    for (const subscription of this.#listSubscriptions()) subscription.prepareCommit(id);
    return this.#scope.connection.transactions.commit(id);
  }

  #abort(frame: Frame): void {
    const id = this.#takeTransaction(frame);
    for (const subscription of this.#listSubscriptions()) subscription.abort(id);
    this.#scope.connection.transactions.rollback(id);
  }

  /** The client reads no further messages, but waits for its earlier frames and their deletes. */
  #disconnect(): Promise<void> {
    this.#scope.isDisconnecting = true;
    return this.#answers.done.then(() => this.#scope.connection.transactions.finishDeletes());
  }

  #findTransaction(frame: Frame): string | undefined {
    const name = frame.headers.get("transaction");
    return name === undefined ? undefined : this.#getTransactionId(name);
  }

  #takeTransaction(frame: Frame): string {
    const name = requireHeader(frame, "transaction");
    const id = this.#getTransactionId(name);
    this.#transactionIds.delete(name);
    return id;
  }

  #getTransactionId(name: string): string {
    const id = this.#transactionIds.get(name);
    if (id !== undefined) return id;
    throw new Refusal("unknown-transaction", `transaction ${quote(name)} has ended or never began`);
  }

  #listSubscriptions(): Subscription[] {
    return [...this.#subscribers.values()].filter((each) => each instanceof Subscription);
  }
}

/** Serves a SUBSCRIBE frame with `browser:true`. An empty message with `browser:end` is the last. */
function serveBrowser(scope: StompScope, request: SubscribeRequest): Subscriber {
  const { peer, connection, version, destinations } = scope;
  const { id, destination, ackMode, transformation } = request;
  const ack = version === "1.2" && ackMode !== "auto" ? browsedAckId : undefined;
  const opening = Promise.withResolvers<void>();
  let isDelivering = false;

  const browser = connection.browse(request, {
    get credit() {
      return isDelivering ? 1 : 0;
    },
    onOpen() {},
    encode(message, deliveryCount) {
      const { headers, body } = toMessageFrame(
        message,
        deliveryCount,
        destinations,
        transformation,
      );
      return encodeFrame(version, "MESSAGE", headers.set("subscription", id).set("ack", ack), body);
    },
    deliver: (bytes) => peer.write(bytes),
    onEmpty() {
      if (!isDelivering) return;
      isDelivering = false;
      const name = destinations.format(destination);
      const headers = { destination: name, "message-id": "0", subscription: id, browser: "end" };
      peer.write(encodeFrame(version, "MESSAGE", Object.entries(headers)));
    },
    fail: opening.reject,
  });
  void browser.opened.then(opening.resolve);

  return {
    destination,
    opened: opening.promise,
    start() {
      isDelivering = true;
      browser.resume();
    },
    end: () => browser.end(),
  };
}
