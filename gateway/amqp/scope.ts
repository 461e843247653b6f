import type { ClientConnection } from "../jms/connection.ts";
import type { Ending } from "../jms/scope.ts";

/** What the links of one AMQP connection share. */
export interface AmqpScope {
  readonly connection: ClientConnection;
  readonly isQpidJms: boolean;
  /** Shared by all connections. See `InterruptedDrain`. */
  readonly interruptedDrains: Map<string, true>;
}

/** `detached` means that the client has closed the link, its session or its connection. */
export type LinkEnding = Ending | "detached";

/** Serves one link. */
export interface LinkHandler {
  /** Set if the attach is answered later. A rejection refuses the link. */
  readonly opened?: Promise<void>;
  /** Called when the client may be able to receive more. */
  resume?(): void;
  end(ending: LinkEnding): void;
  /** Called after `end` if the client closed the link, and did not only detach it. */
  remove?(): Promise<void> | undefined;
}
