import type { Connection } from "../../../client/index.ts";
import type { ConnectionContext } from "../../../client/internal.ts";
import { viewRows } from "../../../core/broker/state/rows.ts";
import { type Destination, toDestinationKey } from "../../../core/destination/destination.ts";
import type { Message } from "../../../core/message/message.ts";
import type { Candidate } from "../../../core/routing/view.ts";
import { compileSelector } from "../../../core/selector/compile.ts";
import { resendMessage } from "../sending/resend.ts";
import { idleCamelId, readCamelPrefix } from "./camel-ids.ts";
import type { Reader } from "./held-message.ts";
import { selectCorrelationIds } from "./selector-text.ts";

/** Camel lists its oldest requests first. The others get their turn as those end. */
const maxCamelIdsPerReader = 60;
const maxPriority = 127;

interface Claim {
  readonly prefix: string;
  /** Another consumer wants such ids too, so the gateway has to list its own. */
  isContested: boolean;
}

/**
 * Chooses the selectors for the readers that list correlation ids. A new selector takes seconds to
 * come into effect. A Camel connection therefore claims the prefix of its ids, and the broker can
 * route each reply at once.
 */
export class ReplyRoutes {
  readonly #context: ConnectionContext;
  readonly #client: Connection;
  readonly #queue: Destination;
  readonly #claims = new Map<Reader["connection"], Claim>();

  constructor(context: ConnectionContext, client: Connection, queue: Destination) {
    this.#context = context;
    this.#client = client;
    this.#queue = queue;
  }

  listSelectors(readers: readonly Reader[]): string[] {
    this.#updateClaims(readers);
    const prefixes = this.#listPrefixes();
    const ids = readers.flatMap(({ correlationIds = [] }) =>
      correlationIds.filter((id, index) => {
        const prefix = readCamelPrefix(id);
        if (prefix === undefined) return id !== idleCamelId;
        return !prefixes.includes(prefix) && index < maxCamelIdsPerReader;
      }),
    );
    return selectCorrelationIds(ids, prefixes);
  }

  /** A crashed gateway keeps its prefixes until its lease ends, so its successor must outrank it. */
  async choosePriority(requested: number): Promise<number> {
    const prefixes = this.#listPrefixes();
    if (prefixes.length === 0) return requested;
    const rivals = (await this.#readOtherCandidates()).filter(({ selectors = [] }) =>
      prefixes.some((prefix) => selectors.some((selector) => selector.includes(`${prefix}%`))),
    );
    return Math.min(
      maxPriority,
      Math.max(requested, ...rivals.map(({ priority }) => priority + 1)),
    );
  }

  /**
   * Gives a Camel reply that no reader wants back to the broker, unless it could only come back.
   * Returns whether it did. The reply is sent again, because it may have crossed the wrong link.
   */
  async passOn(message: Message): Promise<boolean> {
    const prefix = readCamelPrefix(message.correlationId) ?? "";
    if (this.#listPrefixes().includes(prefix)) {
      const isWantedElsewhere = (await this.#readOtherCandidates()).some(
        ({ selectors = ["TRUE"] }) =>
          selectors.some((selector) => compileSelector(selector)(message)),
      );
      if (!isWantedElsewhere) return false;
      for (const claim of this.#claims.values()) claim.isContested ||= claim.prefix === prefix;
    }
    await resendMessage(this.#client, message);
    return true;
  }

  #updateClaims(readers: readonly Reader[]): void {
    for (const { connection, correlationIds = [] } of readers) {
      const prefix = readCamelPrefix(correlationIds[0]);
      if (prefix !== undefined && prefix !== this.#claims.get(connection)?.prefix)
        this.#claims.set(connection, { prefix, isContested: false });
    }
    for (const connection of this.#claims.keys())
      if (connection.hasEnded()) this.#claims.delete(connection);
  }

  #listPrefixes(): string[] {
    return [...this.#claims.values()]
      .filter(({ isContested }) => !isContested)
      .map(({ prefix }) => prefix);
  }

  async #readOtherCandidates(): Promise<Candidate[]> {
    const { id, stateStore } = this.#context;
    const view = await viewRows(stateStore).read(toDestinationKey(this.#queue));
    return (view?.value.candidates ?? []).filter(
      (candidate) => candidate.to !== "private" || !candidate.queue.startsWith(`${id}.`),
    );
  }
}
