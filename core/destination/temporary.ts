import { type BrokerId, brokerId, type ConnectionId, connectionId } from "../ids.ts";
import type { Destination } from "./destination.ts";

export type TemporaryKind = "temp-queue" | "temp-topic";

/** The connection that created a temporary destination. Only it can receive the messages. */
export interface TemporaryOwner {
  readonly broker: BrokerId;
  readonly connection: ConnectionId;
}

const namePattern = /^ID:([\w-]+):([\w-]+):\d+$/;

/**
 * Names a connection's nth temporary destination, such as `temp-queue://ID:eu:9f2c:1`. The name
 * contains the owner, so every broker can route to it without having heard of it.
 */
export function buildTemporaryDestination(
  kind: TemporaryKind,
  { broker, connection }: TemporaryOwner,
  sequenceNumber: number,
): Destination {
  return { kind, name: `ID:${broker}:${connection}:${sequenceNumber}` };
}

export function isTemporary({ kind }: Destination): boolean {
  return kind === "temp-queue" || kind === "temp-topic";
}

/** Returns undefined unless `buildTemporaryDestination` could have made the destination. */
export function getTemporaryOwner(destination: Destination): TemporaryOwner | undefined {
  if (!isTemporary(destination)) return undefined;
  const [, broker, connection] = namePattern.exec(destination.name) ?? [];
  if (broker === undefined || connection === undefined) return undefined;
  return { broker: brokerId(broker), connection: connectionId(connection) };
}

/**
 * Names the inbox: the one client queue for all of a connection's temporary destinations. SQS blocks
 * a deleted queue's name for a minute, so an inbox that replaces another has the next generation.
 */
export function getInboxName(connection: ConnectionId, generation = 0): string {
  return generation === 0 ? `${connection}.inbox` : `${connection}.inbox.${generation}`;
}
