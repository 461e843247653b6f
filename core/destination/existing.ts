import { type Destination, type DestinationKey, toDestinationKey } from "./destination.ts";

/** A queue or topic that SpanMQ uses as a destination, but never creates, changes or deletes. */
export interface ExistingResource {
  readonly destination: DestinationKey;
  /** During CDK synthesis, this may be a token that cannot be parsed. */
  readonly arn: string;
  /** The ARN of the customer managed KMS key that encrypts the resource. */
  readonly encryptionKey?: string;
}

export interface ExistingResources {
  /** Sorted by destination. Absent if the broker has none. */
  readonly existing?: readonly ExistingResource[];
}

interface ConfigWithBrokers {
  readonly broker: string;
  readonly brokers: readonly (ExistingResources & { readonly id: string })[];
}

export function findExisting(
  { existing }: ExistingResources,
  destination: Destination,
): ExistingResource | undefined {
  return existing?.find((resource) => resource.destination === toDestinationKey(destination));
}

export function listExisting(
  { existing = [] }: ExistingResources,
  kind: "queue" | "topic",
): ExistingResource[] {
  return existing.filter(({ destination }) => destination.startsWith(`${kind}://`));
}

/** Returns the existing resources of the broker that a configuration is deployed to. */
export function getOwnExisting({ broker, brokers }: ConfigWithBrokers): ExistingResources {
  return brokers.find(({ id }) => id === broker) ?? {};
}

/** Whether the broker that a configuration is deployed to uses an existing resource for this. */
export function isExisting(config: ConfigWithBrokers, destination: Destination): boolean {
  return findExisting(getOwnExisting(config), destination) !== undefined;
}

/** Omits an empty list, so that a network without existing resources keeps its digest. */
export function toExistingResources(resources: readonly ExistingResource[]): ExistingResources {
  if (resources.length === 0) return {};
  return { existing: resources.toSorted((a, b) => (a.destination < b.destination ? -1 : 1)) };
}

/** Returns what a broker's peers must know: the topics that deliver to them. */
export function getSharedExisting(broker: ExistingResources): ExistingResources {
  return toExistingResources(listExisting(broker, "topic"));
}
