import { sha256 } from "../../../aws/crypto/keys.ts";
import {
  type ConnectionContext,
  closeAbandonedConnection,
  createConnectionId,
} from "../../../client/internal.ts";
import { durableRows } from "../../../core/broker/state/rows.ts";
import { type Destination, toDestinationKey } from "../../../core/destination/destination.ts";
import { type DurableKey, getDurableId } from "../../../core/destination/durable-queue.ts";
import { type ConnectionId, connectionId } from "../../../core/ids.ts";
import type { DurableSubscription } from "../../../core/presence/durable.ts";

/**
 * Replaces the subscribers of earlier processes with the same gateway id. A subscriber's
 * connection id names its gateway and its process, so the broker stores nothing else for this.
 */
export class Predecessors {
  readonly #context: ConnectionContext;
  readonly #gatewayPrefix: string;
  readonly #processPrefix: string;

  constructor(context: ConnectionContext, gatewayId: string) {
    this.#context = context;
    this.#gatewayPrefix = `${sha256(gatewayId).slice(0, 12)}-`;
    this.#processPrefix = `${this.#gatewayPrefix}${createConnectionId()}-`;
  }

  createConnectionId(): ConnectionId {
    // Another role could occupy an id that it can predict.
    return connectionId(`${this.#processPrefix}${createConnectionId()}`);
  }

  /** Runs `subscribe`, and closes the connections that earlier processes left on the subscription. */
  async replace(
    key: DurableKey,
    {
      destination,
      selector,
    }: { readonly destination: Destination; readonly selector: string | undefined },
    subscribe: () => Promise<void>,
  ): Promise<void> {
    const stored = await this.#read(key);
    // A non-durable subscription would end, with its messages, if it had no member in between.
    const joinsFirst =
      key.transient &&
      stored?.consumer.destination === toDestinationKey(destination) &&
      stored.consumer.selector === selector;
    if (joinsFirst) await subscribe();
    await this.#closePredecessors(stored);
    if (!joinsFirst) await subscribe();
  }

  /** Closes those connections, so that the subscription can be removed. */
  async release(key: DurableKey): Promise<void> {
    await this.#closePredecessors(await this.#read(key));
  }

  async #read(key: DurableKey): Promise<DurableSubscription | undefined> {
    return (await durableRows(this.#context.stateStore).read(getDurableId(key)))?.value;
  }

  async #closePredecessors(stored: DurableSubscription | undefined): Promise<void> {
    if (!stored) return;
    const holders = stored.members?.map(({ connection }) => connection) ?? [stored.takenBy];
    const predecessors = holders.filter(
      (id) => id.startsWith(this.#gatewayPrefix) && !id.startsWith(this.#processPrefix),
    );
    await Promise.all(predecessors.map((id) => closeAbandonedConnection(this.#context, id)));
  }
}
