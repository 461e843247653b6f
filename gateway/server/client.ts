import type { Socket } from "node:net";
import { describeFailure } from "../../core/error-text.ts";
import { maxReportedLength } from "../../core/presence/activity.ts";
import type { Budget } from "../budget.ts";
import { Refusal } from "../errors.ts";
import type { GatewayLimits } from "../limits.ts";
import type { GatewayUser } from "../users.ts";
import type { Logins, Verdict } from "./logins.ts";
import { PartialMessage } from "./parser.ts";
import type { Peer, Protocol, ServedPeer, Wire } from "./protocol.ts";
import { Transport } from "./transport.ts";
import { limitError, ThrottledLogin, Violation } from "./violation.ts";

/** How long failing sends can block a closed socket's input before its connection is released. */
const releaseAfterMs = 10_000;
const stallCheckIntervalMs = 1_000;

interface ClientOptions extends Pick<Peer, "address" | "limits" | "budget" | "open"> {
  readonly protocol: Protocol;
  readonly logins: Logins;
  /** The memory budget for the unhandled input of all clients. */
  readonly inputBudget: Budget;
  /** The connection no longer counts as open, although its input still waits. */
  onRelease(): void;
  onViolation(violation: Violation): void;
  /** The connection has ended, and some of the client's input was not handled. */
  onLostInput(description: string): void;
}

/** One socket, from its first byte until it closes. Whatever fails here closes only this socket. */
export class Client implements Peer {
  readonly limits: GatewayLimits;
  readonly budget: Budget;
  readonly partial: PartialMessage;
  readonly closed: Promise<void>;
  readonly hungUp: Promise<void>;
  user: GatewayUser | undefined;
  /** The start of the username that the client gave, even if its login failed. */
  offeredUsername = "";
  readonly #options: ClientOptions;
  readonly #socket: Socket;
  readonly #transport: Transport;
  readonly #wire: Wire;
  readonly #awaited = new Set<Promise<unknown>>();
  readonly #resumeReading: () => void;
  /** Limits the handshake, then delays a login's answer, and then limits the client's silence. */
  #deadline: NodeJS.Timeout | undefined;
  #served: ServedPeer | undefined;
  #isLoggingIn = false;
  #isOpen = false;
  #isClosing = false;
  #hasSaidGoodbye = false;

  constructor(socket: Socket, options: ClientOptions) {
    this.limits = options.limits;
    this.budget = options.budget;
    this.partial = new PartialMessage(options.budget);
    this.#options = options;
    this.#socket = socket;
    this.#transport = new Transport(socket, options.inputBudget);
    this.hungUp = this.#transport.hungUp;
    this.#resumeReading = this.pauseReadingWhile(() => this.#isLoggingIn || this.#awaited.size > 0);
    this.#setDeadline("handshakeTimeoutMs", "the client sent no open frame");
    // A protocol can read `closed` while it accepts the socket.
    const served = Promise.withResolvers<void>();
    this.closed = served.promise;
    this.#wire = options.protocol.accept(this);
    served.resolve(this.#serve());
    void this.hungUp.then(() => this.#followHangUp());
  }

  get address(): string {
    return this.#options.address;
  }

  get inputArrivedAt(): number {
    return this.#transport.input.arrivedAt;
  }

  get needsLogin(): boolean {
    return this.#options.logins.areRequired;
  }

  write(bytes: Buffer): void {
    this.#transport.write(bytes);
  }

  logIn(credentials: Buffer, answer: (refusal: Violation | undefined) => void): void {
    // A pooled socket can log in again after it has ended. Nothing could answer, or resume reading.
    if (this.#isClosing) {
      this.#transport.stopReading();
      return;
    }
    const { logins, address } = this.#options;
    const verdict = logins.check(address, credentials, performance.now());
    this.user = verdict.user;
    // Credentials without a NUL could be a bare password, so no part of them is kept for the log.
    const usernameBytes = Math.min(credentials.indexOf(0), maxReportedLength);
    this.offeredUsername = credentials.toString("utf8", 0, Math.max(0, usernameBytes));
    this.#isLoggingIn = true;
    const finish = (): void => {
      if (this.#isClosing) return;
      const refusal = toLoginError(verdict);
      // Qpid JMS sends its open frame only when the application first uses the connection.
      this.#setDeadline("idleTimeoutMs", "the client sent no open frame");
      answer(refusal);
      if (refusal) throw refusal;
      this.#isLoggingIn = false;
      this.#resumeReading();
    };
    clearTimeout(this.#deadline);
    if (verdict.delayMs === 0) finish();
    else this.#deadline = setTimeout(() => this.guard(finish), verdict.delayMs);
  }

  open<Served extends ServedPeer>(serve: () => Served): Served {
    if (this.needsLogin && !this.user)
      throw new Violation("unauthorized", "the client must log in");
    if (this.#isClosing) throw new Refusal("unavailable", "the connection has closed");
    const served = this.#options.open(serve);
    this.#served = served;
    this.#isOpen = true;
    this.#transport.input.isEnabled = true;
    this.setIdleTimeout(this.limits.idleTimeoutMs);
    return served;
  }

  setIdleTimeout(timeoutMs: number | undefined): void {
    if (timeoutMs !== undefined) {
      this.#setDeadline("idleTimeoutMs", "the client sent or read nothing", timeoutMs);
      return;
    }
    clearTimeout(this.#deadline);
    this.#deadline = undefined;
    this.#socket.setKeepAlive(true, this.limits.idleTimeoutMs);
  }

  isConnected(): boolean {
    return this.#transport.isConnected;
  }

  isCongested(): boolean {
    return this.#transport.isCongested;
  }

  onWritable(listener: () => void): void {
    this.#transport.onWritable(() => this.guard(listener));
  }

  pauseReadingWhile(condition: () => boolean): () => void {
    return this.#transport.pauseReadingWhile(condition);
  }

  waitFor(work: Promise<unknown>): void {
    this.#awaited.add(work);
    void work
      .catch((error: unknown) => this.fail(error))
      .then(() => {
        this.#awaited.delete(work);
        if (this.#isOpen && !this.#isClosing) this.#deadline?.refresh();
        this.#resumeReading();
      });
  }

  guard(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.fail(error);
    }
  }

  fail(error: unknown): void {
    this.#transport.stopReading();
    if (this.#isClosing) return;
    const violation = toViolation(error);
    this.close(violation);
    this.#options.onViolation(violation);
  }

  close(error?: Refusal): void {
    this.#hasSaidGoodbye ||= !error && this.#transport.isReading;
    if (!error || !this.#isOpen || this.#isLoggingIn) this.#transport.stopReading();
    this.#end(error);
  }

  /** Like `close`, but discards the sends that have not been handled yet. */
  abort(error: Refusal): void {
    this.#transport.stopReading();
    this.#end(error);
  }

  /** Handles the input until it ends. That can be long after the socket has closed. */
  async #serve(): Promise<void> {
    const transport = this.#transport;
    await transport
      .read(this.#wire, () => this.#isOpen && this.#deadline?.refresh())
      .catch((error: unknown) => this.fail(error));
    if (transport.isReading) await Promise.allSettled(this.#awaited);
    this.#end(undefined);
    await transport.closed;
    this.partial.clear();
    this.#reportTlsFailure();
    if (this.#isOpen && !this.#hasSaidGoodbye) this.#reportLostInput();
  }

  /** Releases the connection if an outage keeps the gateway from reaching the end of its input. */
  #followHangUp(): void {
    const check = (): void => {
      if ((this.#served?.stalledMs ?? 0) < releaseAfterMs) {
        timer = setTimeout(check, stallCheckIntervalMs);
        return;
      }
      this.#transport.disconnect();
      this.guard(() => this.#served?.release?.());
      this.#options.onRelease();
    };
    let timer = setTimeout(check, releaseAfterMs);
    void this.closed.then(() => clearTimeout(timer));
  }

  #end(error: Refusal | undefined): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    clearTimeout(this.#deadline);
    this.#deadline = undefined;
    // The caller can be one of the protocol's handlers, and rhea is not re-entrant.
    process.nextTick(() => {
      if (this.isConnected()) this.guard(() => this.#wire.writeClose(error));
      this.#transport.end();
    });
  }

  #setDeadline(
    limit: "handshakeTimeoutMs" | "idleTimeoutMs",
    problem: string,
    timeoutMs = this.limits[limit],
  ): void {
    clearTimeout(this.#deadline);
    if (this.#isClosing) return;
    this.#deadline = setTimeout(() => {
      // The client's heartbeats are not read while it waits for the gateway.
      if (this.#isOpen && (this.#awaited.size > 0 || !this.isConnected())) return;
      if (this.#served?.isSending && this.#transport.isPaused) this.#deadline?.refresh();
      else this.fail(limitError(`${problem} for ${timeoutMs} ms`, limit));
    }, timeoutMs);
  }

  #reportLostInput(): void {
    const { input, error } = this.#transport;
    if (input.discardedBytes > 0)
      this.#options.onLostInput(`the gateway discarded its last ${input.discardedBytes} bytes`);
    else if (input.hasOverflowed && (error || !this.#socket.readableEnded))
      this.#options.onLostInput(
        "it had sent faster than AWS accepted, and did not wait for the gateway. " +
          "For activemq-client, set jms.closeTimeout=0",
      );
  }

  /** Other socket errors only mean that the client went away. */
  #reportTlsFailure(): void {
    const { code = "", reason } = (this.#transport.error ?? {}) as {
      code?: string;
      reason?: string;
    };
    if (code.startsWith("ERR_SSL_"))
      this.#options.onViolation(new Violation("not-allowed", `TLS failed: ${reason}`));
  }
}

function toLoginError({ outcome }: Verdict): Violation | undefined {
  if (outcome === "accepted") return undefined;
  if (outcome === "throttled") return new ThrottledLogin("unauthorized", "too many failed logins");
  return new Violation("unauthorized", "wrong username or password");
}

/** A decoder can throw a plain error for a frame that it cannot read or that comes out of turn. */
function toViolation(error: unknown): Violation {
  if (error instanceof Refusal) return error;
  const reason = describeFailure(error).slice(0, 200);
  return new Violation("not-allowed", `the gateway could not handle a frame: ${reason}`);
}
