import type { ClientConnection } from "../../jms/connection.ts";
import type { Ending } from "../../jms/scope.ts";
import type { CommandHead, CommandOf } from "../codec/commands.ts";
import type { Channel } from "./channel.ts";
import type { Destinations } from "./destinations.ts";
import type { LocalTransactions } from "./transactions.ts";

/** What the producers and consumers of one OpenWire connection share. */
export interface SessionScope {
  readonly connection: ClientConnection;
  readonly channel: Channel;
  /** The client uses the `failover:` transport. */
  readonly isFaultTolerant: boolean;
  readonly destinations: Destinations;
  readonly transactions: LocalTransactions;
  /** Also logs the error if the client waits for no answer, because it may have no listener. */
  refuse(command: CommandHead, error: unknown): void;
  /**
   * Returns the function that refuses a command which has just arrived. A `failover:` client that
   * has reconnected restores its consumers and temporary destinations without reading the answers.
   * It would never notice a refusal, so the function then also makes it connect again. A consumer
   * that no later attempt would restore is closed instead.
   */
  prepareRefusal(command: CommandOf<"ConsumerInfo" | "DestinationInfo">): (error: unknown) => void;
}

/** A consumer, a browser or a subscriber to the advisories for temporary destinations. */
export interface Receiver {
  readonly id: CommandOf<"ConsumerInfo">["consumerId"];
  /** Returns false if the message is from before a reconnection. */
  acknowledge(ack: CommandOf<"MessageAck">): boolean;
  pull?(timeoutMs: number): void;
  setPrefetchSize?(size: number): void;
  /** @param lastSeen The number of the last message that any of the closing consumers received. */
  end(ending: Ending, lastSeen?: number): void;
}
