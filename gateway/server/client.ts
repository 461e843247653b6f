import type { Socket } from "node:net";
import type { AmqpError, Connection, Container, EventContext } from "rhea";
import {
  disableIdleTimeout,
  flushFrames,
  receiveUndecoded,
  stopHeartbeats,
} from "../../bridge/providers/amqp/rhea-internals.ts";
import { describeFailure } from "../../core/error-text.ts";
import type { Budget } from "../budget.ts";
import type { Peer } from "../contract.ts";
import type { GatewayLimits } from "../limits.ts";
import type { GatewayUser } from "../users.ts";
import { MessageAssembler } from "./assembler.ts";
import { frameTypes, type Parser, ParserInput, readFrame } from "./frames.ts";
import { guardFrames } from "./guards.ts";
import { amqpHeader, shakeHands } from "./handshake.ts";
import type { Logins, Verdict } from "./logins.ts";
import { Transport } from "./transport.ts";
import { limitError, Violation } from "./violation.ts";

export interface ClientOptions {
  readonly container: Container;
  readonly logins: Logins;
  /** The client's IP address. */
  readonly address: string;
  readonly limits: GatewayLimits;
  /** For the incomplete messages of all clients. */
  readonly budget: Budget;
  /** Called for the client's open frame. It can throw a `Violation` to refuse the client. */
  onOpen(peer: Peer): void;
  onViolation(violation: Violation): void;
}

/** One socket, from its first byte until it closes. Whatever fails here closes only this socket. */
export class Client {
  readonly closed: Promise<void>;
  /** Set once the client has given the password of a user. */
  user: GatewayUser | undefined;
  readonly #options: ClientOptions;
  readonly #transport: Transport;
  /** Absent until the client has authenticated. */
  #connection: Connection | undefined;
  /** Limits the handshake, then delays a login's answer, and then limits the client's silence. */
  #deadline: NodeJS.Timeout;
  #isOpen = false;
  #isClosing = false;

  constructor(socket: Socket, options: ClientOptions) {
    this.#options = options;
    this.#transport = new Transport(socket);
    this.#deadline = this.#startDeadline("handshakeTimeoutMs", "the client sent no open frame");
    this.closed = this.#transport.closed.then(() => {
      this.#isClosing = true;
      clearTimeout(this.#deadline);
      if (this.#connection) stopHeartbeats(this.#connection);
    });
    this.#transport
      .read(new ParserInput(this.#parse()), () => this.#isOpen && this.#deadline.refresh())
      .then(
        () => this.close(),
        (error: unknown) => (socket.destroyed ? this.#reportTlsFailure(error) : this.#fail(error)),
      );
  }

  /** Sends what is pending, then a close frame, and ends the socket. */
  close(error?: AmqpError): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.#transport.stopReading();
    // The caller can be one of rhea's event handlers, and rhea is not re-entrant.
    process.nextTick(() => {
      if (this.#connection) {
        // AMQP has no way to refuse a connection but to open and close it.
        if (!this.#isOpen) this.#connection.open();
        this.#connection.close(error);
        flushFrames(this.#connection);
      }
      this.#transport.end();
    });
  }

  *#parse(): Parser {
    const { logins, limits } = this.#options;
    yield* shakeHands({
      needsLogin: logins.areRequired,
      write: (bytes) => this.#transport.write(bytes),
      logIn: (credentials, answer) => this.#logIn(credentials, answer),
    });
    const connection = this.#createConnection();
    this.#connection = connection;
    connection.input(amqpHeader);
    const rules = { ...limits, type: frameTypes.amqp };
    for (;;) connection.input((yield* readFrame(rules)).frame);
  }

  #logIn(credentials: Buffer, answer: (verdict: Verdict) => void): void {
    const { logins, address } = this.#options;
    const verdict = logins.check(address, credentials, performance.now());
    this.user = verdict.user;
    let isAccepted = false;
    const resumeReading = this.#transport.pauseReadingWhile(() => !isAccepted);
    const finish = (): void => {
      answer(verdict);
      isAccepted = true;
      // Qpid JMS sends its open frame only when the application first uses the connection.
      this.#deadline = this.#startDeadline("idleTimeoutMs", "the client sent no open frame");
      resumeReading();
    };
    clearTimeout(this.#deadline);
    if (verdict.delayMs === 0) finish();
    else this.#deadline = setTimeout(() => this.#guard(finish), verdict.delayMs);
  }

  #createConnection(): Connection {
    const { container, limits, budget } = this.#options;
    const connection = container.create_connection({
      port: 0,
      reconnect: false,
      max_frame_size: limits.maxFrameBytes,
      // AMQP advises announcing half of the real timeout.
      idle_time_out: Math.ceil(limits.idleTimeoutMs / 2),
    });
    const assembler = new MessageAssembler(limits, budget);
    void this.closed.then(() => assembler.clear());
    guardFrames(connection, limits, assembler);
    disableIdleTimeout(connection);
    connection.on("error", (error) => this.#fail(error));
    connection.on("protocol_error", (error) => this.#fail(error));
    connection.on("session_open", ({ session }: EventContext) => {
      if (session) receiveUndecoded(session);
    });
    connection.once("connection_open", () => this.#open(connection));
    // rhea runs this on a later tick, where an exception would end the process.
    const writeFrames = connection._process.bind(connection);
    connection._process = () => this.#guard(writeFrames);
    return connection.accept({
      on: () => {},
      write: (bytes: Buffer) => this.#transport.write(bytes),
      end: () => this.close(),
    });
  }

  #open(connection: Connection): void {
    try {
      this.#options.onOpen({
        connection,
        user: this.user,
        closed: this.closed,
        isCongested: () => this.#transport.isCongested,
        onWritable: (listener) => this.#transport.onWritable(() => this.#guard(listener)),
        pauseReadingWhile: (condition) => this.#transport.pauseReadingWhile(condition),
        close: (error) => this.close(error),
      });
    } catch (error) {
      // Qpid JMS then waits for the close frame, and throws its error to the application.
      connection.local.open.properties = { "amqp:connection-establishment-failed": true };
      throw error;
    }
    this.#isOpen = true;
    clearTimeout(this.#deadline);
    this.#deadline = this.#startDeadline("idleTimeoutMs", "the client sent or read nothing");
  }

  #startDeadline(limit: "handshakeTimeoutMs" | "idleTimeoutMs", problem: string): NodeJS.Timeout {
    const timeoutMs = this.#options.limits[limit];
    return setTimeout(
      () => this.#fail(limitError(`${problem} for ${timeoutMs} ms`, limit)),
      timeoutMs,
    );
  }

  #guard(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#isClosing) return;
    const violation = error instanceof Violation ? error : toViolation(error);
    this.close(violation);
    this.#options.onViolation(violation);
  }

  /** Other socket errors only mean that the client went away. */
  #reportTlsFailure(error: unknown): void {
    const { code = "", reason } = error as { code?: string; reason?: string };
    if (code.startsWith("ERR_SSL_"))
      this.#options.onViolation(new Violation("amqp:not-allowed", `TLS failed: ${reason}`));
  }
}

/** rhea throws plain errors for frames that it cannot decode or that come out of turn. */
function toViolation(error: unknown): Violation {
  const reason = describeFailure(error).slice(0, 200);
  return new Violation("amqp:not-allowed", `the gateway could not handle a frame: ${reason}`);
}
