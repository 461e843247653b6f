import type { Destination } from "../../../core/destination/destination.ts";
import {
  type CommandOf,
  destinationOperations,
  type WireDestination,
  type WireMessage,
} from "../codec/commands.ts";
import type { Draft } from "../codec/fields.ts";
import { covers, overlaps } from "./connector.ts";
import { toFlowKey } from "./plan.ts";
import type { Demand, PeerScope } from "./scope.ts";

type ConsumerId = CommandOf<"ConsumerInfo">["consumerId"];

interface Announced extends Demand {
  readonly consumerId: ConsumerId;
  /** The names of ActiveMQ's subscriptions that serve it. */
  readonly servedBy: readonly Destination[];
}

/** Tells ActiveMQ of SpanMQ's consumers, with the advisories that another ActiveMQ would send. */
export class Announcer {
  readonly #scope: PeerScope;
  readonly #announced = new Map<string, Announced>();
  #subscriber: CommandOf<"ConsumerInfo"> | undefined;
  #count = 0;

  constructor(scope: PeerScope) {
    this.#scope = scope;
  }

  /** Takes the connector's subscription to advisories. */
  start(subscriber: CommandOf<"ConsumerInfo">): void {
    this.#subscriber = subscriber;
  }

  /**
   * ActiveMQ folds a topic's new consumer into any subscription that covers it. A durable one would
   * then not be durable, and an ordinary one would end with a durable one. So the ordinary
   * consumers step aside while a durable subscription comes or goes.
   */
  update(inflows: readonly Demand[]): void {
    if (!this.#subscriber) return;
    const wanted = new Map(inflows.map((demand) => [toFlowKey(demand), demand]));
    const added = [...wanted].filter(([key]) => !this.#announced.has(key));
    const removed = [...this.#announced].filter(([key]) => !wanted.has(key));
    const durables = [...added, ...removed].filter(([, { isDurable }]) => isDurable);
    for (const [key, announced] of this.#announced) {
      const isInTheWay =
        !announced.isDurable &&
        durables.some(([, { destination }]) =>
          announced.servedBy.some((name) => overlaps(name, destination)),
        );
      if (isInTheWay || !wanted.has(key)) this.#withdraw(key, announced);
    }
    for (const isDurable of [true, false])
      for (const [key, demand] of wanted)
        if (demand.isDurable === isDurable && !this.#announced.has(key)) this.#add(key, demand);
  }

  /** Creates a temporary destination in ActiveMQ, and attracts its messages. Returns its removal. */
  addTemporary(destination: WireDestination): () => void {
    const consumerId = this.#createConsumerId();
    this.#advise({ type: "DestinationInfo", destination, operation: destinationOperations.add });
    this.#advise({ type: "ConsumerInfo", consumerId, destination });
    return () => {
      const operation = destinationOperations.remove;
      this.#advise({ type: "RemoveInfo", objectId: consumerId });
      this.#advise({ type: "DestinationInfo", destination, operation });
    };
  }

  #add(key: string, demand: Demand): void {
    const { kind, name } = demand.destination;
    const consumerId = this.#createConsumerId();
    const names = new Set([...this.#announced.values()].flatMap(({ servedBy }) => servedBy));
    const covering = [...names].filter((each) => covers(each, demand.destination));
    const servedBy = covering.length > 0 ? covering : [demand.destination];
    this.#announced.set(key, { ...demand, consumerId, servedBy });
    this.#advise({
      type: "ConsumerInfo",
      consumerId,
      destination: { type: kind, name },
      // Otherwise a wildcard would go on attracting messages for as long as a queue that it covers.
      isNetworkSubscription: kind === "queue",
      selector: demand.selector,
      ...(demand.isDurable && { clientId: this.#scope.brokerId, subscriptionName: name }),
    });
  }

  #withdraw(key: string, { consumerId, destination, isDurable }: Announced): void {
    this.#announced.delete(key);
    const subscription = { clientId: this.#scope.brokerId, subscriptionName: destination.name };
    this.#advise(
      isDurable
        ? { type: "RemoveSubscriptionInfo", ...subscription }
        : { type: "RemoveInfo", objectId: consumerId },
    );
  }

  #advise(data: Draft<NonNullable<WireMessage["data"]>>): void {
    const { consumerId, destination } = this.#subscriber ?? {};
    const { connectionId, value } = this.#createConsumerId();
    const producerId = { type: "ProducerId", connectionId, sessionId: 2, value: 1 } as const;
    const messageId = { type: "MessageId", producerId, producerSequence: value } as const;
    const message = { type: "Message", messageId, destination, data } as const;
    this.#scope.channel.write({ type: "MessageDispatch", consumerId, destination, message });
  }

  #createConsumerId(): ConsumerId {
    this.#count += 1;
    const connectionId = `ID:${this.#scope.connection.id}`;
    return { type: "ConsumerId", connectionId, sessionId: 2, value: this.#count };
  }
}
