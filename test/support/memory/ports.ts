import {
  type AddressConfig,
  createAddressResolver,
  getQueueEndpoint,
} from "../../../aws/addresses.ts";
import { getResourceEndpoint } from "../../../aws/destinations/resources.ts";
import { toEventMessage } from "../../../aws/sqs/events.ts";
import { maxPayloadBytes } from "../../../aws/transport/batches.ts";
import { countWireBytes } from "../../../aws/transport/codec.ts";
import type { Destination } from "../../../core/destination/destination.ts";
import { toDestinationKey } from "../../../core/destination/destination.ts";
import { listExisting } from "../../../core/destination/existing.ts";
import { isFifo } from "../../../core/destination/fifo.ts";
import { decodePhysicalName } from "../../../core/destination/physical-name.ts";
import { encodeProbe } from "../../../core/message/formats/probe.ts";
import type { Hash } from "../../../core/message/message.ts";
import type {
  DrainInvoker,
  EventSender,
  OutgoingEvent,
  ProbeSender,
} from "../../../core/model/event-senders.ts";
import type { DrainRequest } from "../../../core/model/events.ts";
import type { DestinationGuard } from "../../../core/ports/guard.ts";
import type { JournalSender } from "../../../core/ports/journal.ts";
import type { EventSourceMappings } from "../../../core/ports/mappings.ts";
import type {
  BacklogReader,
  QueueDepths,
  RedeliveryScheduler,
} from "../../../core/ports/queues.ts";
import type {
  DynamicResource,
  Resource,
  ResourceInventory,
  ResourceManager,
  SetAsideInventory,
} from "../../../core/ports/resources.ts";
import type { MessageSender, SendRequest, SendResult } from "../../../core/ports/send.ts";
import type {
  ExistingTopics,
  ExternalSubscriptions,
  Subscriptions,
} from "../../../core/ports/subscriptions.ts";
import type { DrainableQueue, SubscriptionTarget } from "../../../core/routing/plan.ts";
import type { MemoryCloud } from "./cloud.ts";
import { createMemoryJournalSender } from "./journal.ts";
import type { MemoryQueues } from "./queues.ts";
import type { MemoryTopics } from "./topics.ts";

export interface MemoryPorts {
  readonly targets: MessageSender;
  readonly journal: JournalSender;
  readonly events: EventSender;
  readonly probes: ProbeSender;
  readonly resources: ResourceManager;
  readonly guard: DestinationGuard;
  readonly inventory: ResourceInventory;
  readonly setAsideQueues: SetAsideInventory;
  readonly subscriptions: Subscriptions;
  readonly foreign: ExternalSubscriptions;
  readonly existingTopics: ExistingTopics;
  readonly mappings: EventSourceMappings;
  readonly depths: QueueDepths;
  readonly backlogReader: BacklogReader;
  readonly redelivery: RedeliveryScheduler;
  /** Drain requests collect in `orders` until the test or simulator runs them. */
  readonly drains: DrainInvoker & { readonly orders: DrainRequest[] };
}

/** SNS's default message size limit. */
const maxTopicBytes = 262_144;
const drainVisibilityMs = 120_000;
const emptyDepth = { visible: 0, inFlight: 0, delayed: 0 };

/** Implements the SQS and SNS ports of `config.broker` on the shared in-memory cloud. */
export function createMemoryPorts(
  { queues, topics, made, mappings }: MemoryCloud,
  config: AddressConfig,
  hash: Hash,
  /** The session name of the ports' user. The default is the broker's control function. */
  session?: string,
): MemoryPorts {
  const addresses = createAddressResolver(config, hash);
  const { own } = addresses;
  const senderId = `AROAEXAMPLE:${session ?? own.controlRole}`;
  const orders: DrainRequest[] = [];
  const getQueueArn = (queue: DrainableQueue) => addresses.queueOf(queue).arn;

  const getService = (resource: Resource) =>
    getResourceEndpoint(addresses, resource).service === "sns" ? topics : queues;

  const getSubscriberEndpoint = (topic: Destination, target: SubscriptionTarget) => {
    if (target.to === "feed")
      return getQueueEndpoint(
        own,
        target.isTopicFeed ? own.topicFeedQueue(topic.name) : own.feedQueue(isFifo(topic)),
      );
    return target.to === "link" ? addresses.inbound(target.link) : addresses.queueOf(target);
  };

  const deleteResource = (store: MemoryQueues | MemoryTopics, arn: string): void => {
    store.delete(arn);
    made.delete(arn);
  };

  const sendOne = ({ target, wire, ...options }: SendRequest): SendResult => {
    const endpoint = addresses.target(target);
    if (countWireBytes(wire) > (endpoint?.service === "sns" ? maxTopicBytes : maxPayloadBytes))
      return { status: "rejected", cause: "too-large", why: `${countWireBytes(wire)} bytes` };
    const id =
      endpoint?.service === "sns"
        ? topics.publish(endpoint.arn, wire, options.order)
        : endpoint && queues.send(endpoint.arn, wire, options);
    return id
      ? { status: "accepted" }
      : { status: "rejected", cause: "missing", why: `nothing at ${endpoint?.arn}` };
  };

  /** Returns false if the recipient's control queue does not exist. */
  const sendEvent = (outgoing: OutgoingEvent): boolean => {
    const recipient = addresses.brokerOf(outgoing.to);
    const { wire, ...options } = toEventMessage(outgoing);
    return (
      recipient !== undefined &&
      queues.send(recipient.queueArn(recipient.controlQueue), wire, { ...options, senderId }) !==
        undefined
    );
  };

  return {
    targets: { sendBatch: async (sendRequests) => sendRequests.map(sendOne) },

    journal: createMemoryJournalSender(queues, addresses, "broker"),

    events: {
      send: async (events) => {
        const localEvents = events.filter(({ to }) => to === own.location.id);
        if (!localEvents.every(sendEvent))
          throw new Error(
            `control queue ${own.controlQueue} is missing: create it in the memory cloud first`,
          );
        return {
          dropped: events
            .filter(({ to }) => to !== own.location.id)
            .filter((event) => !sendEvent(event)).length,
        };
      },
    },

    probes: {
      send: async (hello) => {
        const inbound = addresses.inbound(hello.link);
        return inbound && queues.send(inbound.arn, encodeProbe(hello), { senderId })
          ? "sent"
          : "no-peer";
      },
    },

    resources: {
      make: async (resource) => {
        const [store, { arn }] = [getService(resource), getResourceEndpoint(addresses, resource)];
        if (!store.exists(arn)) made.add(arn);
        store.create(arn);
      },
      // These queues have no tags.
      tag: async () => {},
      remove: async (resource) =>
        deleteResource(getService(resource), getResourceEndpoint(addresses, resource).arn),
    },

    guard: {
      inspect: async (destination) => {
        const resource = { kind: "destination", destination } as const;
        const { arn } = getResourceEndpoint(addresses, resource);
        if (!getService(resource).exists(arn)) return "missing";
        if (!made.has(arn)) return "user-owned";
        return queues.blocked.has(arn) ? "blocked" : "open";
      },
      blockSends: async (destination) => {
        if (destination.kind === "queue")
          queues.blocked.add(getQueueArn({ to: "queue", destination }));
      },
      allowSends: async (destination) => {
        if (destination.kind === "queue")
          queues.blocked.delete(getQueueArn({ to: "queue", destination }));
      },
    },

    inventory: {
      list: async () =>
        [...made]
          .map((arn) => ({
            service: arn.split(":")[2] as DynamicResource["service"],
            name: arn.slice(arn.lastIndexOf(":") + 1),
          }))
          .filter(({ name }) => name.startsWith(own.prefix)),
      remove: async ({ service, name }) =>
        service === "sns"
          ? deleteResource(topics, own.topicArn(name))
          : deleteResource(queues, own.queueArn(name)),
    },

    subscriptions: {
      subscribe: async (topic, target) => {
        const queue = getSubscriberEndpoint(topic, target);
        const undelivered = target.to === "link" ? addresses.undelivered(target.link) : undefined;
        const { arn: topicArn } = addresses.topicOf(topic);
        const arn = queue && topics.subscribe(topicArn, queue.arn, undelivered?.arn);
        if (!arn) throw new Error(`nothing to subscribe: topic ${topicArn} or the link is missing`);
        return { arn };
      },
      filter: async (arn, policy = "{}") => topics.filter(arn, policy),
      unsubscribe: async (arn) => topics.unsubscribe(arn),
      confirm: async () => {},
    },

    foreign: {
      list: async (topic, ownArns = []) => {
        const { arn } = addresses.topicOf(topic);
        if (!topics.exists(arn)) throw new Error(`there is no topic ${arn}`);
        return topics
          .subscriptions(arn)
          .filter(
            (each) => ownArns.includes(each.arn) || !addresses.isManagedSubscriber(each.queueArn),
          )
          .map((each) => each.arn);
      },
      findUnlisted: async (arns) =>
        arns.filter(
          (arn) =>
            !topics.subscriptions(arn.replace(/:[^:]+$/, "")).some((each) => each.arn === arn),
        ),
    },

    setAsideQueues: {
      list: async () =>
        queues
          .arns()
          .filter((arn) => arn.startsWith(own.queueArn(own.setAsideQueue(""))))
          .map((arn) => arn.replace(/.*:/, ""))
          .map((name) => ({ name, targetKey: decodePhysicalName(name)?.name })),
    },

    existingTopics: {
      unsubscribeAll: async () => {
        const all = listExisting(own.location, "topic").flatMap(({ arn }) =>
          topics.subscriptions(arn),
        );
        for (const { arn, queueArn } of all)
          if (addresses.isManagedSubscriber(queueArn)) topics.unsubscribe(arn);
      },
    },

    mappings: {
      setEnabled: async () => true,
      list: async (destinations) => ({
        unreportedSources: [],
        mappings: mappings.flatMap(({ queueArn, state }) =>
          destinations
            .filter((queue) => own.destinationArn(queue) === queueArn)
            .map((queue) => ({ queue: toDestinationKey(queue), state })),
        ),
      }),
    },

    depths: {
      messagesIn: async (queue) => {
        const { visible, inFlight, delayed } =
          queues.approximateDepth(own.queueArn(queue)) ?? emptyDepth;
        return visible + inFlight + delayed;
      },
      visible: async (queue) => queues.approximateDepth(getQueueArn(queue))?.visible ?? 0,
      read: async (queue) => {
        const { visible, inFlight, delayed } =
          queues.approximateDepth(getQueueArn(queue)) ?? emptyDepth;
        return { visible, all: visible + inFlight + delayed };
      },
    },

    backlogReader: {
      receive: async (queue) => queues.receive(getQueueArn(queue), 10, drainVisibilityMs) ?? [],
      remove: async (queue, records) => {
        for (const { receiptHandle } of records) queues.remove(getQueueArn(queue), receiptHandle);
      },
      makeVisible: async (queue, records) => {
        for (const { receiptHandle } of records)
          queues.changeVisibility(getQueueArn(queue), receiptHandle, 0);
      },
    },

    redelivery: {
      delay: async (queueArn, records) => {
        for (const { receiptHandle, seconds } of records)
          queues.changeVisibility(queueArn, receiptHandle, seconds);
      },
    },

    drains: { orders, start: async (request) => void orders.push(request) },
  };
}
