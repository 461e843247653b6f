import * as z from "zod";
import { normalizeScheme, parseDestination } from "../../destination/destination.ts";
import { isPlainDestination } from "../../destination/plain.ts";
import type { ObjectDescription } from "./concept.ts";
import { booleanSchema, integerSchema } from "./values.ts";

const commonKeys = {
  processExpired: booleanSchema()
    .default(true)
    .describe("If false, count and drop expired messages."),
  processNonPersistent: booleanSchema()
    .default(true)
    .describe("If false, drop `NON_PERSISTENT` messages."),
  expiration: integerSchema("must be a whole number of milliseconds, 0 or more", 0)
    .default(0)
    .describe("Milliseconds until a dead letter is dropped. 0 is never."),
};

function affixSchema(defaultValue: string) {
  return z.string("must be a string").default(defaultValue);
}

export const sharedSchema = z.strictObject(
  {
    deadLetterQueue: z
      .string("must be the name of a queue")
      .overwrite(normalizeScheme)
      .refine(isSingleStandardQueue, "must be the name of one queue that isn't FIFO")
      .default("ActiveMQ.DLQ")
      .describe("The shared dead-letter queue."),
    ...commonKeys,
  },
  "must be an object: a shared dead-letter strategy",
);

export const individualSchema = z
  .strictObject(
    {
      queuePrefix: affixSchema("ActiveMQ.DLQ.Queue.").describe("Added before a queue's name."),
      queueSuffix: affixSchema("").describe("Added after a queue's name."),
      topicPrefix: affixSchema("ActiveMQ.DLQ.Topic.").describe("Added before a topic's name."),
      topicSuffix: affixSchema("").describe("Added after a topic's name."),
      useQueueForQueueMessages: booleanSchema()
        .default(true)
        .describe("If false, a queue's dead letters are published to a topic."),
      useQueueForTopicMessages: booleanSchema()
        .default(true)
        .describe("If false, a topic's dead letters are published to a topic."),
      destinationPerDurableSubscriber: booleanSchema()
        .default(false)
        .describe(
          "For a durable subscription, append `.clientID:subscriptionName` to the topic's name.",
        ),
      ...commonKeys,
    },
    "must be an object: an individual dead-letter strategy",
  )
  .refine(
    ({ queuePrefix, queueSuffix, topicPrefix, topicSuffix }) =>
      queuePrefix + queueSuffix !== "" && topicPrefix + topicSuffix !== "",
    {
      error: "must have a prefix or a suffix, or a destination would be its own dead-letter queue",
    },
  )
  .refine(
    ({ queuePrefix, queueSuffix, topicPrefix, topicSuffix }) =>
      // "x" stands for any destination name.
      [`${queuePrefix}x${queueSuffix}`, `${topicPrefix}x${topicSuffix}`].every((name) =>
        isPlainDestination({ kind: "queue", name }),
      ),
    "must produce a valid destination name: use short prefixes and " +
      "suffixes without commas, wildcards or `.fifo`",
  );

/** A destination policy's `deadLetterStrategy`: exactly one of ActiveMQ's three strategies. */
export const deadLetterSchema = z
  .strictObject(
    {
      sharedDeadLetterStrategy: sharedSchema
        .exactOptional()
        .describe(
          "Use [one dead-letter " +
            "queue](docs/reference/configuration.md#shared-dead-letter-strategy) for all " +
            "destinations.",
        ),
      individualDeadLetterStrategy: individualSchema
        .exactOptional()
        .describe(
          "Use [one for each " +
            "destination](docs/reference/configuration.md#individual-dead-letter-strategy).",
        ),
      discarding: z
        .strictObject({}, "must be an empty object")
        .exactOptional()
        .describe("Write `{}` to drop these messages."),
    },
    "must be an object: a dead-letter strategy",
  )
  .refine(
    (strategy) => Object.keys(strategy).length === 1,
    "must have one key: sharedDeadLetterStrategy, individualDeadLetterStrategy or discarding",
  );

/** ActiveMQ's settings for detecting duplicate dead letters. SpanMQ rejects them. */
const auditKeys = ["enableAudit", "maxProducersToAudit", "maxAuditDepth"];

function createConcept(
  label: string,
  schema: { readonly shape: object },
  unsupportedKeys: readonly string[] = auditKeys,
): ObjectDescription {
  return {
    label,
    keys: Object.keys(schema.shape),
    unsupportedKeys: { "meaningless-on-aws": unsupportedKeys },
  };
}

export const deadLetterConcepts: Readonly<Record<string, ObjectDescription>> = {
  deadLetterStrategy: createConcept("a dead-letter strategy", deadLetterSchema, []),
  sharedDeadLetterStrategy: createConcept("a shared dead-letter strategy", sharedSchema),
  individualDeadLetterStrategy: createConcept(
    "an individual dead-letter strategy",
    individualSchema,
  ),
};

function isSingleStandardQueue(name: string): boolean {
  const destination = parseDestination(name, "queue");
  return (
    !("fault" in destination) && destination.kind === "queue" && isPlainDestination(destination)
  );
}
