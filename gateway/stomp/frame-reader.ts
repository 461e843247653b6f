import type { GatewayLimits } from "../limits.ts";
import type { Input, PartialMessage } from "../server/parser.ts";
import { limitError, Violation } from "../server/violation.ts";
import { type Frame, quote, readInteger, unescapeHeader, type Version } from "./frames.ts";

const lineFeed = 0x0a;
const maxCommandBytes = 32;
/** ActiveMQ has the same limit. */
const maxHeaders = 1_000;
/** A client that has not logged in can use no more memory than this. */
const maxLoginBytes = 8_192;

interface ReaderOptions {
  readonly limits: Pick<GatewayLimits, "maxFrameBytes" | "maxMessageBytes">;
  readonly partial: PartialMessage;
  /** Absent until the client has connected. */
  getVersion(): Version | undefined;
  onFrame(frame: Frame): void;
}

/** Splits a stream into frames. It checks each limit before it keeps the bytes. */
export class FrameReader implements Input {
  readonly #options: ReaderOptions;
  #command = "";
  #headers = new Map<string, string>();
  #headerCount = 0;
  #headBytes = 0;
  #isInBody = false;
  #contentLength: number | undefined;

  constructor(options: ReaderOptions) {
    this.#options = options;
  }

  push(chunk: Buffer): Buffer {
    let rest = chunk;
    // An empty line between frames is a heartbeat, and ends the turn as a frame does.
    do rest = this.#isInBody ? rest : this.#readLine(rest);
    while (rest.length > 0 && this.#command && !this.#isInBody);
    return this.#isInBody && rest.length > 0 ? this.#readBody(rest) : rest;
  }

  #readLine(chunk: Buffer): Buffer {
    const { partial } = this.#options;
    const end = chunk.indexOf(lineFeed);
    const lineBytes = partial.length + (end < 0 ? chunk.length : end + 1);
    this.#checkLine(lineBytes);
    if (end < 0) {
      partial.append(chunk);
      return chunk.subarray(chunk.length);
    }
    const line =
      partial.length === 0
        ? chunk.toString("utf8", 0, end)
        : partial.finish(chunk.subarray(0, end)).toString();
    if (this.#command) this.#addHeader(line);
    else this.#command = readCommand(line);
    if (this.#command) this.#headBytes += lineBytes;
    return chunk.subarray(end + 1);
  }

  #checkLine(lineBytes: number): void {
    const { maxFrameBytes } = this.#options.limits;
    if (!this.#command && lineBytes > maxCommandBytes) throw notStompError();
    this.#checkLoginSize(lineBytes);
    if (this.#headBytes + lineBytes <= maxFrameBytes) return;
    const problem = `the headers of a frame are larger than ${maxFrameBytes} bytes`;
    throw limitError(problem, "maxFrameBytes", "too-large");
  }

  #addHeader(rawLine: string): void {
    const version = this.#options.getVersion() ?? "1.0";
    const isValueEnd = version === "1.1" && rawLine !== "\r";
    const line = rawLine.endsWith("\r") && !isValueEnd ? rawLine.slice(0, -1) : rawLine;
    if (line === "") {
      // PHP's client repeats a message's headers in its ACK, without the body.
      this.#contentLength =
        this.#command === "SEND" ? readInteger(this.#headers, "content-length") : undefined;
      this.#checkBody(this.#contentLength ?? 0);
      this.#isInBody = true;
      return;
    }
    if (++this.#headerCount > maxHeaders)
      throw new Violation("too-large", `a frame can have ${maxHeaders} headers`);
    // As in ActiveMQ, a line without a colon is a header with an empty value.
    const colon = line.includes(":") ? line.indexOf(":") : line.length;
    if (colon === 0) throw new Violation("malformed", `a header of ${this.#command} has no name`);
    const hasEscapes = version !== "1.0" || this.#command === "STOMP";
    const decode = hasEscapes ? unescapeHeader : String;
    const name = decode(line.slice(0, colon));
    const value = decode(line.slice(colon + 1));
    // The first of repeated headers counts. ActiveMQ trims values only in version 1.0.
    if (!this.#headers.has(name)) this.#headers.set(name, version === "1.0" ? value.trim() : value);
  }

  #readBody(chunk: Buffer): Buffer {
    const { partial, onFrame } = this.#options;
    const end =
      this.#contentLength === undefined ? chunk.indexOf(0) : this.#contentLength - partial.length;
    const isComplete = end >= 0 && end < chunk.length;
    this.#checkBody(partial.length + (isComplete ? end : chunk.length));
    if (!isComplete) {
      partial.append(chunk);
      return chunk.subarray(chunk.length);
    }
    if (chunk[end] !== 0)
      throw new Violation(
        "malformed",
        "the body is longer than its content-length, which counts bytes",
      );
    const body = partial.finish(chunk.subarray(0, end));
    const length = this.#headBytes + body.length + 1;
    const frame = { command: this.#command, headers: this.#headers, body, length };
    this.#command = "";
    this.#headers = new Map();
    this.#headerCount = 0;
    this.#headBytes = 0;
    this.#isInBody = false;
    onFrame(frame);
    return chunk.subarray(end + 1);
  }

  #checkBody(bodyBytes: number): void {
    const { maxMessageBytes } = this.#options.limits;
    this.#checkLoginSize(bodyBytes);
    if (bodyBytes <= maxMessageBytes) return;
    const problem = `a message is larger than ${maxMessageBytes} bytes`;
    throw limitError(problem, "maxMessageBytes", "too-large");
  }

  #checkLoginSize(moreBytes: number): void {
    if (!this.#options.getVersion() && this.#headBytes + moreBytes > maxLoginBytes)
      throw new Violation("too-large", `the first frame can have ${maxLoginBytes} bytes`);
  }
}

/** Returns no text for a heartbeat. Some clients end a frame with a second NUL. */
function readCommand(line: string): string {
  const command = line.replace(/^\0+/, "").trim();
  if (/^[A-Z]*$/.test(command)) return command;
  throw /^[a-z]+$/i.test(command)
    ? new Violation("malformed", `the command ${quote(command)} must be in capitals`)
    : notStompError();
}

function notStompError(): Violation {
  return new Violation(
    "malformed",
    "a frame does not start with a STOMP command: check the client's port, its use of TLS and " +
      "the previous frame's content-length",
  );
}
