import type { EventContext, Session } from "rhea";
import { createConnectionId, waitUntil } from "../../client/internal.ts";
import type { Peer } from "../contract.ts";
import { attachLink } from "./attach.ts";
import type { Broker } from "./broker.ts";
import { toAmqpError } from "./errors.ts";
import { type Link, serveSession } from "./link.ts";
import { invalidFieldError } from "./performatives.ts";
import { Rights } from "./rights.ts";
import type { ConnectionScope, Ending, LinkHandler } from "./scope.ts";
import { Outbox } from "./sending/outbox.ts";
import { Transactions } from "./sending/transactions.ts";

const soleConnection = "sole-connection-for-container";
const offeredCapabilities = ["ANONYMOUS-RELAY", "DELAYED_DELIVERY", "SHARED-SUBS", soleConnection];

export interface ServedConnection {
  drain(): Promise<void>;
  /** Resolves once the connection has closed, and its sends and commits have finished. */
  readonly ended: Promise<void>;
}

/** @param clientIds The JMS client ids that are in use on this gateway. */
export function serveConnection(
  broker: Broker,
  peer: Peer,
  clientIds: Set<string>,
): ServedConnection {
  const { container_id: clientID, desired_capabilities: desired } = peer.connection.remote.open;
  peer.connection.local.open.offered_capabilities = offeredCapabilities;
  const needsOwnId = [desired].flat().includes(soleConnection);
  if (needsOwnId && clientIds.has(clientID)) return refuseClientId(peer, clientID);
  if (needsOwnId) clientIds.add(clientID);
  return new ClientConnection(broker, peer, () => needsOwnId && clientIds.delete(clientID));
}

/** Qpid JMS turns this sequence of frames into an InvalidClientIDException. */
function refuseClientId(peer: Peer, clientID: string): ServedConnection {
  peer.connection.local.open.properties = { "amqp:connection-establishment-failed": true };
  const description = `client id ${clientID} is in use by another connection to this gateway`;
  peer.close(invalidFieldError("container-id", description));
  return { drain: async () => {}, ended: Promise.resolve() };
}

/** Keeps the links of one AMQP connection, and ends them with their session. */
class ClientConnection implements ServedConnection {
  readonly ended: Promise<void>;
  readonly #scope: ConnectionScope;
  readonly #sessions = new Map<Session, Map<Link, LinkHandler>>();
  readonly #releaseClientId: () => void;
  #isDraining = false;
  #hasEnded = false;

  constructor(broker: Broker, peer: Peer, releaseClientId: () => void) {
    const { connection } = peer;
    const id = createConnectionId();
    const drop = (error: Error): void => this.#drop(peer, error);
    const outbox = new Outbox(broker, id, drop, () => {
      // This renews the sessions' windows.
      connection._register();
      resumeReading();
    });
    const resumeReading = peer.pauseReadingWhile(() => outbox.isOverloaded);
    this.#scope = {
      broker,
      id,
      clientID: connection.remote.open.container_id,
      isQpidJms: connection.properties?.product === "QpidJMS",
      rights: new Rights(peer.user, broker.addresses, broker.replyAddresses, (destination) =>
        broker.temporaries.isOwner(destination, id),
      ),
      outbox,
      transactions: new Transactions(broker, outbox, drop),
      canReceive: () => !this.#isDraining && !this.#hasEnded && !peer.isCongested(),
      hasEnded: () => this.#hasEnded,
    };
    this.#releaseClientId = releaseClientId;
    connection.on("session_open", ({ session }: EventContext) => this.#open(session as Session));
    connection.on("session_close", ({ session }: EventContext) =>
      this.#endSession(session as Session, "closed"),
    );
    connection.on("connection_close", () => this.#end("closed"));
    peer.onWritable(() => {
      for (const session of this.#sessions.keys()) this.#resume(session);
    });
    this.ended = peer.closed.then(() => {
      this.#end(this.#isDraining ? "closed" : "lost");
      return this.#waitUntilIdle();
    });
  }

  readonly drain = (): Promise<void> => {
    this.#isDraining = true;
    return this.#waitUntilIdle();
  };

  #waitUntilIdle(): Promise<void> {
    const { outbox, transactions } = this.#scope;
    return waitUntil(async () => {
      const handlers = [...this.#sessions.values()].flatMap((links) => [...links.values()]);
      return ![outbox, transactions, ...handlers].some(({ isBusy }) => isBusy);
    });
  }

  #open(session: Session): void {
    const links = new Map<Link, LinkHandler>();
    this.#sessions.set(session, links);
    serveSession(session, {
      onAttach: (link) => this.#attach(links, link),
      onFlow: () => this.#resume(session),
      isFull: () => this.#scope.outbox.isFull,
    });
  }

  #attach(links: Map<Link, LinkHandler>, link: Link): void {
    function end(): LinkHandler | undefined {
      const handler = links.get(link);
      links.delete(link);
      handler?.end("closed");
      return handler;
    }

    function fail(error: unknown): void {
      end();
      link.fail(toAmqpError(error));
    }

    link.onDetach((isClosing) => {
      const handler = end();
      const removal = isClosing ? handler?.remove?.() : undefined;
      if (removal === undefined) link.confirmDetach(isClosing);
      else removal.then(() => link.confirmDetach(isClosing), fail);
    });
    try {
      const handler = attachLink(this.#scope, link, fail);
      links.set(link, handler);
      handler.opened?.catch(fail);
    } catch (error) {
      fail(error);
    }
  }

  #resume(session: Session): void {
    for (const handler of this.#sessions.get(session)?.values() ?? []) handler.resume?.();
  }

  #endSession(session: Session, ending: Ending): void {
    const links = this.#sessions.get(session) ?? [];
    this.#sessions.delete(session);
    // A returned message must not go to another link that is about to end.
    for (const [link] of links) link.abandon();
    for (const [, handler] of links) handler.end(ending);
  }

  #end(ending: Ending): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#releaseClientId();
    for (const session of this.#sessions.keys()) this.#endSession(session, ending);
  }

  /** A client would take any answer for a certain result, so it gets none. */
  #drop(peer: Peer, error: Error): void {
    this.#scope.broker.context.onProblem(error);
    if (this.#hasEnded) return;
    this.#end("closed");
    peer.close({ condition: "amqp:connection:forced", description: error.message });
  }
}
