import type { TransactWriteItem } from "@aws-sdk/client-dynamodb";
import type { PropertyValue } from "../../core/message/message.ts";
import type { GatewayFields, SendOptions } from "../message/outgoing.ts";

/** A message to send after the commit. It is stored as JSON, so its fields must not change. */
export interface Output {
  readonly destination: string;
  readonly body: { readonly text: string } | { readonly base64: string };
  /** A number is stored as text, because JSON has no NaN, infinity or -0. */
  readonly properties: Readonly<
    Record<string, PropertyValue | { readonly type: string; readonly number: string }>
  >;
  readonly options: SendOptions;
  /** When `options.timeToLive` started, in milliseconds since the epoch. */
  readonly createdAt: number;
  /**
   * The JMS fields that `options` cannot express, such as the producer's JMSMessageID. Present
   * exactly if a gateway stored the output.
   */
  readonly gatewayFields?: GatewayFields;
}

/** The outputs of a commit, some or all of which may still be unsent. Stored as JSON. */
export interface PendingOutputs {
  /** Only this broker's audit knows which outputs were already sent. */
  readonly broker: string;
  readonly network: string;
  readonly scope: string;
  readonly messageId: string;
  readonly committedAt: number;
  readonly outputs: readonly Output[];
}

/** The record that a message's writes have committed. It does not expire while it is pending. */
export interface Commit {
  readonly key: string;
  readonly pending?: PendingOutputs;
  /** The topic of a subscriber's message. Version 0.5 records none. */
  readonly topic?: string;
  /** The call of `transact` that committed. It lets that call recognise a lost response. */
  readonly attempt?: string;
  /** A condition failed, so the handler's alternative committed. */
  readonly isRefused?: true;
  /**
   * Set in a marker, the row that records that a gateway has consumed a message. It is the key of
   * the commit that holds the outputs.
   */
  readonly outputsKey?: string;
  /**
   * Set by `read` if the outputs exceed one DynamoDB transaction. `pending.outputs` is then empty,
   * and this reads the commit with them.
   */
  readonly readWhole?: () => Promise<Commit>;
}

/** A gateway's commit, which can consume several messages. */
export interface GatewayCommit extends Commit {
  /**
   * The keys of the consumed messages. Each gets a marker row. If some already have one, or a
   * redelivery has cancelled the commit, it fails with `CONDITION_FAILED`, which lists positions.
   */
  readonly inputKeys?: readonly string[];
}

export interface CommitStore {
  /** Reads with strong consistency. */
  read(key: string): Promise<Commit | undefined>;
  /**
   * Must precede a gateway's `commit`, if the store has it. Writes what that call has no room for,
   * which has no effect without that call. It retries for as long as it makes progress.
   *
   * @returns The keys of inputs that it has found consumed. The commit must then not follow.
   */
  prepare?(commit: GatewayCommit): Promise<string[]>;
  /**
   * Returns a marker if a commit has consumed the input, and `prepare` has marked it. If that
   * commit has not happened yet, this cancels it, so that the input can be delivered again.
   */
  resolveEarlyMarker?(inputKey: string): Promise<Commit | undefined>;
  /**
   * Stores the record and applies the writes, all or nothing. Rejects if the key exists. After any
   * rejection, only `read` can tell whether some attempt has committed.
   */
  commit(commit: GatewayCommit, writes: readonly TransactWriteItem[]): Promise<void>;
  /** Removes the outputs, and keeps the rest of the record for 15 days. */
  markSent(commit: Commit): Promise<void>;
  /** Lists the keys of pending commits up to this time, oldest first. It can lag behind writes. */
  listPending(committedBy: number): Promise<string[]>;
}
