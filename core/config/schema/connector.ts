import * as z from "zod";
import type { ObjectDescription } from "./concept.ts";
import {
  destinationSchema,
  validateConnectorFilter,
  validateInclusion,
} from "./destination-text.ts";
import { ignoredKeys, isIgnoredKey } from "./ignored-keys.ts";
import { booleanSchema, integerSchema, patternSchema } from "./values.ts";

const hopsRule = "must be a whole number of hops, or -1 for no limit";
const nameRule =
  "must be a name of letters, digits, '.', '_' and '-', up to 60 characters, not ending in .fifo";
const advisoriesRule = "must be names of consumer advisories, such as `Queue.orders.>`";
const priorityRule = "must be a whole number from -128 to 127";

function filterListSchema(findError: typeof validateConnectorFilter) {
  return z.array(destinationSchema(findError), "must be a list of destinations").default([]);
}

/** A network connector, with ActiveMQ's keys and defaults. */
export const connectorSchema = z.strictObject(
  {
    name: patternSchema(nameRule, /^(?!.*\.fifo$)[A-Za-z0-9._-]{1,60}$/)
      .regex(/^(?!fifo$)/, "would make the link's queues FIFO queues; choose another name")
      .default("NC")
      .describe("Unique among the connectors of its broker."),
    to: z
      .string("must be the name of a broker")
      .trim()
      .describe("The broker that messages are forwarded to."),
    duplex: booleanSchema()
      .default(false)
      .describe("Also forward in the opposite direction, with the same settings."),
    networkTTL: integerSchema(hopsRule, -1)
      .default(1)
      .describe("The default for messageTTL and consumerTTL."),
    messageTTL: integerSchema(hopsRule, -1)
      .optional()
      .describe("Maximum hops for a message; -1 is unlimited. Default: networkTTL."),
    consumerTTL: integerSchema(hopsRule, -1)
      .optional()
      .describe("Maximum hops for a consumer's demand; -1 is unlimited. Default: networkTTL."),
    conduitSubscriptions: booleanSchema()
      .default(true)
      .describe("Treat the consumers of a destination at the other broker as one."),
    conduitNetworkQueueSubscriptions: booleanSchema()
      .default(false)
      .describe("Also merge queue consumers that reach the peer over another link."),
    conduitSelectors: z
      .enum(["union", "ignore"], 'must be "union" or "ignore"')
      .default("union")
      .describe(
        "union: forward messages that match any merged consumer's selector. " +
          "ignore: forward all messages, as ActiveMQ does.",
      ),
    decreaseNetworkConsumerPriority: booleanSchema()
      .default(false)
      .describe("Prefer nearer consumers. ActiveMQ enables this by default from 5.18."),
    consumerPriorityBase: integerSchema(priorityRule, -128, 127)
      .default(-5)
      .describe(
        "The priority of a consumer one hop away, if decreaseNetworkConsumerPriority is set.",
      ),
    suppressDuplicateQueueSubscriptions: booleanSchema()
      .default(false)
      .describe("Ignore a queue consumer's demand if a shorter route also carries it."),
    suppressDuplicateTopicSubscriptions: booleanSchema()
      .default(true)
      .describe("Ignore a topic consumer's demand if a shorter route also carries it."),
    prefetchSize: integerSchema("must be a whole number of messages, at least 1", 1)
      .default(1_000)
      .describe(
        "Messages per queue and batch that this link takes before other consumers get the rest.",
      ),
    dynamicallyIncludedDestinations: filterListSchema(validateInclusion).describe(
      "Forward only these destinations on demand. An empty list means all.",
    ),
    staticallyIncludedDestinations: filterListSchema(validateInclusion).describe(
      "Forward these destinations even without demand.",
    ),
    excludedDestinations: filterListSchema(validateConnectorFilter).describe(
      "Never forward these destinations.",
    ),
    dynamicOnly: booleanSchema()
      .default(false)
      .describe(
        "Ignore durable subscriptions that have been offline since the " +
          "connector first started. Overrides syncDurableSubs.",
      ),
    syncDurableSubs: booleanSchema()
      .default(false)
      .describe(
        "Also forward to durable subscriptions that have been offline " +
          "since the connector first started.",
      ),
    useVirtualDestSubs: booleanSchema()
      .optional()
      .describe(
        "Follow the demand of the peer's virtual destinations. Default: only of its virtual topics.",
      ),
    bridgeTempDestinations: booleanSchema()
      .optional()
      .describe(
        "Forward messages for temporary destinations, such as replies. Default: true, unless " +
          "staticBridge, destinationFilter or dynamicallyIncludedDestinations restricts demand.",
      ),
    staticBridge: booleanSchema()
      .default(false)
      .describe("Ignore demand and forward only static includes."),
    destinationFilter: z
      .string(advisoriesRule)
      .refine((names) => !names.includes("://"), advisoriesRule)
      .optional()
      .describe(
        "The peer's consumer advisories to listen to, such as `Queue.orders.>`. " +
          "Default: those of dynamicallyIncludedDestinations.",
      ),
    autoStart: booleanSchema()
      .default(true)
      .describe("If false, the connector stays stopped until a command starts it."),
    removed: booleanSchema()
      .default(false)
      .describe("Stop and drain the connector, so that the next deployment can delete it."),
    ...ignoredKeys,
  },
  "must be an object: a network connector",
);

export const connectorConcept: ObjectDescription = {
  label: "a network connector",
  keys: Object.keys(connectorSchema.shape).filter((key) => !isIgnoredKey(key)),
  unsupportedKeys: {
    "activemq-has-it": ["advisoryForFailedForward"],
    "meaningless-on-aws": ["brokerName", "brokerURL", "bridgeFactory"],
  },
};
