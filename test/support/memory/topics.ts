import { isFifoName } from "../../../core/destination/fifo.ts";
import type { WireMessage } from "../../../core/message/message.ts";
import type { FifoOrdering } from "../../../core/ports/send.ts";
import { SubscriptionQuotaError } from "../../../core/ports/subscriptions.ts";
import { matchesFilterPolicy } from "../filter-policy.ts";
import { createDeduplicator, validateSend } from "./fifo.ts";
import type { MemoryQueues } from "./queues.ts";

export interface TopicOptions {
  /** How long a new subscription takes to start delivering. */
  readonly subscriptionLagMs: number;
  /** How long the previous filter policy still applies after a change. */
  readonly filterLagMs: number;
  /** Decides the outcome of each attempt to deliver to a subscribed queue. */
  readonly delivery: (topicArn: string, queueArn: string, body: string) => DeliveryOutcome;
}

interface Subscription {
  readonly arn: string;
  readonly queueArn: string;
  /** The subscription's dead-letter queue, used if `queueArn` no longer exists. */
  readonly undeliveredArn?: string;
  /** When deliveries start. */
  readonly effectiveAt: number;
  /** Filter policies, oldest first. While a change propagates, a message must match them all. */
  readonly policies: readonly string[];
  /** From this time, only the last policy applies. */
  readonly settledAt: number;
}

/** SNS in memory, topics by ARN; subscriptions may cross regions and deliver real envelopes. */
export interface MemoryTopics {
  create(arn: string): void;
  delete(arn: string): void;
  exists(arn: string): boolean;
  /** Returns the message id, or `undefined` if the topic does not exist. */
  publish(arn: string, wire: WireMessage, order?: FifoOrdering): string | undefined;
  /**
   * Idempotent. Returns the subscription's ARN. Throws for a FIFO queue on a standard topic, and
   * throws `SubscriptionQuotaError` for a FIFO topic that is full.
   */
  subscribe(topicArn: string, queueArn: string, undeliveredArn?: string): string | undefined;
  filter(arn: string, policy: string): void;
  unsubscribe(arn: string): void;
  subscriptions(topicArn: string): readonly Subscription[];
  /** Retries the deliveries that are due. Returns true if there were any. */
  retry(): boolean;
  /** When the next failed or unconfirmed delivery is retried. */
  nextRetryAt(): number | undefined;
}

/** The outcome of one delivery attempt. SNS retries all but `arrives`. */
export type DeliveryOutcome = "arrives" | "refuses" | "hangs" | "loses-response";

/** SNS retries for 23 days, mostly at this interval. */
const retryDelayMs = 20_000;

const maxFifoSubscriptions = 100;

const unfiltered = { policies: [], settledAt: 0 };

/** The policy `{}` removes filtering. */
function matchesPolicy(policy: string, { attributes }: WireMessage): boolean {
  return (
    policy === "{}" ||
    matchesFilterPolicy(JSON.parse(policy), attributes, { lenient: false, unsure: false })
  );
}

/** Builds the JSON body that a queue receives when raw message delivery is off. */
function buildEnvelope(id: string, topicArn: string, wire: WireMessage, at: number): string {
  const attributes = Object.entries(wire.attributes).map(([name, { type, value }]) => [
    name,
    { Type: type, Value: value },
  ]);
  return JSON.stringify({
    Type: "Notification",
    MessageId: id,
    TopicArn: topicArn,
    Subject: wire.subject,
    Message: wire.body,
    Timestamp: new Date(at).toISOString(),
    SignatureVersion: "1",
    Signature: "memory",
    SigningCertURL: "https://sns.example/memory.pem",
    UnsubscribeURL: "https://sns.example/unsubscribe",
    ...(attributes.length > 0 && { MessageAttributes: Object.fromEntries(attributes) }),
  });
}

export function createMemoryTopics(
  queues: MemoryQueues,
  now: () => number,
  newId: () => string,
  { subscriptionLagMs, filterLagMs, delivery }: TopicOptions,
): MemoryTopics {
  const topics = new Map<string, Subscription[]>();
  const deduplicate = createDeduplicator(now);

  let retries: readonly { readonly at: number; readonly again: () => void }[] = [];
  /** The deliveries that wait behind a retry, by subscription and FIFO group. */
  const heldGroups = new Map<string, (() => void)[]>();
  const deliver = (
    topicArn: string,
    subscription: Subscription,
    wire: WireMessage,
    order: FifoOrdering | undefined,
  ): void => {
    const group = `${subscription.arn} ${order?.group}`;
    const repeat = () => deliver(topicArn, subscription, wire, order);
    if (heldGroups.has(group)) {
      heldGroups.get(group)?.push(repeat);
      return;
    }
    const outcome = delivery(topicArn, subscription.queueArn, wire.body);
    if (outcome === "arrives" || outcome === "loses-response") enqueue(subscription, wire, order);
    if (outcome === "arrives") return;
    const waiting = [repeat];
    if (order) heldGroups.set(group, waiting);
    const again = (): void => {
      heldGroups.delete(group);
      for (const next of waiting) next();
    };
    retries = [...retries, { at: now() + retryDelayMs, again }];
  };
  const enqueue = (
    subscription: Subscription,
    wire: WireMessage,
    order: FifoOrdering | undefined,
  ): void => {
    const options = order && isFifoName(subscription.queueArn) ? { order } : {};
    const sent = queues.send(subscription.queueArn, wire, options);
    if (!sent && subscription.undeliveredArn)
      queues.send(subscription.undeliveredArn, wire, options);
  };

  const listActivePolicies = ({ policies, settledAt }: Subscription): readonly string[] =>
    now() < settledAt ? policies : policies.slice(-1);
  const replaceSubscription = (
    arn: string,
    replace: (subscription: Subscription) => Subscription[],
  ): void => {
    const topicArn = arn.slice(0, arn.lastIndexOf(":"));
    const changed = topics
      .get(topicArn)
      ?.flatMap((subscription) =>
        subscription.arn === arn ? replace(subscription) : [subscription],
      );
    if (changed) topics.set(topicArn, changed);
  };

  return {
    create: (arn) => void (topics.has(arn) || topics.set(arn, [])),
    delete: (arn) => void topics.delete(arn),
    exists: (arn) => topics.has(arn),

    publish: (arn, wire, order) => {
      validateSend(arn, order);
      const subscriptions = topics.get(arn);
      if (!subscriptions) return undefined;
      const id = newId();
      const originalId = order ? deduplicate(arn, order, id) : id;
      if (originalId !== id) return originalId;
      // SNS passes a standard topic's message group on to its queues.
      const body = buildEnvelope(id, arn, wire, now());
      const { fairGroup } = wire;
      const notification = { body, attributes: {}, ...(fairGroup && { fairGroup }) };
      for (const subscription of subscriptions) {
        if (
          subscription.effectiveAt <= now() &&
          listActivePolicies(subscription).every((policy) => matchesPolicy(policy, wire))
        )
          deliver(arn, subscription, notification, order);
      }
      return id;
    },

    subscribe: (topicArn, queueArn, undeliveredArn) => {
      if (isFifoName(queueArn) && !isFifoName(topicArn))
        throw new Error(`${queueArn} is FIFO and ${topicArn} isn't`);
      const subscriptions = topics.get(topicArn);
      const existing = subscriptions?.find((subscription) => subscription.queueArn === queueArn);
      if (!subscriptions || existing) return existing?.arn;
      if (isFifoName(topicArn) && subscriptions.length >= maxFifoSubscriptions)
        throw new SubscriptionQuotaError();
      const arn = `${topicArn}:${newId()}`;
      subscriptions.push({
        arn,
        queueArn,
        effectiveAt: now() + subscriptionLagMs,
        ...unfiltered,
        ...(undeliveredArn && { undeliveredArn }),
      });
      return arn;
    },

    filter: (arn, policy) =>
      replaceSubscription(arn, (subscription) => [
        {
          ...subscription,
          policies: [...listActivePolicies(subscription), policy],
          settledAt: now() + filterLagMs,
        },
      ]),
    unsubscribe: (arn) => replaceSubscription(arn, () => []),

    subscriptions: (topicArn) => topics.get(topicArn) ?? [],

    retry: () => {
      const time = now();
      const due = retries.filter(({ at }) => at <= time);
      if (due.length === 0) return false;
      retries = retries.filter((retry) => !due.includes(retry));
      for (const { again } of due) again();
      return true;
    },
    nextRetryAt: () =>
      retries.length === 0 ? undefined : Math.min(...retries.map(({ at }) => at)),
  };
}
