import { expect, test } from "vitest";
import { importXml, listEntries } from "./support.ts";

const tls = "--tls-cert cert.pem --tls-key key.pem";

function importTransports(attributes: readonly string[]) {
  const connectors = attributes.map((text) => `\n<transportConnector ${text}/>`).join("");
  return importXml(
    `<broker brokerName="us"><transportConnectors>${connectors}</transportConnectors></broker>`,
  );
}

const withUri = (uri: string) => `uri="${uri}"`;

test.for([
  [[], []],
  [["tcp://0.0.0.0:61620?maximumConnections=1000"], ["--openwire-port 61620"]],
  [
    ["NIO://[::1]:1", "amqp://0.0.0.0:5673", "stomp+nio://host:3"],
    ["--openwire-port 1 --listen 5673 --stomp-port 3"],
  ],
  [
    ["tcp://host:1", "auto+nio+ssl://host:2", "stomp+ssl://host"],
    ["--openwire-port 1", `--openwire-port 2 --stomp-port 61614 ${tls}`],
  ],
  [["tcp://host:0", "stomp://host:99999"], ["--openwire-port 61616 --stomp-port 61613"]],
  [["tcp://user:1234@host?password=a:5678"], ["--openwire-port 61616"]],
  [["mqtt://host:1883", "ws://host:61614", "vm://local", "constructor://x", "61616"], []],
] as const)("suggests gateways for %j", ([uris, flags]) => {
  expect(importTransports(uris.map(withUri)).gatewayCommands).toEqual(
    flags.map((text) => `spanmq gateway --broker us ${text}`),
  );
});

test("reads Amazon MQ's connector, which has only a name", () => {
  expect(importTransports(['name="openwire"']).gatewayCommands).toEqual([
    `spanmq gateway --broker us --openwire-port 61617 ${tls}`,
  ]);
});

test("reports the port of each connector's clients, or that they have none", () => {
  const result = importTransports(["tcp://a:1", "nio://a:2", "mqtt://a:3"].map(withUri));
  expect(listEntries(result).split("\n").slice(-3)).toEqual([
    "2 changed transportConnector: OpenWire clients connect to a gateway, on port 1",
    "3 changed transportConnector: OpenWire clients connect to a gateway, on port 1",
    "4 unsupported transportConnector: the gateway serves only OpenWire, STOMP and AMQP",
  ]);
});

test.for([
  ["ssl://a:1?needClientAuth=true", true],
  ["amqp+ssl://a:1?x=1&amp;transport.needClientAuth=true", true],
  ["ssl://a:1?wantClientAuth=TRUE", true],
  ["ssl://a:1?needClientAuth=false", false],
] as const)("says whether %s loses its client certificates", ([uri, isReported]) => {
  const entries = listEntries(importTransports([withUri(uri)]));
  expect(/unsupported .*does not check client certificates/.test(entries)).toBe(isReported);
  expect(entries).toContain("clients connect to a gateway");
});
