import { sha256 } from "../../aws/crypto/keys.ts";
import { gatewayFields } from "../../client/internal.ts";
import { getDeduplicationId } from "../../core/delivery/claim-keys.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import type { Message } from "../../core/message/message.ts";
import { RecentMap } from "../../core/recent.ts";
import type { HeldMessage } from "./consuming/held-message.ts";
import { readDuplicateId } from "./sending/duplicate-ids.ts";
import type { Outgoing } from "./sending/outgoing.ts";

const maxRecentIds = 100_000;

/** What one client has received with one `_AMQ_DUPL_ID`. */
interface Source {
  /** Absent if several messages had the id, so that a send could be the copy of any of them. */
  identity: string | undefined;
  /** The sends since the last delivery. */
  sendCount: number;
  heldCount: number;
}

/**
 * Chooses the deduplication id of a send with `_AMQ_DUPL_ID`. An application that sends a received
 * message on copies that property, and the broker would drop the send as a repeat. Such a send is
 * identified by the received message, its destination and its position instead. If another client
 * received the message, only the marker shows the copy, and the id is ignored.
 *
 * Ids are remembered by client id, because a `failover:` client keeps its messages when it reconnects.
 */
export class CopiedIds {
  readonly #held = new Map<string, Source>();
  readonly #recent = new RecentMap<Source>(maxRecentIds);

  noteDelivered(clientID: string, held: HeldMessage): void {
    const key = toKey(clientID, readReceivedId(held.message));
    if (key === undefined) return;
    const identity = identify(clientID, held);
    const earlier = this.#find(key) ?? { identity, heldCount: 0 };
    this.#recent.delete(key);
    this.#held.set(key, {
      identity: earlier.identity === identity ? identity : undefined,
      sendCount: 0,
      heldCount: earlier.heldCount + 1,
    });
  }

  noteSettled(clientID: string, { message }: HeldMessage): void {
    const key = toKey(clientID, readReceivedId(message));
    const source = key && this.#held.get(key);
    if (!source) return;
    source.heldCount -= 1;
    if (source.heldCount > 0) return;
    this.#held.delete(key);
    this.#recent.set(key, source);
  }

  noteBrowsed(clientID: string, message: Message): void {
    const key = toKey(clientID, readReceivedId(message));
    if (key === undefined) return;
    const source = this.#find(key);
    if (source) source.identity = undefined;
    else this.#recent.set(key, { identity: undefined, sendCount: 0, heldCount: 0 });
  }

  /** Identifies a send whose transaction, if it has one, did not receive its `_AMQ_DUPL_ID`. */
  identifySend(clientID: string, send: Outgoing): Outgoing {
    const { duplicateId, destination, body } = send;
    if (duplicateId === undefined) return send;
    const source = this.#find(toKey(clientID, duplicateId));
    if (!source) return send.hasCopiedId ? send : withId(send, duplicateId);
    if (source.identity === undefined) return send;
    // A redelivery restarts the count, perhaps while the application still sends for the earlier one.
    const content = typeof body === "string" ? body : Buffer.from(body).toString("base64");
    return withId(
      send,
      hash(source.identity, toDestinationKey(destination), source.sendCount++, content),
    );
  }

  /** A second commit of the same inputs gives its outputs the same ids. */
  identifyOutputs(
    clientID: string,
    inputs: readonly HeldMessage[],
    outputs: readonly Outgoing[],
  ): Outgoing[] {
    const identities = new Map<string | undefined, string>();
    for (const [id, sources] of Map.groupBy(inputs, ({ message }) => readReceivedId(message)))
      if (id !== undefined)
        identities.set(id, hash(sources.map((held) => identify(clientID, held)).sort()));
    const positions = new Map<string, number>();
    return outputs.map((send) => {
      const identity = identities.get(send.duplicateId);
      if (identity === undefined) return this.identifySend(clientID, send);
      const route = `${identity} ${toDestinationKey(send.destination)}`;
      positions.set(route, (positions.get(route) ?? 0) + 1);
      return withId(send, hash(route, positions.get(route)));
    });
  }

  #find(key = ""): Source | undefined {
    return this.#held.get(key) ?? this.#recent.get(key);
  }
}

/** Each subscriber has its own copy of a topic's message. */
function identify(clientID: string, { message, owner }: HeldMessage): string {
  const { destination } = message;
  const subscriber = destination.kind.endsWith("topic") ? [clientID, owner.subscription] : [];
  return hash(toDestinationKey(destination), getDeduplicationId(message), subscriber);
}

function readReceivedId({ properties, native }: Message): string | undefined {
  return readDuplicateId({ properties, [gatewayFields]: native ? { native } : {} });
}

function toKey(clientID: string, duplicateId: string | undefined): string | undefined {
  return duplicateId && hash(clientID, duplicateId);
}

function withId(send: Outgoing, deduplicationId: string): Outgoing {
  return { ...send, options: { ...send.options, deduplicationId } };
}

function hash(...parts: readonly unknown[]): string {
  return sha256(JSON.stringify(parts));
}
