import { closeAbandonedConnection, toDurableKey } from "../../../client/internal.ts";
import { connectionRows } from "../../../core/broker/state/rows.ts";
import type { DurableKey } from "../../../core/destination/durable-queue.ts";
import { describeFailure } from "../../../core/error-text.ts";
import type { ClientConnection } from "../../jms/connection.ts";
import type { ConsumerRequest } from "../../jms/consumer-request.ts";
import { toPeerClientName } from "../../jms/consuming/prefetchers.ts";
import type { ConnectionScope } from "../../jms/scope.ts";
import { shortenName } from "../../shorten-name.ts";
import { Forwarder, type Outlet } from "./forwarder.ts";
import { type Outflow, toFlowKey } from "./plan.ts";
import { fallbackPriority } from "./scope.ts";
import { selectAllMessages, selectNewMessages } from "./selectors.ts";

/** The highest priority that a consumer can have. See `Outflow.role`. */
const sinkPriority = 127;
/** Hundreds of new queue consumers at once would poll for their queues, and swamp the broker. */
const maxOpening = 20;

interface Running {
  readonly forwarder: Forwarder;
  readonly subscription: DurableKey | undefined;
  /** A sink never stops, because copies can arrive long after their source's last message. */
  readonly isSink: boolean;
  isWanted: boolean;
  isStopping?: true;
}

/** The consumers that forward messages to ActiveMQ. They and their queues can outlast a link. */
export class Outflows {
  readonly #owner: ConnectionScope;
  readonly #running = new Map<string, Running>();
  #outlet: Outlet;
  #openingCount = 0;

  constructor(outlet: Outlet) {
    this.#outlet = outlet;
    this.#owner = followConnection(() => this.#outlet.scope.connection);
  }

  /**
   * Moves the suspended consumers to the new link, and closes those that other gateways left at the
   * broker. ActiveMQ admits one link for each connector, so none of those is in use. After a crash,
   * they would otherwise keep their messages for 13 minutes. Call it before `update`. Never
   * rejects.
   */
  async start(outlet: Outlet): Promise<void> {
    const { connection, warn } = outlet.scope;
    const { context } = connection.broker;
    const name = toPeerClientName(connection.peerName ?? "");
    let isIntact = false;
    try {
      const rows = await connectionRows(context.stateStore).list();
      // A later link may have opened its consumers meanwhile.
      if (connection.hasEnded()) return;
      const open = rows.filter(({ value }) => value.client?.name === name && !value.closed);
      const foreign = open.filter(({ value }) => !value.connection.startsWith(this.#owner.id));
      // If another gateway has served the connector meanwhile, it has closed this gateway's
      // consumers.
      isIntact = foreign.length === 0 && open.length > 0;
      const left = isIntact ? [] : open;
      await Promise.all(
        left.map(({ value }) => closeAbandonedConnection(context, value.connection)),
      );
    } catch (error) {
      warn(
        `its earlier consumers keep their messages until they expire: ${describeFailure(error)}`,
      );
    }
    if (connection.hasEnded()) return;
    this.#outlet = outlet;
    this.#abortUnless(({ forwarder }) => isIntact && forwarder.isOpen);
    for (const { forwarder } of this.#running.values()) forwarder.moveTo(outlet);
  }

  /**
   * Starts and stops consumers to match `outflows`. A consumer that is wanted again while it stops
   * keeps its subscription, and restarts at a later update.
   */
  update(outflows: readonly Outflow[]): void {
    const wanted = new Map(outflows.map((outflow) => [toFlowKey(outflow), outflow]));
    for (const [key, running] of this.#running) {
      running.isWanted = running.isSink || wanted.has(key);
      if (!running.isWanted && !running.isStopping) void this.#stop(key, running);
    }
    for (const outflow of wanted.values())
      if (outflow.destination.kind !== "queue") void this.add(outflow);
      else if (this.#openingCount < maxOpening) void this.#addQueue(outflow);
    for (const [key, { forwarder }] of this.#running)
      forwarder.setPaused(mustWait(wanted.get(key)));
  }

  /** Returns a promise only for a new consumer. It resolves once that has opened or failed. */
  add(outflow: Outflow): Promise<void> | undefined {
    const key = toFlowKey(outflow);
    if (this.#running.has(key)) return undefined;
    const request = this.#toRequest(outflow);
    const forwarder = new Forwarder(this.#outlet, request, this.#owner);
    const subscription = request.subscription?.key;
    const isSink = outflow.role === "sink";
    this.#running.set(key, { forwarder, subscription, isSink, isWanted: true });
    return forwarder.opened;
  }

  /**
   * Keeps the open consumers for the connector's next link. Durable subscribers close, because
   * their queues stay anyway, and another gateway may need them at once.
   */
  suspend(): void {
    this.#abortUnless(({ forwarder, subscription }) => forwarder.isOpen && !subscription);
    for (const { forwarder } of this.#running.values()) forwarder.suspend();
  }

  /** Closes every consumer. Durable subscriptions stay, and collect messages for the peer. */
  abort(): void {
    this.#abortUnless(() => false);
  }

  async #addQueue(outflow: Outflow): Promise<void> {
    const opened = this.add(outflow);
    if (opened === undefined) return;
    this.#openingCount += 1;
    await opened;
    this.#openingCount -= 1;
  }

  #abortUnless(isKept: (running: Running) => boolean): void {
    for (const [key, running] of this.#running) {
      if (isKept(running)) continue;
      running.forwarder.abort();
      this.#running.delete(key);
    }
  }

  async #stop(key: string, running: Running): Promise<void> {
    const { connection, warn } = this.#outlet.scope;
    const { forwarder, subscription } = running;
    running.isStopping = true;
    await forwarder.stop();
    try {
      if (subscription && !running.isWanted && !connection.hasEnded())
        await connection.unsubscribe(subscription);
    } catch (error) {
      warn(
        `its subscription to ${subscription?.subscriptionName} stays: ${describeFailure(error)}`,
      );
    }
    if (this.#running.get(key) === running) this.#running.delete(key);
  }

  #toRequest({ destination: { kind, name }, isDurable, selector, role }: Outflow): ConsumerRequest {
    const { connection, connector, destinations } = this.#outlet.scope;
    const destination = destinations.resolve({ type: kind, name });
    if (role === "sink") return { destination, selector, priority: sinkPriority };
    if (role === "fallback")
      return { destination, selector: selectAllMessages(selector), priority: fallbackPriority };
    return {
      destination,
      selector: selectNewMessages(selector),
      priority: kind === "queue" ? connector.priority : 0,
      subscription: isDurable
        ? { key: toDurableKey(connection.clientID, shortenName(name)), isShared: false }
        : undefined,
    };
  }
}

/**
 * Whether the flow must wait until ActiveMQ has reported its consumer again. If that consumer has
 * left, a queue's message would be stranded there. Only a fallback's message can return.
 */
function mustWait(outflow: Outflow | undefined): boolean {
  return outflow?.isUnconfirmed === true && outflow.destination.kind === "queue" && !outflow.role;
}

/** Keeps the first connection's id and rights, and delivers while the current one can receive. */
function followConnection(getCurrent: () => ClientConnection): ConnectionScope {
  return {
    ...getCurrent(),
    get receivers() {
      return getCurrent().receivers;
    },
    canReceive: () => getCurrent().canReceive(),
    hasEnded: () => getCurrent().hasEnded(),
  };
}
