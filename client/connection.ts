import { parseDestinationOptions } from "../core/destination/destination.ts";
import type { Connection } from "./api.ts";
import { browseQueue } from "./consumer/browse.ts";
import { removeDurable, resolveDurableTopic, toDurableKey } from "./consumer/durable.ts";
import { readBlockers, waitUntilReady } from "./consumer/ready.ts";
import { ConsumerRegistry } from "./consumer/registry.ts";
import { sendUnlessAborted } from "./producer/abort.ts";
import { parseDestinationOrThrow, type SendOptions } from "./producer/message.ts";
import { createProducer } from "./producer/producer.ts";
import { createClose } from "./shared/closing.ts";
import type { ConnectionContext } from "./shared/context.ts";
import { SpanMqError } from "./shared/errors.ts";
import { createDestinationChecker } from "./shared/suspicious-destinations.ts";
import { TaskSet } from "./shared/tasks.ts";
import { createOptionChecker } from "./shared/unknown-options.ts";

/** Creates a connection, which closes itself when `signal` aborts. */
export function createConnection(context: ConnectionContext, signal?: AbortSignal): Connection {
  const closing = new AbortController();
  const producer = createProducer(context);
  const consumers = new ConsumerRegistry(context, closing.signal);
  const pendingCalls = new TaskSet();
  const checkOptions = createOptionChecker(context.onProblem);
  const checkDestination = createDestinationChecker(context.onProblem);
  let haveHandlersFinished = false;

  async function shutDown(): Promise<void> {
    closing.abort(closedError());
    if (!consumers.isEmpty) await consumers.stopAll();
    haveHandlersFinished = true;
    try {
      await consumers.unregisterAll();
    } finally {
      await pendingCalls.drain();
    }
  }

  function checkOpen(): void {
    if (closing.signal.aborted) throw closedError();
  }

  /** Runs a call that handlers may still make during shutdown, and that shutdown waits for. */
  function trackCall<T>(call: () => Promise<T>): Promise<T> {
    if (haveHandlersFinished) throw closedError();
    return pendingCalls.run(call);
  }

  /** Shutdown waits for the send even if its signal has ended the caller's wait. */
  function trackSend(send: () => Promise<string>, options?: SendOptions): Promise<string> {
    checkOptions("message", options);
    return sendUnlessAborted(() => trackCall(send), options?.signal, context.onProblem);
  }

  const close = createClose(shutDown, signal, context.onProblem);
  return {
    id: context.id,
    async send(queue, body, options) {
      checkDestination(queue);
      return trackSend(() => producer.send(queue, body, options ?? {}), options);
    },
    async publish(topic, body, options) {
      checkDestination(topic);
      return trackSend(() => producer.publish(topic, body, options ?? {}), options);
    },
    async browse(queue, options) {
      checkDestination(queue);
      checkOptions("browse", options);
      return trackCall(() =>
        browseQueue(context, parseDestinationOrThrow(queue, "queue"), options ?? {}),
      );
    },
    async consume(queue, handler, options) {
      checkOpen();
      checkDestination(queue);
      checkOptions("consumer", options);
      const destination = parseDestinationOrThrow(queue, "queue");
      const exclusive =
        options?.exclusive ?? parseDestinationOptions(queue)["consumer.exclusive"] === "true";
      return consumers.add(destination, handler, { ...options, exclusive });
    },
    async subscribe(topic, handler, options) {
      checkOpen();
      checkDestination(topic);
      checkOptions("consumer", options);
      return consumers.add(parseDestinationOrThrow(topic, "topic"), handler, options ?? {});
    },
    async subscribeDurable(topic, subscriptionName, handler, options) {
      checkOpen();
      checkDestination(topic);
      checkOptions("consumer", options);
      const durable = toDurableKey(context.clientID, subscriptionName);
      const destination = await resolveDurableTopic(context, durable, topic);
      checkOpen();
      return consumers.add(destination, handler, options ?? {}, durable);
    },
    async unsubscribe(subscriptionName) {
      return trackCall(() =>
        removeDurable(context, toDurableKey(context.clientID, subscriptionName)),
      );
    },
    async ready(options) {
      checkOpen();
      checkOptions("ready", options);
      return waitUntilReady(
        async () => (consumers.isEmpty ? [] : readBlockers(context, consumers.announcementCount)),
        options ?? {},
      );
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

export function closedError(): SpanMqError {
  return new SpanMqError("this connection is closed: connect again", { code: "CONNECTION_CLOSED" });
}
