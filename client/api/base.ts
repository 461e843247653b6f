// The layer below `Client`, which the gateway and failover build on. The package does not export it.

import type { MessageBody } from "../message/body.ts";
import type { MessageHandler } from "../message/handler.ts";
import type { SendOptions } from "../message/outgoing.ts";
import type { SpanMqMessage } from "../message/received.ts";
import type { Client, MessageConsumer } from "./client.ts";
import type { BrowseOptions, ConsumeOptions, SubscribeOptions } from "./options.ts";
import type { RequestOptions } from "./request.ts";

/** A connection that takes only names. `withWorkers` and `withDefinitions` make it a `Client`. */
export interface BaseConnection
  extends AsyncDisposable,
    Pick<Client, "id" | "broker" | "reply" | "unsubscribe" | "ready">,
    Pick<Client, "createTemporaryQueue" | "createTemporaryTopic"> {
  send(queue: string, body: MessageBody, options?: SendOptions): Promise<string>;
  publish(topic: string, body: MessageBody, options?: SendOptions): Promise<string>;
  request(destination: string, body: MessageBody, options?: RequestOptions): Promise<SpanMqMessage>;
  cancelScheduled(destination: string, id: string): Promise<void>;
  browse(queue: string, options?: BrowseOptions): Promise<readonly SpanMqMessage[]>;
  consume(queue: string, handler: MessageHandler, options?: ConsumeOptions): Promise<BaseConsumer>;
  subscribe(
    topic: string,
    handler: MessageHandler,
    options?: SubscribeOptions<ConsumeOptions["schema"], string>,
  ): Promise<BaseConsumer>;
  subscribeDurable(
    topic: string,
    subscriptionName: string,
    handler: MessageHandler,
    options?: SubscribeOptions<ConsumeOptions["schema"], boolean>,
  ): Promise<BaseConsumer>;
  close(): Promise<void>;
}

/** A consumer of a `BaseConnection`. `withWorkers` makes it a `MessageConsumer`. */
export interface BaseConsumer extends AsyncDisposable, Pick<MessageConsumer, "filteredCount"> {
  close(): Promise<void>;
}
