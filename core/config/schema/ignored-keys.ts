import * as z from "zod";
import { booleanSchema, integerSchema } from "./values.ts";

/** An ActiveMQ key that is type-checked and then ignored. */
function ignored(schema: z.ZodType, reason: string) {
  return schema.optional().describe(reason);
}

function stringSchema() {
  return z.string("must be a string");
}

const percentageRule = "must be a whole number from 0 to 100";
const millisecondsRule = "must be a whole number of milliseconds";

const credentialsReason = "brokers authenticate with IAM roles";
const advisoryReason = "demand is read directly from the peer's table";
const statisticsReason = "statistics are CloudWatch metrics and need no cleanup";
const sendModeReason = "sends run concurrently and each waits for its acknowledgement";

/** Connector keys that have no effect. Each description is the reason shown in the warning. */
export const ignoredKeys = {
  uri: ignored(stringSchema(), "a connector has one peer, named by `to`"),
  userName: ignored(stringSchema(), credentialsReason),
  password: ignored(stringSchema(), credentialsReason),
  remoteUserName: ignored(stringSchema(), credentialsReason),
  remotePassword: ignored(stringSchema(), credentialsReason),
  clientIdToken: ignored(stringSchema(), "connectors have no client id"),
  useBrokerNamesAsIdSeed: ignored(booleanSchema(), "ids are always derived from broker names"),
  dispatchAsync: ignored(booleanSchema(), sendModeReason),
  alwaysSyncSend: ignored(booleanSchema(), sendModeReason),
  useCompression: ignored(booleanSchema(), "message bodies are forwarded unchanged"),
  advisoryPrefetchSize: ignored(
    integerSchema("must be a whole number", Number.MIN_SAFE_INTEGER),
    advisoryReason,
  ),
  advisoryAckPercentage: ignored(integerSchema(percentageRule, 0, 100), advisoryReason),
  gcDestinationViews: ignored(booleanSchema(), statisticsReason),
  gcSweepTime: ignored(integerSchema(millisecondsRule, 0), statisticsReason),
  checkDuplicateMessagesOnDuplex: ignored(
    booleanSchema(),
    "`enableAudit` in the destination policy removes duplicates in both directions",
  ),
};
export type IgnoredKey = keyof typeof ignoredKeys;

export function isIgnoredKey(key: string): key is IgnoredKey {
  return Object.hasOwn(ignoredKeys, key);
}

const nameReason = "the key in `brokers` is the broker's name";
const storageReason = "SQS always stores messages durably";
const managementReason = "`spanmq status` and CloudWatch metrics replace JMX";

/** Broker keys that only configure a server. XML elements may be written in any form. */
export const ignoredBrokerKeys = {
  name: ignored(stringSchema(), nameReason),
  brokerName: ignored(stringSchema(), nameReason),
  brokerId: ignored(stringSchema(), nameReason),
  persistent: ignored(booleanSchema(), storageReason),
  persistenceAdapter: ignored(z.unknown(), storageReason),
  dataDirectory: ignored(stringSchema(), storageReason),
  systemUsage: ignored(z.unknown(), "SQS holds backlogs, so there is no memory or disk to manage"),
  useJmx: ignored(booleanSchema(), managementReason),
  managementContext: ignored(z.unknown(), managementReason),
  transportConnectors: ignored(z.unknown(), "clients connect to SQS and SNS, not to a port"),
  plugins: ignored(
    z.unknown(),
    "no plugin runs and its access rules are not enforced, so use IAM policies for access " +
      "and `redeliveryPolicy` for redelivery",
  ),
  networkConnectorStartAsync: ignored(booleanSchema(), "connectors always start independently"),
};
export type IgnoredBrokerKey = keyof typeof ignoredBrokerKeys;

export function isIgnoredBrokerKey(key: string): key is IgnoredBrokerKey {
  return Object.hasOwn(ignoredBrokerKeys, key);
}

/** Removes the ignored keys, so that passwords never reach a template or a log. */
export function withoutIgnoredKeys<Connector extends object>(
  connector: Connector,
): Omit<Connector, IgnoredKey> {
  const entries = Object.entries(connector).filter(([key]) => !isIgnoredKey(key));
  return Object.fromEntries(entries) as Omit<Connector, IgnoredKey>;
}
