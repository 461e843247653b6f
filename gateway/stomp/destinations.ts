import { splitComposite } from "../../core/destination/composite.ts";
import {
  type Destination,
  toDestination,
  toDestinationKey,
} from "../../core/destination/destination.ts";
import { isTemporary, type TemporaryKind } from "../../core/destination/temporary.ts";
import type { ClientConnection } from "../jms/connection.ts";
import { createWarning } from "../warning.ts";

/** `/temp-queue/` starts a name that is private to a connection. Others see `/remote-temp-queue/`. */
const sharedPrefix = /^\/(queue|topic|remote-temp-queue|remote-temp-topic)\//;
const privatePrefix = /^\/(temp-queue|temp-topic)\//;

/** Translates between one client's names, such as `/queue/orders`, and the broker's destinations. */
export class Destinations {
  readonly #connection: ClientConnection;
  /** The least recently used comes first. */
  readonly #addressByName = new Map<string, string>();
  readonly #nameByAddress = new Map<string, string>();

  constructor(connection: ClientConnection) {
    this.#connection = connection;
  }

  /** Returns the private names in the header that `createTemporaries` must get first. */
  listNewTemporaries(header = ""): string[] {
    if (!header.includes("/temp-")) return [];
    return splitNames(header).filter((name) => privatePrefix.test(name) && !this.#markUsed(name));
  }

  async createTemporaries(names: readonly string[]): Promise<void> {
    for (const name of new Set(names)) {
      const kind = privatePrefix.exec(name)?.[1] as TemporaryKind;
      if (!this.#connection.canCreateTemporary()) this.#deleteUnused();
      const address = await this.#connection.createTemporary(kind);
      this.#addressByName.set(name, address);
      this.#nameByAddress.set(address, name);
    }
  }

  /** As in ActiveMQ, a name without a prefix is a queue. */
  resolve(header: string): Destination {
    const addresses = splitNames(header).map((name) => this.#toAddress(name));
    return this.#connection.resolve(addresses.join(","), "queue");
  }

  /** Returns `undefined` for a name without a prefix, which only the applications understand. */
  resolveReplyTo(header = ""): string | undefined {
    const hasPrefix = (name: string): boolean =>
      sharedPrefix.test(name) || privatePrefix.test(name);
    return splitNames(header).every(hasPrefix) ? toDestinationKey(this.resolve(header)) : undefined;
  }

  format(destination: Destination | string): string {
    const whole = typeof destination === "string" ? toDestination(destination) : destination;
    return splitComposite(whole)
      .map((part) => this.#formatPart(part))
      .join(",");
  }

  /** Returns false if the name is new. */
  #markUsed(name: string): boolean {
    const address = this.#addressByName.get(name);
    if (address === undefined) return false;
    this.#addressByName.delete(name);
    this.#addressByName.set(name, address);
    return true;
  }

  /** STOMP cannot delete a temporary destination, so the oldest without a subscriber makes room. */
  #deleteUnused(): void {
    const consumed = new Set(this.#connection.listConsumed().map(toDestinationKey));
    for (const [name, address] of this.#addressByName) {
      if (consumed.has(address)) continue;
      const { temporaries, context } = this.#connection.broker;
      const unreadCount = temporaries.countHeld(address);
      const text = `deleted ${name} with ${unreadCount} unread messages, because its connection has too many temporary destinations (maxLinks)`;
      if (unreadCount > 0) context.onProblem(createWarning("MESSAGE_DISCARDED", text));
      this.#connection.deleteTemporary(address);
      this.#addressByName.delete(name);
      this.#nameByAddress.delete(address);
      return;
    }
  }

  #toAddress(name: string): string {
    if (!name.startsWith("/")) return name.includes("://") ? name : `queue://${name}`;
    const toScheme = (_: string, kind: string): string => `${kind.replace("remote-", "")}://`;
    return this.#addressByName.get(name) ?? name.replace(sharedPrefix, toScheme);
  }

  #formatPart(part: Destination): string {
    if (!isTemporary(part))
      return `/${part.kind}/${this.#connection.broker.addresses.toAddress(part)}`;
    return this.#nameByAddress.get(toDestinationKey(part)) ?? `/remote-${part.kind}/${part.name}`;
  }
}

function splitNames(header: string): string[] {
  return header.split(",").map((name) => name.trim());
}
