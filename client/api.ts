/// <reference lib="esnext.disposable" preserve="true" />

import type { Handler } from "./consumer/handler.ts";
import type { SpanMqMessage } from "./consumer/message.ts";
import type { MessageFor, StandardSchema } from "./consumer/schema.ts";
import type { MessageBody } from "./producer/body.ts";
import type { SendOptions } from "./producer/message.ts";
import type { ReceivedRequest, RequestOptions, TemporaryDestination } from "./request/api.ts";
import type {
  BrowseOptions,
  ConsumeOptions,
  ReadyOptions,
  SubscribeOptions,
} from "./shared/options.ts";

export interface Connection extends AsyncDisposable {
  readonly id: string;
  /** Sends to a queue, whose consumers may be on any broker. Returns the message id. */
  send(queue: string, body: MessageBody, options?: SendOptions): Promise<string>;
  /** Publishes to a topic's local and remote subscribers. Returns the message id. */
  publish(topic: string, body: MessageBody, options?: SendOptions): Promise<string>;
  /**
   * Sends a request to a queue or a `topic://` name, and returns the first reply.
   *
   * @throws SpanMqError `TIMEOUT` if no reply arrives in time. The request may still be processed.
   * @example
   * const { text } = await connection.request("queue://quotes", "ACME", { timeout: 5_000 });
   */
  request(destination: string, body: MessageBody, options?: RequestOptions): Promise<SpanMqMessage>;
  /** Sends to a received message's `replyTo`, with its correlation id. Returns the message id. */
  reply(request: ReceivedRequest, body: MessageBody, options?: SendOptions): Promise<string>;
  /** Creates a queue that only this connection can consume, and that ends with it. */
  createTemporaryQueue(): Promise<TemporaryDestination>;
  /** Creates a topic that only this connection can subscribe to, and that ends with it. */
  createTemporaryTopic(): Promise<TemporaryDestination>;
  /**
   * Consumes a queue, a pattern (`queue://orders.>`) or several queues (`queue://a,b`).
   *
   * A FIFO queue with a `home` is read at that broker, also after a promotion moves it. It must be
   * named alone, without a selector, from a broker in the home's account. If the home cannot be
   * reached, the consumer reports that to `onProblem` and keeps trying.
   */
  consume<Schema extends StandardSchema | undefined = undefined>(
    queue: string,
    handler: Handler<MessageFor<Schema>>,
    options?: ConsumeOptions<Schema>,
  ): Promise<Consumer>;
  /**
   * Returns a sample of the messages waiting in this broker's queue, without consuming them.
   * SQS has no peek, so browsing hides each message briefly and counts as a delivery.
   * A queue with a `home` is sampled there.
   */
  browse(queue: string, options?: BrowseOptions): Promise<readonly SpanMqMessage[]>;
  /** Subscribes to a topic, a pattern or several topics for the life of this connection. */
  subscribe<Schema extends StandardSchema | undefined = undefined>(
    topic: string,
    handler: Handler<MessageFor<Schema>>,
    options?: SubscribeOptions<Schema, string>,
  ): Promise<Consumer>;
  /**
   * Opens a subscription that keeps messages while it has no subscriber. Unless it is `shared`, it
   * needs a `clientID` and has one subscriber at a time. Changing the topic, selector or `noLocal`
   * discards the kept messages.
   *
   * @throws SpanMqError `SUBSCRIPTION_IN_USE` if this subscriber conflicts with an active one.
   */
  subscribeDurable<Schema extends StandardSchema | undefined = undefined>(
    topic: string,
    subscriptionName: string,
    handler: Handler<MessageFor<Schema>>,
    options?: SubscribeOptions<Schema, boolean>,
  ): Promise<Consumer>;
  /** Deletes a durable subscription and its messages. Close its subscribers first. */
  unsubscribe(subscriptionName: string): Promise<void>;
  /**
   * Waits until this broker and its direct peers route messages to every consumer. The consumer of
   * a queue with a `home` is ready once it polls there, or stands by for an exclusive consumer.
   */
  ready(options?: ReadyOptions): Promise<void>;
  /**
   * Closes every consumer and waits for pending sends. Running handlers can still send.
   * Safe to call repeatedly. A handler that awaits it resumes before the shutdown completes.
   */
  close(): Promise<void>;
}

/** Adds scheduling. Applications implement `Connection` in fakes, so it gains no methods. */
export interface SpanMqConnection extends Connection {
  /**
   * Cancels a scheduled message that this broker accepted. Once this resolves, the message is never
   * delivered, unless it was already due. A later send with the same `deduplicationId` is delivered.
   *
   * @param destination The queue or topic that the message was sent to.
   * @param id The id that `send` or `publish` returned. An unknown id is not an error.
   * @throws SpanMqError `UNPROTECTED` if the destination's standby was not told. Repeat the call.
   * @example
   * const id = await connection.send("queue://reminders", order, { delayMs: 86_400_000 });
   * await connection.cancelScheduled("queue://reminders", id);
   */
  cancelScheduled(destination: string, id: string): Promise<void>;
}

export interface Consumer extends AsyncDisposable {
  /**
   * Stops polling, waits for the running handlers and tells the broker.
   * Safe to call repeatedly. A handler that awaits it resumes before the shutdown completes.
   */
  close(): Promise<void>;
  /** Counts the topic messages that the client discarded because of `selector` or `noLocal`. */
  filteredCount(): number;
  /** @deprecated Use `filteredCount`. */
  passedOver(): number;
}
