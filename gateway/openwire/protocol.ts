import type { Service } from "../jms/service.ts";
import type { Protocol } from "../server/protocol.ts";
import type { PeerState } from "./peer/link.ts";
import type { SharedState } from "./session/session.ts";
import { TemporaryNames } from "./session/temporary-names.ts";
import { OpenWireWire } from "./wire.ts";

/** Serves the clients of ActiveMQ Classic, in OpenWire versions 10 to 12. */
export function createOpenWireProtocol(service: Service): Protocol {
  const shared: SharedState & PeerState = {
    service,
    // Every gateway has the same id, so ActiveMQ admits one of them for each connector.
    brokerId: `spanmq-${service.broker.context.config.network}`,
    links: new Map(),
    sessions: new Map(),
    temporaryNames: new TemporaryNames(),
  };
  return {
    name: "OpenWire",
    schemes: { plain: "tcp", tls: "ssl" },
    accept: (peer) => new OpenWireWire(shared, peer),
  };
}
