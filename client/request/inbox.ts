import { isAccessDenied } from "../../aws/errors.ts";
import { connectionRows } from "../../core/broker/state/rows.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import {
  buildTemporaryDestination,
  getInboxName,
  type TemporaryKind,
} from "../../core/destination/temporary.ts";
import type { Message, TransportRecord } from "../../core/message/message.ts";
import type { ConnectionRecord } from "../../core/presence/presence.ts";
import { isExpired } from "../../core/routing/expiry.ts";
import { TaskSet } from "../async/tasks.ts";
import { createSharedController, sleep } from "../async/waiting.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { decodeRecord } from "../delivery/decode.ts";
import { deadLetterExpired } from "../delivery/redelivery.ts";
import { closedError, SpanMqError } from "../errors/errors.ts";
import type { Outcome } from "../handling/outcome.ts";
import { downloadBody } from "../large/download.ts";
import { KnownMessages } from "../polling/known-messages.ts";
import { pollQueue } from "../polling/poll.ts";
import type { WorkerControl } from "../worker/control.ts";
import { type PollHistory, PollMonitor } from "../worker/poll-monitor.ts";

/** Consecutive requests share one poll loop, and an unused inbox costs no polls. */
const pollLingerMs = 2_000;

/** Handles one temporary destination's messages. It must bound how many it holds at once. */
type InboxListener = (message: Message, record: TransportRecord) => Promise<Outcome>;

/** A check proves that the lease lasts another 90 seconds, and is trusted for 60 of them. */
const minLeaseMs = 90_000;
const checkValidMs = 60_000;
const creationTimeoutMs = 60_000;
const simultaneousMs = 1_000;
const firstReadDelayMs = 50;
const maxReadDelayMs = 500;

interface InboxAnnouncer {
  /** Asks the broker for the inbox. Returns the announcement's sequence number. */
  announceInbox(): Promise<number>;
  repeatAnnouncement(): void;
}

/** The one SQS queue that receives the messages of all a connection's temporary destinations. */
export class Inbox {
  readonly #context: ConnectionContext;
  readonly #ensureLease: () => Promise<void>;
  readonly #listeners = new Map<string, InboxListener>();
  readonly #denialListeners = new Map<string, (denial: Error) => void>();
  readonly #polls = new TaskSet();
  readonly #closed = createSharedController();
  readonly #history: PollHistory = { lastPollAt: undefined, lastError: undefined };
  #monitor: PollMonitor | undefined;
  #polling: AbortController | undefined;
  #lingerTimer: NodeJS.Timeout | undefined;
  #createdCount = 0;
  #generation = 0;

  constructor(context: ConnectionContext, announcer: InboxAnnouncer) {
    this.#context = context;
    this.#ensureLease = createLeaseCheck(context, announcer, this.#closed.signal, (record) =>
      this.#followInbox(record),
    );
  }

  /**
   * Creates a temporary destination, and returns its name once messages can reach it.
   *
   * @param onDenied Runs if the role may not read the inbox.
   */
  async add(
    kind: TemporaryKind,
    listener: InboxListener,
    onDenied?: (denial: Error) => void,
  ): Promise<string> {
    await this.#ensureLease();
    this.#closed.signal.throwIfAborted();
    this.#createdCount += 1;
    const owner = { broker: this.#context.config.broker, connection: this.#context.id };
    const name = toDestinationKey(buildTemporaryDestination(kind, owner, this.#createdCount));
    this.#listeners.set(name, listener);
    if (onDenied) this.#denialListeners.set(name, onDenied);
    clearTimeout(this.#lingerTimer);
    this.#polling ??= this.#startPolling();
    return name;
  }

  /** Makes a consumer's `health()` describe the polls of this inbox. */
  reportHealthTo(control: WorkerControl): void {
    control.history = this.#history;
    control.attach({ getFault: () => this.#monitor?.fault });
  }

  remove(name: string): void {
    this.#denialListeners.delete(name);
    if (this.#listeners.delete(name) && this.#listeners.size === 0)
      this.#lingerTimer = setTimeout(() => this.#stopPolling(), pollLingerMs).unref();
  }

  /** Stops polling. The broker deletes the queue when it learns that the connection has closed. */
  async close(): Promise<void> {
    this.#closed.abort(closedError());
    this.#listeners.clear();
    this.#stopPolling();
    await this.#polls.drain();
  }

  /** The broker replaces an inbox that it deleted while the process was frozen. */
  #followInbox(record: ConnectionRecord | undefined): void {
    const generation = record?.inboxGeneration ?? 0;
    if (!record?.inbox || generation === this.#generation) return;
    this.#generation = generation;
    if (!this.#polling) return;
    this.#polling.abort();
    this.#polling = this.#startPolling();
  }

  #startPolling(): AbortController {
    const { id, addresses, sqs, receiveSqs, onProblem } = this.#context;
    const { url } = addresses.queueOf({
      to: "own-queue",
      queue: getInboxName(id, this.#generation),
    });
    const polling = createSharedController();
    const monitor = new PollMonitor(url, this.#history);
    this.#monitor = monitor;
    const missing = `the inbox ${url} has been missing for a minute: connect again`;
    void this.#polls.run(() =>
      pollQueue({
        sqs,
        receiveSqs,
        url,
        // A limit would let busy handlers block the replies that they are waiting for.
        concurrency: Number.POSITIVE_INFINITY,
        signal: polling.signal,
        disconnected: this.#closed.signal,
        known: new KnownMessages(),
        handle: async (record, { wasAcknowledged }) =>
          wasAcknowledged ? "acknowledge" : this.#handleRecord(record),
        onProblem: (problem) => {
          onProblem(problem);
          if ((problem as SpanMqError).code !== "RECEIVE_FAILED" || !isAccessDenied(problem))
            return;
          for (const onDenied of this.#denialListeners.values()) onDenied(problem);
        },
        // The next poll repeats a failed read, and `onMissing` reports one that keeps failing.
        onNotFound: async () =>
          this.#followInbox(await readConnection(this.#context).catch(() => undefined)),
        monitor,
        onMissing() {
          const problem = new SpanMqError(missing, { code: "DESTINATION_NOT_FOUND" });
          monitor.noteFailure(problem, true);
          onProblem(problem);
        },
      }),
    );
    return polling;
  }

  #stopPolling(): void {
    clearTimeout(this.#lingerTimer);
    this.#polling?.abort();
    this.#polling = undefined;
  }

  async #handleRecord(record: TransportRecord): Promise<Outcome> {
    const message = decodeRecord(this.#context, { name: "the inbox" }, record);
    if (!message) return "retry";
    const destination = toDestinationKey(message.destination);
    const listener = this.#listeners.get(destination);
    // The destination has been deleted. This is how late and repeated replies end.
    if (!listener) return "acknowledge";
    if (!isExpired(message, Date.now())) {
      const whole = await downloadBody(this.#context, message).catch(this.#context.onProblem);
      return whole ? listener(whole, record) : "retry";
    }
    const spec = { id: "inbox", destination, priority: 0 };
    return deadLetterExpired({ context: this.#context, spec, record, message });
  }
}

/**
 * Returns a function that resolves once the broker delivers to the connection's inbox. Heartbeats
 * normally keep that true. A frozen process, such as an idle Lambda function, misses them, and
 * must renew its lease before it asks for a reply. Concurrent calls share one check.
 *
 * @param onRecord Receives the stored connection that a check relies on.
 */
export function createLeaseCheck(
  context: ConnectionContext,
  announcer: InboxAnnouncer,
  closed: AbortSignal,
  onRecord: (record: ConnectionRecord) => void,
): () => Promise<void> {
  let checkedAt: number | undefined;
  let startedAt = 0;
  let runningCheck: Promise<void> | undefined;

  async function ensureLease(): Promise<void> {
    if (checkedAt !== undefined && Date.now() - checkedAt < checkValidMs) return;
    // An earlier check may fail because of an outage that had ended before this call.
    const joinsLate = runningCheck !== undefined && Date.now() - startedAt > simultaneousMs;
    await (joinsLate ? shareCheck().catch(shareCheck) : shareCheck());
  }

  async function shareCheck(): Promise<void> {
    closed.throwIfAborted();
    runningCheck ??= checkLease().finally(() => {
      runningCheck = undefined;
    });
    await runningCheck;
  }

  async function checkLease(): Promise<void> {
    startedAt = Date.now();
    const record = checkedAt === undefined ? undefined : await readConnection(context);
    closed.throwIfAborted();
    const isLive = record?.inbox && record.leaseUntil - startedAt >= minLeaseMs;
    onRecord(isLive ? record : await waitForInbox(context, announcer, closed));
    checkedAt = startedAt;
  }

  return ensureLease;
}

async function waitForInbox(
  context: ConnectionContext,
  announcer: InboxAnnouncer,
  closed: AbortSignal,
): Promise<ConnectionRecord> {
  const sequenceNumber = await announcer.announceInbox();
  const { broker } = context.config;
  const deadline = Date.now() + creationTimeoutMs;
  for (let delayMs = firstReadDelayMs; Date.now() < deadline; delayMs *= 2) {
    await sleep(Math.min(delayMs, maxReadDelayMs), closed);
    closed.throwIfAborted();
    const record = await readConnection(context);
    if (record?.inbox && record.counter >= sequenceNumber) return record;
    announcer.repeatAnnouncement();
  }
  throw new SpanMqError(
    `broker ${broker} did not create an inbox within a minute: check its control function's log`,
    { code: "TIMEOUT" },
  );
}

async function readConnection({
  stateStore,
  id,
}: ConnectionContext): Promise<ConnectionRecord | undefined> {
  return (await connectionRows(stateStore).read(id))?.value;
}
