import type { Message } from "@aws-sdk/client-sqs";
import { afterEach, beforeEach, vi } from "vitest";
import { createAddressResolver } from "../../aws/addresses.ts";
import type { DeliveryCount, DeliveryCounts } from "../../aws/dynamodb/delivery-counts.ts";
import { toTransportRecord } from "../../aws/transport/codec.ts";
import { sleep } from "../../client/async/waiting.ts";
import type { ConnectionContext } from "../../client/broker/context.ts";
import { createConnection } from "../../client/connection/connection.ts";
import type { SpanMqError } from "../../client/errors/errors.ts";
import { guardProblemListener } from "../../client/warnings/listener.ts";
import { BrokerWatch } from "../../client/watch/broker-watch.ts";
import { redeliverySchema } from "../../core/config/schema/redelivery.ts";
import type { Destination } from "../../core/destination/destination.ts";
import { parseTopicArn } from "../../core/destination/topic-arn.ts";
import { connectionId } from "../../core/ids.ts";
import { deriveTokenId, readToken } from "../../core/message/formats/send-token.ts";
import type { OutgoingEvent } from "../../core/model/event-senders.ts";
import type { BrokerRecord } from "../../core/model/records.ts";
import { aBrokerConfig } from "../support/broker-config.ts";
import { sha256 } from "../support/hash.ts";
import { createMemoryBodies } from "../support/memory/bodies.ts";
import { createMemoryCancellations } from "../support/memory/cancellations.ts";
import { startNewProcess } from "../support/new-process.ts";
import { networkOf, pair } from "../support/simulator/topologies.ts";
import { decodeSent } from "./decode-sent.ts";

interface Input {
  readonly Id?: string;
  readonly QueueUrl?: string;
  readonly TopicArn?: string;
  readonly MessageBody?: string;
  readonly Message?: string;
  readonly MessageAttributes?: Readonly<Record<string, { readonly StringValue?: string }>>;
  readonly MessageGroupId?: string;
  readonly MessageDeduplicationId?: string;
  readonly ReceiptHandle?: string;
  readonly VisibilityTimeout?: number;
  readonly WaitTimeSeconds?: number;
  readonly MaxNumberOfMessages?: number;
  readonly Entries?: readonly Input[];
  readonly PublishBatchRequestEntries?: readonly Input[];
}

export function useFakeClock(): void {
  beforeEach(
    () =>
      void vi.useFakeTimers({
        now: 0,
        toFake: ["Date", "setTimeout", "clearTimeout", "setInterval", "clearInterval"],
      }),
  );
  afterEach(startNewProcess);
  afterEach(() => void vi.useRealTimers());
}

export async function advance(durationMs: number): Promise<void> {
  await vi.advanceTimersByTimeAsync(durationMs);
}

/**
 * A real connection on a fake SQS and SNS, for use with the fake clock. All receives read one
 * queue. Unlike the emulator, it returns several messages of a FIFO group together, as SQS does.
 */
export class FakeBroker {
  /** The queue's messages by body. The body is also the receipt handle. */
  readonly queue = new Map<string, { visibleAt: number; group: string | undefined }>();
  readonly receiveCounts = new Map<string, number>();
  /** The bodies that the queue's redrive policy has moved. */
  readonly movedBySqs: string[] = [];
  readonly calls: { action: string; bodies: string[] }[] = [];
  readonly sent: Input[] = [];
  readonly events: OutgoingEvent["event"][] = [];
  readonly problems: SpanMqError[] = [];
  readonly shutdown = new AbortController();
  visibilitySeconds = 30;
  maxReceiveCount: number | undefined;
  /** Overrides what GetQueueAttributes returns. */
  attributes: Record<string, string> = {};
  /** Received with each message. One in a private queue needs a header with its destination. */
  messageAttributes: Message["MessageAttributes"];
  /** Returns fields of a message's SpanMQ header. It takes the place of `messageAttributes`. */
  headerOf: ((body: string) => object) | undefined;
  /** Runs before each call, and may delay it or throw. */
  beforeCall: (action: string, bodies: string[]) => unknown = () => {};
  failsEntry: (action: string, body: string) => boolean = () => false;
  onProblem: (problem: Error) => unknown = (problem) => this.problems.push(problem as SpanMqError);
  /** What the connection's watch reads. */
  brokerRecord: BrokerRecord = {
    config: {
      ...aBrokerConfig(networkOf(pair), "a"),
      queues: ["a.fifo", "b.fifo"],
      topics: ["a.fifo"],
    },
    version: 1,
    keys: [],
    peerKeys: {},
  };
  /** Runs before each read of `brokerRecord`, and may delay it or throw. */
  beforeRead: () => unknown = () => {};
  /** Runs before each write to the state table, such as a consumer's proof of its grants. */
  beforeWrite: () => unknown = () => {};
  listPauses = async (): Promise<{ id: string }[]> => [];
  readonly #topicsByEntry = new WeakMap<Input, Destination>();
  readonly #watch = new BrokerWatch(
    this.brokerRecord,
    {
      read: async () => ({ value: await this.#readRecord() }) as never,
      list: () => this.listPauses() as never,
    },
    (problem) => this.context.onProblem(problem),
  );
  readonly context: ConnectionContext = {
    id: connectionId("c"),
    watch: this.#watch,
    config: this.#watch.config,
    addresses: createAddressResolver(this.brokerRecord.config, sha256),
    stateStore: {
      read: async (kind: string) =>
        kind === "view" ? { value: { readyAt: 1_000, candidates: [] } } : undefined,
      write: async () => {
        await this.beforeWrite();
        return 1;
      },
    } as never,
    events: {
      send: async (events) => {
        await this.beforeCall("Announce", []);
        this.events.push(...events.map(({ event }) => event));
        return { dropped: 0 };
      },
    },
    deliveryCounts: createDeliveryCounts(),
    cancellations: createMemoryCancellations(),
    openPartner: () => Promise.reject(new Error("this broker has no partner")),
    bodies: createMemoryBodies(),
    verify: () => "valid",
    bridgeOwners: [],
    sqs: this as never,
    sendSqs: this as never,
    receiveSqs: this as never,
    sns: this as never,
    onProblem: guardProblemListener((problem) => this.onProblem(problem)),
  };
  readonly connection = createConnection(this.context, this.shutdown.signal);

  get sentBodies(): string[] {
    return this.sent.map(readBody);
  }

  get problemCodes(): string[] {
    return this.problems.map(({ code }) => code);
  }

  /** Returns the id that a broker gives the first message that was sent with this body. */
  idOf(body: string): string {
    const entry = this.sent.find((each) => readBody(each) === body);
    if (!entry) throw new Error(`${body} was not sent`);
    const topic = this.#topicsByEntry.get(entry);
    if (!topic) return decodeSent(entry).id;
    const wire = { ...toTransportRecord(entry as never), body };
    return deriveTokenId(topic, readToken(wire) ?? "", wire, sha256);
  }

  /** A configuration that 0.12 stored can have no policy. SQS then decides when to redeliver. */
  removePolicies(): void {
    Object.assign(this.context.config, { destinationPolicies: [] });
    this.deploy({ destinationPolicies: [] });
  }

  deploy(changes: Partial<BrokerRecord["config"]>): void {
    this.brokerRecord = {
      ...this.brokerRecord,
      config: { ...this.brokerRecord.config, ...changes },
    };
  }

  /** Sets the limit of every queue, without back-off. The dead letters appear in `sentBodies`. */
  limitRedeliveries(
    maximumRedeliveries: number,
    isThrottled = (_: { postponements: number }) => false,
  ): void {
    const redeliveryPolicy = redeliverySchema.parse({ maximumRedeliveries });
    Object.assign(this.context.config, {
      destinationPolicies: [{ destination: "queue://>", redeliveryPolicy }],
    });
    this.context.deliveryCounts.add = createDeliveryCounts(isThrottled).add;
  }

  enqueue(bodies: readonly string[], group?: string): void {
    for (const body of bodies) this.queue.set(body, { visibleAt: 0, group });
  }

  async send(command: { input: Input }, options?: { abortSignal?: AbortSignal }): Promise<object> {
    const { input } = command;
    const action = command.constructor.name.replace("Command", "");
    const entries = input.Entries ?? input.PublishBatchRequestEntries ?? [input];
    const { config, addresses } = this.context;
    const topic = input.TopicArn && parseTopicArn(config.network, addresses.own, input.TopicArn);
    if (topic) for (const entry of entries) this.#topicsByEntry.set(entry, topic);
    this.calls.push({ action, bodies: entries.map(readBody) });
    await this.beforeCall(action, entries.map(readBody));
    if (action === "ReceiveMessage")
      return { Messages: await this.#receive(input, options?.abortSignal) };
    if (action === "GetQueueAttributes") return { Attributes: this.#getAttributes() };
    if (!action.endsWith("Batch")) return this.#apply(action, input);
    const Failed = entries.filter((entry) => this.failsEntry(action, readBody(entry)));
    const accepted = entries.filter((entry) => !Failed.includes(entry));
    return { Failed, Successful: accepted.map((entry) => this.#apply(action, entry)).reverse() };
  }

  async #readRecord(): Promise<BrokerRecord> {
    const record = this.brokerRecord;
    await this.beforeRead();
    return record;
  }

  #getAttributes(): object {
    const { maxReceiveCount } = this;
    return {
      VisibilityTimeout: String(this.visibilitySeconds),
      ...(maxReceiveCount && { RedrivePolicy: JSON.stringify({ maxReceiveCount }) }),
      ...this.attributes,
    };
  }

  #apply(action: string, entry: Input): object {
    const body = readBody(entry);
    const stored = this.queue.get(body);
    if (action === "DeleteMessageBatch") this.queue.delete(body);
    else if (entry.VisibilityTimeout === undefined) this.sent.push(entry);
    else if (stored) stored.visibleAt = Date.now() + entry.VisibilityTimeout * 1_000;
    return { Id: entry.Id, MessageId: `id of ${body}` };
  }

  async #receive(
    { WaitTimeSeconds = 0, MaxNumberOfMessages }: Input,
    signal?: AbortSignal,
  ): Promise<Message[]> {
    const deadline = Date.now() + WaitTimeSeconds * 1_000;
    while (this.#listVisible().length === 0 && Date.now() < deadline) {
      await sleep(250, signal);
      signal?.throwIfAborted();
    }
    for (const [body] of this.#listVisible()) {
      if ((this.receiveCounts.get(body) ?? 0) < (this.maxReceiveCount ?? Infinity)) continue;
      this.queue.delete(body);
      this.movedBySqs.push(body);
    }
    return this.#listVisible()
      .slice(0, MaxNumberOfMessages)
      .map(([Body, stored]) => {
        stored.visibleAt = Date.now() + this.visibilitySeconds * 1_000;
        this.receiveCounts.set(Body, (this.receiveCounts.get(Body) ?? 0) + 1);
        const Attributes = {
          ApproximateReceiveCount: String(this.receiveCounts.get(Body)),
          ...(stored.group && { SequenceNumber: "1", MessageGroupId: stored.group }),
        };
        const header = this.headerOf && JSON.stringify({ v: 1, ...this.headerOf(Body) });
        const MessageAttributes = header
          ? { SpanMQ: { DataType: "String", StringValue: header } }
          : this.messageAttributes;
        return { Body, MessageId: Body, ReceiptHandle: Body, Attributes, MessageAttributes };
      });
  }

  #listVisible() {
    const now = Date.now();
    const blockedGroups = new Set<string | undefined>();
    for (const { visibleAt, group } of this.queue.values())
      if (group && visibleAt > now) blockedGroups.add(group);
    const visible = [];
    for (const [body, stored] of this.queue) {
      const isHidden = stored.visibleAt > now || blockedGroups.has(stored.group);
      if (!isHidden) visible.push([body, stored] as const);
    }
    return visible;
  }
}

function createDeliveryCounts(isThrottled = (_: DeliveryCount) => false): DeliveryCounts {
  const rows = new Map<string, DeliveryCount>();
  return {
    async add(key, amounts) {
      if (isThrottled(amounts)) throw new Error("throttled");
      const { deliveries = 0, postponements = 0, unfinished = 0 } = rows.get(key) ?? {};
      const totals = {
        deliveries: deliveries + amounts.deliveries,
        postponements: postponements + amounts.postponements,
        unfinished: unfinished + (amounts.unfinished ?? 0),
      };
      rows.set(key, totals);
      return totals;
    },
  };
}

function readBody(entry: Input): string {
  return entry.MessageBody ?? entry.Message ?? entry.ReceiptHandle ?? "";
}

export function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `m${index}`);
}
