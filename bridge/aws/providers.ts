// Each provider loads the AWS SDK when it connects, so a bridge between two brokers never does.

import { toDestination } from "../../core/destination/destination.ts";
import { getBrokerEndId } from "../../core/jms-bridge/echo.ts";
import type { SourceProvider, TargetProvider } from "../../core/jms-bridge/runner/provider.ts";
import { parseOptions } from "../parse-options.ts";
import {
  type ArnOptions,
  type SnsSourceOptions,
  type SpanMqOptions,
  snsSourceSchema,
  snsTargetSchema,
  spanMqOptionsSchema,
  sqsOptionsSchema,
} from "./options.ts";

/** Reads a standard or FIFO SQS queue. */
export function sqsSource(input: ArnOptions): SourceProvider {
  const options = parseOptions(sqsOptionsSchema, input);
  return {
    address: options.arn,
    kind: "queue",
    connect: async (context) => (await import("./sqs.ts")).connectSource(options, context),
  };
}

/** Sends to a standard or FIFO SQS queue. A FIFO queue drops duplicates for five minutes. */
export function sqsTarget(input: ArnOptions): TargetProvider {
  const options = parseOptions(sqsOptionsSchema, input);
  return {
    address: options.arn,
    kind: "queue",
    connect: async () => (await import("./sqs.ts")).connectTarget(options),
  };
}

/** Reads a standard or FIFO SNS topic through an SQS queue that is subscribed to it. */
export function snsSource(input: SnsSourceOptions): SourceProvider {
  const options = parseOptions(snsSourceSchema, input);
  return {
    address: options.arn,
    kind: "topic",
    connect: async (context) => (await import("./sns.ts")).connectSource(options, context),
  };
}

/** Publishes to a standard or FIFO SNS topic. A FIFO topic drops duplicates for five minutes. */
export function snsTarget(input: ArnOptions): TargetProvider {
  const options = parseOptions(snsTargetSchema, input);
  return {
    address: options.arn,
    kind: "topic",
    connect: async () => (await import("./sns.ts")).connectTarget(options),
  };
}

/** Consumes a destination of a SpanMQ broker, and so draws messages from the whole network. */
export function spanMqSource(input: SpanMqOptions): SourceProvider {
  const options = parseOptions(spanMqOptionsSchema, input);
  return {
    ...identifyBrokerEnd(options),
    connect: async (context) => (await import("./spanmq.ts")).connectSource(options, context),
  };
}

/** Sends to a destination of a SpanMQ broker, which routes the messages through its network. */
export function spanMqTarget(input: SpanMqOptions): TargetProvider {
  const options = parseOptions(spanMqOptionsSchema, input);
  return {
    ...identifyBrokerEnd(options),
    connect: async () => (await import("./spanmq.ts")).connectTarget(options),
  };
}

function identifyBrokerEnd(options: SpanMqOptions): Omit<SourceProvider, "connect"> {
  const destination = toDestination(options.destination);
  return {
    address: getBrokerEndId(options.network, options.broker, destination),
    kind: destination.kind === "topic" ? "topic" : "queue",
  };
}
