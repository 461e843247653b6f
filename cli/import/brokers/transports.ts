import { shell } from "../../../core/shell-command.ts";
import type { Draft, DraftBroker } from "../draft/draft.ts";
import { readAttribute, type XmlElement } from "../xml/xml.ts";

type Protocol = keyof typeof protocols;

interface Transport {
  readonly protocol: Protocol;
  readonly isSecure: boolean;
  readonly port: number;
}

/** The default ports are those of ActiveMQ and Amazon MQ. */
const protocols = {
  OpenWire: { flag: "--openwire-port", port: 61_616, securePort: 61_617 },
  STOMP: { flag: "--stomp-port", port: 61_613, securePort: 61_614 },
  AMQP: { flag: "--listen", port: 5_672, securePort: 5_671 },
};

const certificateAdvice =
  "the gateway does not check client certificates: give each client a login, or check them in a " +
  "proxy that ends TLS";

/** By the first word of a scheme, such as `stomp+nio+ssl`. */
const schemes = new Map<string, Protocol>([
  ["tcp", "OpenWire"],
  ["nio", "OpenWire"],
  ["ssl", "OpenWire"],
  ["auto", "OpenWire"],
  ["openwire", "OpenWire"],
  ["stomp", "STOMP"],
  ["amqp", "AMQP"],
]);

/**
 * Reports a broker's transport connectors, and returns the gateway commands that replace them. All
 * ports of a gateway share its TLS setting, so plain and secure connectors get one command each.
 */
export function suggestGateways({ report }: Draft, broker: DraftBroker): string[] {
  const served: Transport[] = [];
  for (const element of broker.transports) {
    const transport = readTransport(element);
    if (!transport) {
      report.add(element, "unsupported", "the gateway serves only OpenWire, STOMP and AMQP");
      continue;
    }
    const { protocol, isSecure } = transport;
    const first = served.find((each) => each.protocol === protocol && each.isSecure === isSecure);
    if (!first) served.push(transport);
    const { port } = first ?? transport;
    report.add(element, "changed", `${protocol} clients connect to a gateway, on port ${port}`);
    if (asksForClientCertificates(element)) report.add(element, "unsupported", certificateAdvice);
  }
  return [...Map.groupBy(served, ({ isSecure }) => isSecure)].map(([isSecure, transports]) =>
    [
      shell`spanmq gateway --broker ${broker.name}`,
      ...transports.map(({ protocol, port }) => `${protocols[protocol].flag} ${port}`),
      ...(isSecure ? ["--tls-cert cert.pem --tls-key key.pem"] : []),
    ].join(" "),
  );
}

/** ActiveMQ takes these options with or without the prefix `transport.`. */
function asksForClientCertificates(element: XmlElement): boolean {
  return /[?&.](need|want)ClientAuth=true\b/i.test(readAttribute(element, "uri") ?? "");
}

/** On Amazon MQ, a connector has no URI. Its name is its protocol, and it always uses TLS. */
function readTransport(element: XmlElement): Transport | undefined {
  const name = readAttribute(element, "name");
  const uri = (readAttribute(element, "uri") ?? `${name}+ssl://`).trim().toLowerCase();
  const [, scheme = "", authority = ""] = /^([\w+]+):\/\/([^/?]*)/.exec(uri) ?? [];
  const words = scheme.split("+");
  const protocol = schemes.get(words[0] ?? "");
  if (!protocol) return undefined;
  const isSecure = words.includes("ssl");
  const port = Number(/:(\d+)$/.exec(authority)?.[1]);
  const defaultPort = protocols[protocol][isSecure ? "securePort" : "port"];
  return { protocol, isSecure, port: port > 0 && port <= 65_535 ? port : defaultPort };
}
