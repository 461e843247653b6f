import { expect, test } from "vitest";
import { serializeSharedConfig } from "../../../core/config/broker-config.ts";
import { getBrokerConfig } from "../../../core/config/network.ts";
import { brokerId } from "../../../core/ids.ts";
import { listFaults, parseValidNetwork } from "./parse.ts";

const queue = "queue://orders.fifo";

function aBroker(policy: object = {}, rest: object = {}) {
  const destinationPolicies = [{ destination: queue, home: "us", ...policy }];
  return { queues: ["orders.fifo"], destinationPolicies, ...rest };
}

function aNetwork({
  us = aBroker(),
  eu = aBroker(),
  ap = aBroker(),
  links = ["us <-> eu", "us <-> ap"] as readonly unknown[],
}: Record<string, object>) {
  return {
    network: "shop",
    brokers: {
      us: { region: "us-east-1", ...us },
      eu: { region: "eu-west-1", ...eu },
      ap: { region: "ap-south-1", ...ap },
    },
    links,
  };
}

function getConfig(variation: Record<string, object>, broker = "us") {
  return getBrokerConfig(parseValidNetwork(aNetwork(variation)), brokerId(broker));
}

const consumers = [{ destination: queue }];
const longChain = [{ link: "us <-> eu", networkTTL: 2 }, "eu <-> ap"];

test.for([
  [{ us: aBroker({ home: "usa" }) }, 'there is no broker "usa"; did you mean `us`?'],
  [{ us: {} }, "add it to `brokers.us.queues`"],
  [{ eu: aBroker({ home: "eu" }) }, "must name the same home, but eu names eu"],
  [{ eu: { queues: ["orders.fifo"] } }, "must name the same home, but eu names none"],
  [{ links: ["us <-> eu", "us -> ap"] }, "ap has no route"],
  [{ links: ["us <-> eu", { link: "us <-> ap", removed: true }] }, "ap has no route"],
  [{ links: ["us <-> eu", { link: "us <-> ap", excludedDestinations: [queue] }] }, "ap has no"],
  [{ eu: {}, links: longChain }, "ap has no route"],
  [{ links: ["us <-> eu", "eu <-> ap"] }, "raise networkTTL to 2 on the link from eu to us"],
  [{ us: aBroker({ standby: "eu" }), ap: aBroker({ standby: "us" }) }, "but ap names us"],
  [
    { eu: aBroker({ standby: "us" }), links: ["eu -> us", "us <-> ap"] },
    "add a link from us to eu",
  ],
  [
    { us: aBroker({ standby: "eu" }), eu: aBroker({}, { account: "210987654321" }) },
    "choose a standby in the home's account",
  ],
  [{ eu: aBroker({}, { consumers }) }, "move it to us, or use the SpanMQ client at eu"],
  [{ us: aBroker({}, { consumers: [{ destination: queue, selector: "a = 1" }] }) }, "a selector"],
] as const)("refuses a home with %j", ([variation, reason]) => {
  const faults = listFaults(aNetwork(variation));
  expect(faults).toEqual([expect.stringContaining(reason)]);
  expect(faults[0]).toContain(".destinationPolicies.0.home`");
});

test.for([
  { ap: {} },
  { links: ["eu -> us", "ap -> us"] },
  { links: longChain },
  { us: aBroker({ standby: "eu" }, { consumers }), eu: aBroker({ standby: "us" }, { consumers }) },
])("accepts a home with %j", (variation) => {
  expect(listFaults(aNetwork(variation))).toEqual([]);
});

test("gives each broker its shortest route, and the home a route to its standby", () => {
  const us = aBroker({ standby: "eu" });
  const { homes } = getConfig({ us, links: [...longChain, "ap -> us"] });
  expect(homes).toMatchObject([{ name: "orders.fifo", home: "us", standby: "eu" }]);
  expect(homes?.[0]?.routes.map(({ from, to }) => `${from}>${to}`)).toEqual([
    "ap>us",
    "eu>us",
    "us>eu",
  ]);
});

test("ignores the key for standard queues and topics", () => {
  const destinationPolicies = ["queue://>", "topic://>"].map((destination) => ({
    destination,
    home: "us",
  }));
  const eu = { queues: ["orders"], topics: ["prices.fifo"], destinationPolicies };
  expect(getConfig({ us: {}, eu, ap: {} }, "eu")).not.toHaveProperty("homes");
});

test("makes brokers that were deployed with different homes report a different digest", () => {
  const atEu = aBroker({ home: "eu" });
  const links = ["us <-> eu"];
  const digest = serializeSharedConfig(getConfig({ ap: {}, links }));
  expect(serializeSharedConfig(getConfig({ ap: {}, links }, "eu"))).toBe(digest);
  expect(serializeSharedConfig(getConfig({ us: atEu, eu: atEu, ap: {}, links }))).not.toBe(digest);
});

test("does not warn that a protected home could forward its queue to another broker", () => {
  const { warnings } = parseValidNetwork(aNetwork({ us: aBroker({ standby: "eu" }) }));
  expect(warnings.map(({ warning }) => warning)).not.toContain("unprotected-receiver");
});
