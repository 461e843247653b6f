import { createCipheriv, createDecipheriv, randomBytes, randomUUID } from "node:crypto";
import { closeSync, openSync, readSync, statfsSync, unlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** A file's space is freed only when all of it has been read. */
const maxFileBytes = 64 * 1_024 * 1_024;
/** Left for the machine's other uses. */
const reservedBytes = 512 * 1_024 * 1_024;
const lengthBytes = 4;

/**
 * A temporary file whose entries are read once, in the order of writing. It has no name, and its
 * key is only in memory, so nothing remains after a crash. It is never flushed, so its synchronous
 * calls normally reach only the operating system's cache.
 */
export class PageFile {
  readonly #key = randomBytes(32);
  readonly #cipher = createCipheriv("aes-256-ctr", this.#key, Buffer.alloc(16));
  readonly #decipher = createDecipheriv("aes-256-ctr", this.#key, Buffer.alloc(16));
  readonly #descriptor: number;
  #writtenBytes = 0;
  #readBytes = 0;
  #hasFailed = false;

  constructor() {
    const { bavail, bsize } = statfsSync(tmpdir());
    if (bavail * bsize < reservedBytes) throw new Error(`${tmpdir()} has less than 512 MiB free`);
    const path = join(tmpdir(), `spanmq-${randomUUID()}`);
    this.#descriptor = openSync(path, "ax+", 0o600);
    unlinkSync(path);
  }

  get isWritable(): boolean {
    return !this.#hasFailed && this.#writtenBytes < maxFileBytes;
  }

  get unreadBytes(): number {
    return this.#writtenBytes - this.#readBytes;
  }

  get isEmpty(): boolean {
    return this.#readBytes === this.#writtenBytes;
  }

  /** After a failure, the earlier entries can still be read. */
  write(entry: Buffer): void {
    const length = Buffer.alloc(lengthBytes);
    length.writeUInt32BE(entry.length);
    try {
      writeFileSync(this.#descriptor, this.#cipher.update(Buffer.concat([length, entry])));
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    }
    this.#writtenBytes += lengthBytes + entry.length;
  }

  read(): Buffer {
    return this.#readNext(this.#readNext(lengthBytes).readUInt32BE());
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  #readNext(length: number): Buffer {
    const bytes = Buffer.alloc(length);
    if (readSync(this.#descriptor, bytes, 0, length, this.#readBytes) < length)
      throw new Error("a temporary file ended early");
    this.#readBytes += length;
    return this.#decipher.update(bytes);
  }
}
