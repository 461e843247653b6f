import type { Peer } from "../server/protocol.ts";

/**
 * Lets one socket carry several JMS connections in turn, as an application server's pool requires.
 * Each connection gets its own `Peer`, so that the socket keeps no listener of an earlier one.
 */
export class ReusablePeer {
  readonly #peer: Peer;
  readonly #resumeReading: () => void;
  #pauses: (() => boolean)[] = [];
  #writableListeners: (() => void)[] = [];
  #closed = Promise.withResolvers<void>();
  #hungUp = Promise.withResolvers<void>();

  constructor(peer: Peer) {
    this.#peer = peer;
    this.#resumeReading = peer.pauseReadingWhile(() => this.#pauses.some((isPaused) => isPaused()));
    peer.onWritable(() => {
      for (const listener of this.#writableListeners) listener();
    });
    void peer.closed.then(() => this.#closed.resolve());
    void peer.hungUp.then(() => this.#hungUp.resolve());
  }

  /**
   * Returns the `Peer` of the next connection. The previous connection sees its socket as closed.
   */
  next(): Peer {
    const peer = this.#peer;
    this.#closed.resolve();
    this.#closed = Promise.withResolvers<void>();
    this.#hungUp = Promise.withResolvers<void>();
    this.#pauses = [];
    this.#writableListeners = [];
    const own: Partial<Peer> = {
      closed: this.#closed.promise,
      hungUp: this.#hungUp.promise,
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
