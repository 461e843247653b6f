import type { Destination } from "./destination.ts";

export const advisoryPrefix = "ActiveMQ.Advisory.";
export const consumerAdvisoryPrefix = `${advisoryPrefix}Consumer.`;
export const networkBridgeAdvisoryName = `${advisoryPrefix}NetworkBridge`;

const kindNames = {
  queue: "Queue",
  topic: "Topic",
  "temp-queue": "TempQueue",
  "temp-topic": "TempTopic",
} as const;
const perDestinationName = /^(Consumer|Expired|MessageDLQd|\*)\./;
const brokerWideName = /^(Queue|Topic|NetworkBridge|\*|>)(\.>)*$/;

/**
 * Whether the topic or wildcard names advisories that a broker sends. The prefix must be spelt out,
 * so a subscriber of `topic://>` receives none.
 */
export function isAdvisoryTopic({ kind, name }: Destination): boolean {
  if (kind !== "topic" || !name.startsWith(advisoryPrefix)) return false;
  const rest = name.slice(advisoryPrefix.length);
  return perDestinationName.test(rest) || brokerWideName.test(rest);
}

/** Returns the advisory topic that reports the creation and removal of such destinations. */
export function getDestinationAdvisoryName({ kind }: Destination): string {
  return advisoryPrefix + kindNames[kind];
}

export function getExpiryAdvisoryName({ kind, name }: Destination): string {
  return `${advisoryPrefix}Expired.${kind.endsWith("queue") ? "Queue" : "Topic"}.${name}`;
}

export function getDeadLetterAdvisoryName({ kind, name }: Destination): string {
  return `${advisoryPrefix}MessageDLQd.${kindNames[kind]}.${name}`;
}

/**
 * Returns ActiveMQ's name for the advisory topic that reports a destination's consumers. Commas are
 * escaped, so a composite destination has a single advisory topic.
 */
export function getConsumerAdvisoryName({ kind, name }: Destination): string {
  const kindName = kind.endsWith("queue") ? "Queue" : "Topic";
  return `${consumerAdvisoryPrefix}${kindName}.${name.replaceAll(",", "&sbquo;")}`;
}
