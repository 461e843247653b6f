import type { Broker } from "./broker.ts";
import type { Rights } from "./rights.ts";
import type { Outbox } from "./sending/outbox.ts";
import type { Transactions } from "./sending/transactions.ts";

/** What the links of one AMQP connection share. */
export interface ConnectionScope {
  readonly broker: Broker;
  /** Marks the connection's topic messages, for `noLocal`. */
  readonly id: string;
  /** The AMQP container id, which owns durable subscriptions. */
  readonly clientID: string;
  readonly isQpidJms: boolean;
  readonly rights: Rights;
  readonly outbox: Outbox;
  readonly transactions: Transactions;
  /** False while the client is behind with reading, or the gateway is shutting down. */
  canReceive(): boolean;
  hasEnded(): boolean;
}

/** `lost` means that the client vanished, perhaps because a message crashed it. */
export type Ending = "closed" | "lost";

/** Serves one link. */
export interface LinkHandler {
  /** Set if the attach is answered later. A rejection refuses the link. */
  readonly opened?: Promise<void>;
  /** Whether the client holds messages that it has not settled. */
  readonly isBusy?: boolean;
  /** Called when the client may be able to receive more. */
  resume?(): void;
  end(ending: Ending): void;
  /** Called after `end` if the client closed the link, and did not only detach it. */
  remove?(): Promise<void> | undefined;
}
