import { isIPv6 } from "node:net";
import { createAmqpProtocol } from "../amqp/protocol.ts";
import type { Service } from "../jms/service.ts";
import { createOpenWireProtocol } from "../openwire/protocol.ts";
import type { GatewayOptions, ListenerSettings } from "../options.ts";
import type { Listener } from "../server/listener.ts";
import type { Protocol } from "../server/protocol.ts";
import { createStompProtocol } from "../stomp/protocol.ts";

type Ports = Pick<GatewayOptions, "openwirePort" | "stompPort"> & { readonly port: number };

interface Endpoints {
  readonly url: string;
  readonly port: number;
  readonly openwireUrl: string | undefined;
  readonly openwirePort: number | undefined;
  readonly stompUrl: string | undefined;
  readonly stompPort: number | undefined;
}

const protocols: Record<keyof Ports, (service: Service) => Protocol> = {
  port: createAmqpProtocol,
  openwirePort: createOpenWireProtocol,
  stompPort: createStompProtocol,
};

/** Opens the AMQP port, and each other port that the settings ask for. */
export async function listenOnPorts(
  listener: Listener,
  service: Service,
  settings: ListenerSettings & Ports,
): Promise<Endpoints> {
  const host = isIPv6(settings.host) ? `[${settings.host}]` : settings.host;

  async function listen(option: keyof Ports): Promise<{ url: string; port: number }> {
    const protocol = protocols[option](service);
    const port = await listener.listen(protocol, settings[option] ?? 0);
    const scheme = protocol.schemes[settings.secureContext ? "tls" : "plain"];
    return { url: `${scheme}://${host}:${port}`, port };
  }

  const amqp = await listen("port");
  const openwire = settings.openwirePort === undefined ? undefined : await listen("openwirePort");
  const stomp = settings.stompPort === undefined ? undefined : await listen("stompPort");
  return {
    ...amqp,
    openwireUrl: openwire?.url,
    openwirePort: openwire?.port,
    stompUrl: stomp?.url,
    stompPort: stomp?.port,
  };
}
