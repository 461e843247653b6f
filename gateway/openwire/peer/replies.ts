import { toDestination, toDestinationKey } from "../../../core/destination/destination.ts";
import { isTemporary } from "../../../core/destination/temporary.ts";
import type { Message } from "../../../core/message/message.ts";
import type { WireDestination } from "../codec/commands.ts";
import { isClientName } from "../session/destinations.ts";
import type { TemporaryNames } from "../session/temporary-names.ts";
import type { Announcer } from "./announcer.ts";
import { Forwarder } from "./forwarder.ts";
import type { PeerScope } from "./scope.ts";
import type { Sender } from "./sender.ts";

/** Nothing reports that a temporary destination of SpanMQ has gone, so its mirror expires. */
const keepWithoutExpirationMs = 10 * 60_000;
const keepAfterExpirationMs = 60_000;
const maxMirrorsInActiveMq = 10_000;

/** Mirrors the temporary destination in a request's JMSReplyTo on the side that gets the request. */
export class Replies {
  readonly #scope: PeerScope;
  readonly #names: TemporaryNames;
  readonly #announcer: Announcer;
  readonly #sender: Sender;
  /** Both by SpanMQ's address, with the least recently used first. */
  readonly #inSpanMq = new Map<string, Forwarder>();
  readonly #inActiveMq = new Map<string, { readonly until: number; remove(): void }>();

  constructor(scope: PeerScope, names: TemporaryNames, announcer: Announcer, sender: Sender) {
    this.#scope = scope;
    this.#names = names;
    this.#announcer = announcer;
    this.#sender = sender;
  }

  /** Returns a promise if a request from ActiveMQ must wait for its mirror. */
  prepareIncoming(replyTo: WireDestination | undefined): Promise<void> | undefined {
    if (!replyTo || !this.#scope.connector.carriesReplies) return undefined;
    if (!isClientName({ kind: replyTo.type, name: replyTo.name })) return undefined;
    const address = this.#names.findAddress(replyTo) ?? "";
    const forwarder = this.#inSpanMq.get(address);
    if (!forwarder) return this.#mirrorInSpanMq(replyTo);
    this.#inSpanMq.delete(address);
    this.#inSpanMq.set(address, forwarder);
    return undefined;
  }

  /** Returns the reply address for a request from ActiveMQ, unless no reply could arrive there. */
  toReplyAddress(replyTo: WireDestination): string | undefined {
    const { connection, destinations } = this.#scope;
    const address = destinations.toReplyAddress(replyTo);
    const destination = toDestination(address);
    if (!isTemporary(destination)) return address;
    if (!isClientName(destination) && connection.rights.allows("send", destination)) return address;
    this.#warnOfNoReplies();
    return undefined;
  }

  prepareOutgoing({ replyTo = "", expiration }: Message): void {
    const destination = toDestination(replyTo);
    if (!isTemporary(destination) || this.#inSpanMq.has(replyTo)) return;
    if (!this.#scope.connector.carriesReplies) {
      this.#warnOfNoReplies();
      return;
    }
    const key = toDestinationKey(destination);
    const known = this.#inActiveMq.get(key);
    const until =
      expiration > 0 ? expiration + keepAfterExpirationMs : Date.now() + keepWithoutExpirationMs;
    this.#inActiveMq.delete(key);
    this.#inActiveMq.set(key, {
      until: Math.max(until, known?.until ?? 0),
      remove:
        known?.remove ??
        this.#announcer.addTemporary({ type: destination.kind, name: destination.name }),
    });
  }

  /** ActiveMQ has deleted a temporary destination. */
  onDeleted(destination: WireDestination): void {
    const address = this.#names.findAddress(destination);
    if (address !== undefined) this.#deleteInSpanMq(address);
  }

  expire(now: number): void {
    for (const [key, { until, remove }] of this.#inActiveMq) {
      if (until > now && this.#inActiveMq.size <= maxMirrorsInActiveMq) continue;
      this.#inActiveMq.delete(key);
      remove();
    }
  }

  abort(): void {
    for (const forwarder of this.#inSpanMq.values()) forwarder.abort();
  }

  async #mirrorInSpanMq(replyTo: WireDestination): Promise<void> {
    const { connection, warn } = this.#scope;
    const [oldest] = this.#inSpanMq.keys();
    // Each mirror is a receiver too, so mirrors take at most half of what other consumers leave of
    // `maxLinks`.
    const freeCount = connection.broker.limits.maxLinks - connection.receivers.size;
    if (oldest !== undefined && this.#inSpanMq.size >= freeCount) {
      warn("it has too many temporary destinations, so the oldest get no replies: raise maxLinks");
      this.#deleteInSpanMq(oldest);
    }
    const address = await connection.createTemporary(
      replyTo.type === "temp-topic" ? replyTo.type : "temp-queue",
    );
    if (connection.hasEnded()) return;
    this.#names.add(replyTo, address);
    const request = { destination: toDestination(address) };
    this.#inSpanMq.set(
      address,
      new Forwarder({ scope: this.#scope, sender: this.#sender }, request),
    );
  }

  #deleteInSpanMq(address: string): void {
    this.#inSpanMq.get(address)?.abort();
    this.#inSpanMq.delete(address);
    this.#names.remove(address);
    this.#scope.connection.deleteTemporary(address);
  }

  #warnOfNoReplies(): void {
    this.#scope.warn(
      "a request crossed, but no reply can reach its temporary destination. That needs " +
        'duplex="true" and bridgeTempDestinations, and no staticBridge',
    );
  }
}
