import { randomUUID } from "node:crypto";
import { isAccessDenied } from "../../aws/errors.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { getMaxBatchingSeconds } from "../../core/config/timing.ts";
import { toDestination, toDestinationKey } from "../../core/destination/destination.ts";
import { isTemporary } from "../../core/destination/temporary.ts";
import { listFirstHops } from "../../core/link/temporary-routes.ts";
import {
  noticeRequestProperty,
  readNotice,
} from "../../core/message/formats/dead-letter-notice.ts";
import type { BaseConnection } from "../api/base.ts";
import type { RequestOptions } from "../api/request.ts";
import { checkInteger } from "../api/validation.ts";
import { onAbort } from "../async/waiting.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { closedError, SpanMqError } from "../errors/errors.ts";
import { snapshotBody } from "../large/snapshot.ts";
import {
  checkSendDestination,
  chooseSendMethod,
  parseDestinationOrTemporary,
  type SendOptions,
  toProducerMessage,
} from "../message/outgoing.ts";
import { type SpanMqMessage, toReceivedMessage } from "../message/received.ts";
import { sendUnlessAborted } from "../producer/abort.ts";
import { continueUnprotected } from "../standby/send-option.ts";
import { DeadLetteredError } from "./dead-lettered.ts";
import type { Inbox } from "./inbox.ts";

interface RequestProgress {
  readonly destination: string;
  /** The latest attempt to send. Absent while the request waits for its reply queue. */
  attempt?: { readonly config: BrokerConfig; readonly replyTo: string };
}

const defaultTimeoutMs = 30_000;
/** The longest delay that `setTimeout` supports. */
const maxTimeoutMs = 2 ** 31 - 1;

interface BrokerInbox {
  readonly context: ConnectionContext;
  readonly inbox: Inbox;
}

/** Returns the `replyTo` for a request that is about to be sent through this broker. */
export type ReplyToProvider = (broker: BrokerInbox) => Promise<string>;

/** What a requester needs from a single-broker or failover connection. */
interface RequestTransport extends Pick<BaseConnection, "consume"> {
  /** Calls `getReplyTo` before each attempt to send. Returns the message id. */
  send(
    method: "send" | "publish",
    destination: string,
    body: string | Uint8Array,
    options: SendOptions,
    getReplyTo: ReplyToProvider,
  ): Promise<string>;
}

interface PendingRequest extends ReplyWaiter, RequestProgress {
  reject(reason: unknown): void;
}

const unmatchedRetryMs = 1_000;
const unmatchedRetentionMs = 60_000;

/** A request that waits for a reply. */
interface ReplyWaiter {
  /** The correlation ids that its reply may have: its own, and its message id once it is sent. */
  readonly ids: Set<string>;
  /** Aborts when the request has ended, with or without a reply. */
  readonly ended: AbortSignal;
  resolve(reply: SpanMqMessage): void;
}

interface ReplyQueue {
  readonly waiters: Set<ReplyWaiter>;
  readonly opened: Promise<unknown>;
}

/**
 * Sends requests and waits for their replies. By default each request gets a temporary queue of
 * its own, which is only a name in the inbox. Its first message is the reply, whichever
 * correlation id the replier chose.
 */
export class Requester {
  readonly #transport: RequestTransport;
  readonly #replyQueues: ReplyQueues;
  readonly #pending = new Set<PendingRequest>();
  #isClosed = false;

  constructor(transport: RequestTransport, onProblem: (problem: Error) => void) {
    this.#transport = transport;
    this.#replyQueues = new ReplyQueues(transport.consume, onProblem);
  }

  async request(
    destination: string,
    body: string | Uint8Array,
    { timeout, signal, ...options }: RequestOptions,
  ): Promise<SpanMqMessage> {
    if (this.#isClosed) throw closedError();
    const timeoutMs = timeout ?? defaultTimeoutMs;
    checkInteger("timeout", timeoutMs, 1, maxTimeoutMs);
    const { promise: reply, resolve, reject } = Promise.withResolvers<SpanMqMessage>();
    const ended = new AbortController();
    const request: PendingRequest = {
      destination,
      ids: new Set(),
      ended: ended.signal,
      resolve(message) {
        const notice = readNotice(message);
        if (notice) reject(new DeadLetteredError(notice));
        else resolve(message);
      },
      reject,
    };
    const timer = setTimeout(() => reject(requestTimeoutError(request, timeoutMs)), timeoutMs);
    const sendAndWait = (): Promise<SpanMqMessage> => {
      this.#pending.add(request);
      this.#send(request, body, options).catch(reject);
      return reply;
    };
    try {
      return await sendUnlessAborted(sendAndWait, signal);
    } catch (error) {
      // A reply queue that the caller names needs `grantConsume` instead.
      const lacksGrant = isAccessDenied(error) && options.replyTo === undefined;
      throw lacksGrant ? requestDeniedError(request, error) : error;
    } finally {
      clearTimeout(timer);
      this.#pending.delete(request);
      ended.abort();
    }
  }

  /** Rejects the requests that are still waiting, and all later ones. */
  close(): void {
    this.#isClosed = true;
    for (const request of this.#pending) request.reject(closedError());
  }

  async #send(
    request: PendingRequest,
    body: string | Uint8Array,
    { failOnDeadLetter, ...options }: RequestOptions,
  ): Promise<void> {
    const { destination } = request;
    const method = chooseSendMethod(destination);
    // Validate and copy the arguments now, because the send may first wait for the inbox.
    const parsed = parseDestinationOrTemporary(destination, method === "send" ? "queue" : "topic");
    const { properties: given, replyTo } = toProducerMessage(parsed, body, options, Date.now());
    // The properties may come from a received request, whose sender's choice does not apply here.
    const { [noticeRequestProperty]: _, ...others } = given ?? {};
    const properties = failOnDeadLetter ? { ...others, [noticeRequestProperty]: null } : others;
    const bodyCopy = snapshotBody(body);
    const correlationId = options.correlationId ?? randomUUID();
    request.ids.add(correlationId);
    if (replyTo !== undefined) await this.#replyQueues.add(replyTo, request);

    const getReplyTo: ReplyToProvider = async ({ context, inbox }) => {
      const name = replyTo ?? (await createReplyQueue(inbox, request));
      // Never start to send a request whose caller has given up.
      request.ended.throwIfAborted();
      request.attempt = { config: context.config, replyTo: name };
      return name;
    };
    // A caller that got `UNPROTECTED` could neither send the request again nor receive its reply.
    const sendOptions = continueUnprotected({ ...options, properties, correlationId });
    request.ids.add(
      await this.#transport.send(method, destination, bodyCopy, sendOptions, getReplyTo),
    );
  }
}

async function createReplyQueue(
  inbox: Inbox,
  { resolve, reject, ended }: PendingRequest,
): Promise<string> {
  const name = await inbox.add(
    "temp-queue",
    async (message, { receiveCount }) => {
      resolve(toReceivedMessage(message, receiveCount));
      return "acknowledge";
    },
    reject,
  );
  onAbort(ended, () => inbox.remove(name));
  return name;
}

function requestDeniedError(
  { destination, attempt }: RequestProgress,
  cause: unknown,
): SpanMqError {
  return new SpanMqError(
    `this role may not send a request to ${destination} and read its reply: give it grantRequest ` +
      `for that destination${attempt ? ". The request may still be processed" : ""}`,
    { code: "ACCESS_DENIED", cause },
  );
}

/** Explains a missing reply: whether the request was sent, and which brokers cannot answer it. */
function requestTimeoutError(
  { destination, attempt }: RequestProgress,
  timeoutMs: number,
): SpanMqError {
  const detail = attempt
    ? `the request may still be processed${describeMissingRoutes(attempt.config, attempt.replyTo)}` +
      describeBatchWindow(attempt.config)
    : "the request was not sent, because its reply queue was not ready yet";
  return new SpanMqError(`no reply from ${destination} within ${timeoutMs} ms: ${detail}`, {
    code: "TIMEOUT",
  });
}

function describeBatchWindow({ broker, deployment }: BrokerConfig): string {
  const seconds = getMaxBatchingSeconds(deployment?.batchWindowSeconds ?? 0);
  if (seconds === 0) return "";
  return (
    `. Broker ${broker} sets batchWindowSeconds, which can delay a request by ${seconds} s. ` +
    "Raise the timeout, or remove that setting"
  );
}

function describeMissingRoutes(
  { broker: to, brokers, connectors }: BrokerConfig,
  replyTo: string,
): string {
  const destination = toDestination(replyTo);
  if (!isTemporary(destination)) return "";
  const cutOff = brokers.filter(
    ({ id: from }) =>
      from !== to &&
      listFirstHops(connectors, { destination, from, to, brokerPath: [] }).length === 0,
  );
  if (cutOff.length === 0) return "";
  return (
    `. Replies from broker ${cutOff.map(({ id }) => id).join(" or ")} cannot reach ${to}: each ` +
    "connector on the way back needs bridgeTempDestinations: true and a sufficient networkTTL"
  );
}

/**
 * Receives replies from the queues that requests name in `replyTo`. Each queue has one consumer,
 * which stays open as long as the connection.
 */
class ReplyQueues {
  readonly #consume: BaseConnection["consume"];
  readonly #onProblem: (problem: Error) => void;
  readonly #queues = new Map<string, ReplyQueue>();

  constructor(consume: BaseConnection["consume"], onProblem: (problem: Error) => void) {
    this.#consume = consume;
    this.#onProblem = onProblem;
  }

  async add(replyTo: string, waiter: ReplyWaiter): Promise<void> {
    const destination = parseDestinationOrTemporary(replyTo, "queue");
    checkSendDestination(destination);
    const name = toDestinationKey(destination);
    const queue = this.#queues.get(name) ?? this.#open(name);
    this.#queues.set(name, queue);
    queue.waiters.add(waiter);
    waiter.ended.addEventListener("abort", () => queue.waiters.delete(waiter));
    await queue.opened;
  }

  #open(name: string): ReplyQueue {
    const waiters = new Set<ReplyWaiter>();
    const opened = this.#consume(name, (reply) => this.#handleReply(waiters, reply));
    opened.catch(() => this.#queues.delete(name));
    return { waiters, opened };
  }

  #handleReply(waiters: Set<ReplyWaiter>, reply: SpanMqMessage): { later: number } | undefined {
    for (const waiter of waiters) {
      if (!waiter.ids.has(reply.correlationId ?? "")) continue;
      waiters.delete(waiter);
      waiter.resolve(reply);
      return undefined;
    }
    // The reply may be for another connection, or have overtaken the response to our own send.
    if (reply.deliveryCount * unmatchedRetryMs < unmatchedRetentionMs)
      return { later: unmatchedRetryMs };
    const text =
      `reply ${reply.id} in ${reply.destination} was discarded, because no request waits for ` +
      `correlation id ${JSON.stringify(reply.correlationId)}`;
    this.#onProblem(new SpanMqError(text, { code: "UNMATCHED_REPLY" }));
    return undefined;
  }
}
