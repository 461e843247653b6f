import { randomUUID } from "node:crypto";
import { Refusal } from "../errors.ts";
import type { Service } from "../jms/service.ts";
import type { Peer, Protocol, Wire } from "../server/protocol.ts";
import { Violation } from "../server/violation.ts";
import { shortenName } from "../shorten-name.ts";
import { encodeError } from "./answers.ts";
import { Destinations } from "./destinations.ts";
import { FrameReader } from "./frame-reader.ts";
import { encodeFrame, type Frame, type Headers, quote, type Version, versions } from "./frames.ts";
import { Session } from "./session.ts";

const heartbeat = Buffer.from("\n");
const minHeartbeatMs = 100;

/** In milliseconds. 0 means none. */
interface Heartbeats {
  readonly fromClient: number;
  readonly toClient: number;
}

export function createStompProtocol(service: Service): Protocol {
  return {
    name: "STOMP",
    schemes: { plain: "stomp", tls: "stomp+ssl" },
    accept: (peer) => accept(service, peer),
  };
}

function accept(service: Service, peer: Peer): Wire {
  let session: Session | undefined;
  let version: Version | undefined;

  function logIn({ command, headers }: Frame): void {
    if (command !== "CONNECT" && command !== "STOMP")
      throw new Violation("not-allowed", `the first frame must be CONNECT, not ${command}`);
    const agreed = chooseVersion(headers);
    const heartbeats = readHeartbeats(headers);
    const credentials = `${headers.get("login") ?? ""}\0${headers.get("passcode") ?? ""}`;
    peer.logIn(Buffer.from(credentials), (refusal) => {
      if (refusal) return;
      try {
        connect(headers, agreed, heartbeats);
      } catch (error) {
        if (error instanceof Violation || !(error instanceof Refusal)) throw error;
        peer.close(error);
      }
    });
  }

  function connect(headers: Headers, agreed: Version, heartbeats: Heartbeats): void {
    const ownId = headers.get("client-id") || undefined;
    const clientID = ownId && shortenName(ownId);
    const connection = service.connect(peer, {
      clientID: clientID ?? randomUUID(),
      ownsClientID: clientID !== undefined,
      namesKinds: true,
      onEnd: (ending) => session?.end(ending),
    });
    let ackCount = 0;
    const createAckId = (): string => String(++ackCount);
    const destinations = new Destinations(connection);
    version = agreed;
    session = new Session({
      peer,
      connection,
      version,
      destinations,
      clientID,
      isDisconnecting: false,
      createAckId,
    });
    const requestId = headers.get("request-id") ?? headers.get("receipt");
    const answer = {
      version,
      session: ownId ?? connection.clientID,
      server: "SpanMQ",
      "heart-beat": `${heartbeats.toClient},${heartbeats.fromClient}`,
      "response-id": requestId,
      "receipt-id": requestId,
    };
    // No version escapes the headers of this frame.
    peer.write(encodeFrame("1.0", "CONNECTED", Object.entries(answer)));
    startHeartbeats(peer, heartbeats);
  }

  return {
    input: new FrameReader({
      limits: peer.limits,
      partial: peer.partial,
      getVersion: () => version,
      onFrame: (frame) => (session ? session.handle(frame) : logIn(frame)),
    }),
    // A STOMP client often reads one message at a time, and acknowledges it before the next.
    readsWhileCongested: true,
    writeClose(error) {
      if (error) peer.write(encodeError(version ?? "1.0", error));
    },
  };
}

function chooseVersion(headers: Headers): Version {
  const text = headers.get("accept-version") || "1.0";
  const offered = text.split(",").map((version) => version.trim());
  const version = versions.find((known) => offered.includes(known));
  if (version) return version;
  const problem = `the gateway speaks STOMP ${versions.join(", ")}, not ${quote(text)}`;
  throw new Violation("unsupported", problem);
}

function readHeartbeats(headers: Headers): Heartbeats {
  const text = headers.get("heart-beat") ?? "0,0";
  const [, fromClient, toClient] = /^(\d{1,9}) *, *(\d{1,9})$/.exec(text) ?? [];
  if (fromClient === undefined) {
    const rule = `heart-beat must be two numbers of milliseconds, such as 10000,10000, not ${quote(text)}`;
    throw new Violation("invalid-argument", rule);
  }
  const toClientMs = Number(toClient);
  return {
    fromClient: Number(fromClient),
    toClient: toClientMs && Math.max(toClientMs, minHeartbeatMs),
  };
}

/** A client that promises no heartbeats can be silent for any length of time, as with ActiveMQ. */
function startHeartbeats(peer: Peer, { fromClient, toClient }: Heartbeats): void {
  const timeoutMs = Math.max(2 * fromClient, peer.limits.idleTimeoutMs);
  peer.setIdleTimeout(fromClient > 0 ? timeoutMs : undefined);
  if (toClient === 0) return;
  const timer = setInterval(() => peer.isCongested() || peer.write(heartbeat), toClient / 2);
  void peer.closed.then(() => clearInterval(timer));
}
