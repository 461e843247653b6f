import { withResolvers } from "../../core/with-resolvers.ts";
import type { Peer } from "../server/protocol.ts";

/**
 * Lets one socket carry connections in turn, as an application server's pool does at each use. Each
 * gets a peer of its own, so that the socket keeps nothing of the earlier ones.
 */
export class ReusablePeer {
  readonly #peer: Peer;
  readonly #resumeReading: () => void;
  #pauses: (() => boolean)[] = [];
  #writableListeners: (() => void)[] = [];
  #closed = withResolvers<void>();

  constructor(peer: Peer) {
    this.#peer = peer;
    this.#resumeReading = peer.pauseReadingWhile(() => this.#pauses.some((isPaused) => isPaused()));
    peer.onWritable(() => {
      for (const listener of this.#writableListeners) listener();
    });
    void peer.closed.then(() => this.#closed.resolve());
  }

  /** Returns the peer of the next connection. For the previous one, the socket has closed. */
  next(): Peer {
    const peer = this.#peer;
    this.#closed.resolve();
    this.#closed = withResolvers<void>();
    this.#pauses = [];
    this.#writableListeners = [];
    const own: Partial<Peer> = {
      closed: this.#closed.promise,
      onWritable: (listener) => this.#writableListeners.push(listener),
      pauseReadingWhile: (condition) => {
        this.#pauses.push(condition);
        return this.#resumeReading;
      },
    };
    return new Proxy(peer, {
      get(_, key: keyof Peer) {
        const member = own[key] ?? peer[key];
        return typeof member === "function" ? member.bind(peer) : member;
      },
    });
  }
}
