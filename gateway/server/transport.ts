import type { Socket } from "node:net";
import { setImmediate } from "node:timers/promises";
import type { Budget } from "../budget.ts";
import type { Wire } from "./protocol.ts";
import { ReadAhead } from "./read-ahead.ts";

/** Above this many unsent bytes, the gateway stops reading from a client and delivering to it. */
const congestionBytes = 1024 * 1024;
/** How long one client's frames can keep the others waiting. */
const timeSliceMs = 10;
/** How long a client has to read the last frames. Closing sooner could reset the connection. */
const lingerMs = 1_000;

/** Moves one client's bytes, with backpressure in both directions. */
export class Transport {
  readonly closed: Promise<void>;
  readonly input: ReadAhead;
  /** Why the socket failed, if it has. */
  error: unknown;
  readonly #socket: Socket;
  readonly #writableListeners = new Set<() => void>();
  readonly #pauses: (() => boolean)[] = [];
  readonly #hangUp = Promise.withResolvers<void>();
  #unwritten: Buffer[] = [];
  #unwrittenBytes = 0;
  #isCongested = false;
  #isConnected = true;
  #isReading = true;
  #resumeReading: (() => void) | undefined;

  /** @param budget The memory budget for the unhandled input of all clients. */
  constructor(socket: Socket, budget: Budget) {
    this.#socket = socket;
    this.input = new ReadAhead(socket, budget);
    this.closed = new Promise((resolve) => socket.once("close", () => resolve()));
    const fail = (error: unknown): void => {
      this.error ??= error;
      this.disconnect();
    };
    socket.on("error", fail);
    socket.once("close", () => this.disconnect());
    socket.once("end", () => this.#hangUp.resolve());
    surviveWriteErrors(socket, fail);
  }

  /** Resolves when the client has ended its input, or nothing can be written. */
  get hungUp(): Promise<void> {
    return this.#hangUp.promise;
  }

  /** False once nothing can be written. The input that has arrived is still handled. */
  get isConnected(): boolean {
    return this.#isConnected;
  }

  get isReading(): boolean {
    return this.#isReading;
  }

  get isPaused(): boolean {
    return this.#pauses.some((isPaused) => isPaused());
  }

  get isCongested(): boolean {
    return this.#isCongested;
  }

  onWritable(listener: () => void): void {
    this.#writableListeners.add(listener);
  }

  pauseReadingWhile(condition: () => boolean): () => void {
    this.#pauses.push(condition);
    return () => this.#resumeReading?.();
  }

  /** Feeds the parser until the input has ended. Rejects if the parser fails. */
  async read({ input, readsWhileCongested }: Wire, onActivity: () => void): Promise<void> {
    let busyMs = 0;
    for await (const chunk of this.input) {
      onActivity();
      let rest = chunk;
      try {
        while (rest.length > 0 && this.#isReading) {
          if (this.isPaused) {
            await this.#waitForResume();
            // The client's heartbeats cannot be read meanwhile.
            onActivity();
            continue;
          }
          const startedAt = performance.now();
          rest = input.push(rest);
          busyMs += performance.now() - startedAt;
          if (busyMs < timeSliceMs) continue;
          await setImmediate();
          busyMs = 0;
        }
      } finally {
        this.input.discardedBytes += rest.length;
      }
      while (this.#isCongested && !readsWhileCongested && this.#isReading)
        await this.#waitForResume();
    }
  }

  /** Discards all further input. */
  stopReading(): void {
    this.#isReading = false;
    this.input.discard();
    this.#resumeReading?.();
  }

  /** Joins the frames of one tick into one write. */
  write(bytes: Buffer): void {
    if (!this.#isConnected) return;
    if (this.#unwritten.push(bytes) === 1) process.nextTick(() => this.#flush());
    this.#unwrittenBytes += bytes.length;
    if (this.#unwrittenBytes + this.#socket.writableLength > congestionBytes)
      this.#isCongested = true;
  }

  end(): void {
    this.#flush();
    this.#socket.end();
    this.disconnect();
    const timer = setTimeout(() => this.#socket.destroy(), lingerMs);
    void this.closed.then(() => clearTimeout(timer));
  }

  /** Stops all output, and keeps the input that the operating system still holds. */
  disconnect(): void {
    this.#isConnected = false;
    this.#hangUp.resolve();
    this.#endCongestion();
  }

  #waitForResume(): Promise<void> {
    return new Promise((resolve) => {
      this.#resumeReading = resolve;
    });
  }

  #flush(): void {
    const bytes = Buffer.concat(this.#unwritten);
    this.#unwritten = [];
    this.#unwrittenBytes = 0;
    if (bytes.length > 0 && this.#socket.writable)
      this.#socket.write(bytes, () => this.#checkCongestion());
  }

  #checkCongestion(): void {
    const unsentBytes = this.#unwrittenBytes + this.#socket.writableLength;
    if (unsentBytes <= congestionBytes / 2) this.#endCongestion();
  }

  #endCongestion(): void {
    if (!this.#isCongested || !this.#isReading) return;
    this.#isCongested = false;
    this.#resumeReading?.();
    for (const listener of this.#writableListeners) listener();
  }
}

/**
 * Keeps a failed write from destroying the socket. A write fails once the client has closed its
 * end, and Node would then discard the input that the operating system still holds. Reading ends by
 * itself after that input.
 */
function surviveWriteErrors(socket: Socket, onError: (error: Error) => void): void {
  const { _write: write, _writev: writeMany } = socket;
  const ignoreError = (callback: () => void) => (error?: Error | null) => {
    if (error) onError(error);
    callback();
  };
  socket._write = (chunk, encoding, done) => write.call(socket, chunk, encoding, ignoreError(done));
  socket._writev = (chunks, done) => writeMany?.call(socket, chunks, ignoreError(done));
}
