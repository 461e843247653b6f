import { type Refusal, toRefusal } from "../errors.ts";
import type { ClientConnection } from "../jms/connection.ts";
import type { Peer } from "../server/protocol.ts";
import { createWarning } from "../warning.ts";
import { encodeFrame, type Frame, type Version } from "./frames.ts";

/** Fills the client library's 32 concurrent batches of ten, with room for the next ones. */
const maxPendingFrames = 1_000;
/** A client that is behind with reading can cause this many more bytes of answers. */
const maxUnreadBytes = 256 * 1_024;
const maxErrorLength = 2_000;

/** Answers frames in their order, so that a receipt also covers every earlier frame. */
export class Answers {
  /** Resolves when every frame so far has been answered. Never rejects. */
  done: Promise<void> = Promise.resolve();
  readonly #peer: Peer;
  readonly #connection: ClientConnection;
  readonly #version: Version;
  readonly #resumeReading: () => void;
  #pendingCount = 0;
  #unreadBytes = 0;

  constructor(peer: Peer, connection: ClientConnection, version: Version) {
    this.#peer = peer;
    this.#connection = connection;
    this.#version = version;
    this.#resumeReading = peer.pauseReadingWhile(
      () => this.#pendingCount >= maxPendingFrames || this.#unreadBytes > maxUnreadBytes,
    );
    peer.onWritable(() => {
      this.#unreadBytes = 0;
      this.#resumeReading();
    });
  }

  /** Writes the frame's receipt or error once its work has finished. */
  add({ command, headers }: Frame, work: Promise<unknown>): void {
    const receipt = headers.get("receipt");
    const result = work.then(() => undefined, toRefusal);
    this.#pendingCount += 1;
    this.done = this.done.then(async () => {
      this.#answer(command, receipt, await result);
      this.#pendingCount -= 1;
      this.#resumeReading();
    });
  }

  #answer(command: string, receipt: string | undefined, error: Refusal | undefined): void {
    if (error && receipt === undefined && (command === "SEND" || command === "COMMIT")) {
      // Otherwise a later receipt would seem to confirm the message.
      const text = `a STOMP ${command} without a receipt failed: ${error.message}`;
      this.#connection.broker.context.onProblem(createWarning("COMMAND_FAILED", text));
      this.#connection.close(error);
    }
    // The connection has also ended if the result of a send or commit is unknown.
    if (this.#connection.hasEnded()) return;
    if (error) this.#write(encodeError(this.#version, error, receipt));
    else if (receipt !== undefined)
      this.#write(encodeFrame(this.#version, "RECEIPT", [["receipt-id", receipt]]));
  }

  #write(bytes: Buffer): void {
    this.#peer.write(bytes);
    if (this.#peer.isCongested()) this.#unreadBytes += bytes.length;
  }
}

export function encodeError(version: Version, error: Refusal, receipt?: string): Buffer {
  const message = error.message.slice(0, maxErrorLength);
  const body = Buffer.from(message);
  const headers = {
    message,
    "error-code": error.reason,
    "receipt-id": receipt,
    "content-type": "text/plain",
    "content-length": String(body.length),
  };
  return encodeFrame(version, "ERROR", Object.entries(headers), body);
}
