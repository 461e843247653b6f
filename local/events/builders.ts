import { createHash, randomUUID } from "node:crypto";
import type { SendMessageRequest } from "@aws-sdk/client-sqs";
import type { SNSEvent, SQSEvent } from "aws-lambda";
import { type AddressResolver, createAddressResolver } from "../../aws/addresses.ts";
import { toTransportRecord } from "../../aws/transport/codec.ts";
import type { ConnectionContext } from "../../client/broker/context.ts";
import {
  type Definition,
  prepareSend,
  type SchemaInput,
  type TopicDefinition,
} from "../../client/definition/define.ts";
import { invalidArgument } from "../../client/errors/errors.ts";
import {
  type TestBroker,
  type TestDeadLetter,
  testBrokerKey,
} from "../../client/lambda/test-broker.ts";
import { type MessageBody, serializeBody } from "../../client/message/body.ts";
import {
  chooseSendMethod,
  parseDestinationOrThrow,
  type SendOptions,
  toProducerMessage,
} from "../../client/message/outgoing.ts";
import type { StandardSchema } from "../../client/message/schema.ts";
import { BrokerWatch } from "../../client/watch/broker-watch.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { getBrokerConfig } from "../../core/config/network.ts";
import { isDefinition, toDestinationText } from "../../core/destination/definition.ts";
import type { Destination } from "../../core/destination/destination.ts";
import { getSubscriberQueueName } from "../../core/destination/durable-queue.ts";
import { isFifo } from "../../core/destination/fifo.ts";
import { brokerId, connectionId } from "../../core/ids.ts";
import { mapValues } from "../../core/map-values.ts";
import { decodeConsumed } from "../../core/message/decode/decode.ts";
import {
  encodeDirect,
  encodePublish,
  type ProducerMessage,
} from "../../core/message/encode/encode.ts";
import { readReason, splitFailure } from "../../core/message/formats/dead-letter.ts";
import { getMessageGroup } from "../../core/message/formats/group.ts";
import type { Message, NativeAttribute } from "../../core/message/message.ts";
import { sha256 } from "../../infra/config/topology.ts";
import { validateNetwork } from "../../infra/config/validate.ts";
import type { PolledAttribute, PolledMessage } from "../lambda/polled-queue.ts";
import { toSnsEvent } from "../lambda/sns-event.ts";
import { toSqsEvent } from "../lambda/sqs-event.ts";

/** A message of a test event: a body, and the options of `send` that a consumer can see. */
export interface TestMessage
  extends Omit<SendOptions, "signal" | "delayMs" | "delay" | "deliverAt" | "deduplicationId"> {
  /** Text or bytes. Any other value becomes JSON, as in `send`. */
  readonly body: MessageBody;
  /** Give two messages the same id to test `once`. @default a random id */
  readonly id?: string;
  /** Only for `createQueueEvent` and a fake connection. @default 1 */
  readonly deliveryCount?: number;
}

/** A test message for a definition. Its body is always sent as JSON. */
export interface DefinedTestMessage<Schema extends StandardSchema>
  extends Omit<TestMessage, "body"> {
  readonly body: SchemaInput<Schema>;
}

type AnyTestMessage = DefinedTestMessage<StandardSchema>;

const network = { network: "test", brokers: { test: { region: "us-east-1" } } };

/**
 * Builds an event for a defined queue, or for a durable subscription to a defined topic. Only the
 * middleware validates the bodies.
 */
export function createQueueEvent<Schema extends StandardSchema>(
  destination: Definition<Schema>,
  messages: readonly DefinedTestMessage<Schema>[],
): SQSEvent;
/**
 * Builds the event that Lambda passes to the consumer of a queue, or of a durable subscription to a
 * `topic://` name. `createHandler` and `workerMiddleware` handle it without any AWS call.
 *
 * @throws SpanMqError `INVALID_DESTINATION` or `INVALID_ARGUMENT` for an invalid name or message.
 * @example
 * const event = createQueueEvent("queue://orders.new", [{ body: { id: "o-1", amount: 25 } }]);
 */
export function createQueueEvent(destination: string, messages: readonly TestMessage[]): SQSEvent;
export function createQueueEvent(
  target: string | Definition,
  messages: readonly AnyTestMessage[],
): SQSEvent {
  if (!Array.isArray(messages))
    throw invalidArgument("pass a list of messages, such as [{ body }]");
  const broker = new OfflineBroker();
  const name = toDestinationText(target);
  const kind = chooseSendMethod(name) === "send" ? "queue" : "topic";
  const destination = parseDestinationOrThrow(name, kind);
  const received = messages.map((message, index) =>
    toReceived(destination, withDefinedBody(target, message), index),
  );
  const event = toSqsEvent(received, getSourceArn(broker.addresses, destination));
  return Object.assign(event, { [testBrokerKey]: broker });
}

/** Builds an event for a defined topic. Only the middleware validates the body. */
export function createTopicEvent<Schema extends StandardSchema>(
  topic: TopicDefinition<Schema>,
  message: DefinedTestMessage<Schema>,
): SNSEvent;
/** Like `createQueueEvent`, for a function that SNS invokes with one message of a topic. */
export function createTopicEvent(topic: string, message: TestMessage): SNSEvent;
export function createTopicEvent(topic: string | TopicDefinition, given: AnyTestMessage): SNSEvent {
  const message = withDefinedBody(topic, given);
  const broker = new OfflineBroker();
  const destination = parseDestinationOrThrow(toDestinationText(topic), "topic");
  const { body, attributes, subject } = encodePublish(toMessage(destination, message));
  const TopicArn = broker.addresses.own.destinationArn(destination);
  const envelope = {
    MessageId: message.id ?? randomUUID(),
    TopicArn,
    Message: body,
    Timestamp: new Date().toISOString(),
    MessageAttributes: mapValues(attributes, ({ type, value }) => ({
      Type: type,
      Value: value,
    })),
    ...(subject !== undefined && { Subject: subject }),
  };
  return Object.assign(toSnsEvent(envelope, `${TopicArn}:test`), { [testBrokerKey]: broker });
}

/** Serializes the body as a send to this name or definition would. */
export function withDefinedBody(
  destination: string | Definition,
  message: AnyTestMessage,
): TestMessage {
  if (!isDefinition(destination)) return message as TestMessage;
  return { ...message, body: prepareSend(destination, message?.body).body };
}

/** Encodes and decodes a message, so that it has the fields that a consumer would see. */
export function decodeTestMessage(destination: Destination, input: TestMessage): Message {
  const wire = encodePublish(toMessage(destination, input));
  const id = input.id ?? randomUUID();
  const decoded = decodeConsumed(
    { ...wire, ref: id, id, sentAt: Date.now(), receiveCount: 1 },
    { self: brokerId("test"), hash: sha256, verify: () => "unknown-key", destination },
  );
  if (decoded.arrival === "message") return decoded.message;
  throw invalidArgument(
    `the message is unreadable: ${"why" in decoded ? decoded.why : decoded.arrival}`,
  );
}

function getSourceArn(addresses: AddressResolver, destination: Destination): string {
  if (destination.kind === "queue") return addresses.own.destinationArn(destination);
  const queue = getSubscriberQueueName("test", destination);
  return addresses.queueOf({ to: "own-queue", queue }).arn;
}

function toReceived(destination: Destination, input: TestMessage, index: number): PolledMessage {
  const message = toMessage(destination, input);
  // A subscription's queue does not name the topic, so the message's header must.
  const encode = destination.kind === "topic" ? encodeDirect : encodePublish;
  const { body, attributes, traceHeader } = encode(message);
  return {
    MessageId: input.id ?? randomUUID(),
    ReceiptHandle: randomUUID(),
    Body: body,
    MD5OfBody: createHash("md5").update(body).digest("hex"),
    MessageAttributes: mapValues(attributes, toSqsAttribute),
    Attributes: {
      ApproximateReceiveCount: String(input.deliveryCount ?? 1),
      SentTimestamp: String(message.timestamp),
      ApproximateFirstReceiveTimestamp: String(message.timestamp),
      SenderId: "test",
      ...(traceHeader && { AWSTraceHeader: traceHeader }),
      ...(isFifo(destination) && {
        MessageGroupId: getMessageGroup(message, sha256),
        SequenceNumber: String(index + 1),
      }),
    },
  };
}

function toMessage(destination: Destination, message: TestMessage): ProducerMessage {
  if (message?.body === undefined)
    throw invalidArgument("a test message needs a body, as in { body: { amount: 25 } }");
  return toProducerMessage(destination, serializeBody(message.body), message, Date.now());
}

function toSqsAttribute({ type: DataType, value }: NativeAttribute): PolledAttribute {
  return DataType.startsWith("Binary")
    ? { DataType, BinaryValue: value }
    : { DataType, StringValue: value };
}

/** A redelivery policy would need a table to count in, and a test event is delivered only once. */
function createOfflineConfig(): BrokerConfig {
  const parsed = validateNetwork(network, { account: "000000000000" });
  const { destinationPolicies = [], ...config } = getBrokerConfig(parsed, brokerId("test"));
  const policies = destinationPolicies.map(({ redeliveryPolicy: _, ...policy }) => policy);
  return { ...config, destinationPolicies: policies };
}

/** The broker of one test event. It has no redelivery policy or standby, and calls nothing. */
export class OfflineBroker implements TestBroker {
  readonly deadLetters: TestDeadLetter[] = [];
  readonly config: BrokerConfig = createOfflineConfig();
  readonly addresses: AddressResolver = createAddressResolver(this.config, sha256);

  /** Has only the parts of a connection that the middleware uses. */
  openContext(onProblem: (problem: Error) => void): ConnectionContext {
    const send = async ({ input }: { readonly input: SendMessageRequest }) => this.#accept(input);
    const record = { config: this.config, version: 0, keys: [], peerKeys: {} };
    const emptyTable = { read: async () => undefined, list: async () => [] };
    const watch = new BrokerWatch(record, emptyTable, onProblem);
    const context: Partial<ConnectionContext> = {
      id: connectionId("lambda"),
      isOffline: true,
      watch,
      config: watch.config,
      addresses: this.addresses,
      verify: () => "unknown-key",
      bridgeOwners: [],
      sqs: { send } as unknown as ConnectionContext["sqs"],
      onProblem,
    };
    return context as ConnectionContext;
  }

  /** Other calls read a redrive policy or delay a redelivery, and an empty response suits both. */
  #accept({ MessageBody: body, MessageAttributes }: SendMessageRequest): object {
    const report = readReason(toTransportRecord({ MessageAttributes }).attributes);
    if (body !== undefined && report)
      this.deadLetters.push({ body, reason: splitFailure(report.failure ?? report.reason).cause });
    return {};
  }
}
