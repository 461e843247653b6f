import { expect, test } from "vitest";
import type { NetworkConnector } from "../../../core/config/broker-config.ts";
import type { DemandGroup } from "../../../core/demand/demand.ts";
import { computeLinkDemand } from "../../../core/demand/link-demand.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import { brokerId } from "../../../core/ids.ts";
import { aGroup, aLinkFrom } from "../../support/a-connector.ts";

type Demand = Record<string, readonly DemandGroup[]>;

function aConsumer(origin: string, selector?: string) {
  if (!selector) return aGroup("", { origin, group: "priority 0" });
  return aGroup("", { origin, group: `priority 0 where ${selector}`, selectors: [selector] });
}

/** Returns what each broker publishes once the consumers' demand has crossed the network. */
function propagate(
  links: readonly NetworkConnector[],
  destination: string,
  consumers: readonly DemandGroup[],
  earlier: Demand = {},
) {
  const published = { ...earlier };
  for (let round = 0; round < 20; round += 1) {
    for (const broker of [..."abcd"].map(brokerId)) {
      const sources = links
        .filter(({ from }) => from === broker)
        .map((connector) => ({
          connector,
          groups: published[connector.to] ?? [],
          isStatic: false,
        }));
      const remote = computeLinkDemand(broker, toDestination(destination), sources, "publishing");
      const local = consumers.filter(({ origin }) => origin === broker);
      published[broker] = [...local, ...[...remote.values()].flat()];
    }
  }
  return published;
}

test.for([
  { destination: "topic://x", selector: "size > 2" },
  { destination: "topic://x", selector: undefined },
  { destination: "queue://x", selector: "size > 2" },
  { destination: "queue://x", selector: undefined },
])("a ring forgets a consumer of $destination with selector $selector", (consumer) => {
  const options = {
    consumerTTL: 3,
    suppressDuplicateTopicSubscriptions: false,
    suppressDuplicateQueueSubscriptions: false,
    conduitNetworkQueueSubscriptions: true,
  };
  const links = ["bc", "cd", "db", "ba", "ca", "da"].map(([from = "", to = ""]) =>
    aLinkFrom(from, to, options),
  );
  const { destination, selector } = consumer;
  const staying = aConsumer("a", "note = ' where '");
  const before = propagate(links, destination, [staying, aConsumer("b", selector)]);

  const after = propagate(links, destination, [staying], before);

  expect(after).toEqual(propagate(links, destination, [staying]));
});

test("a conduit publishes the selector of a subscriber that it merged, one hop past consumerTTL", () => {
  const links = ["ab", "bc", "cd"].map(([from = "", to = ""]) =>
    aLinkFrom(from, to, { consumerTTL: 2 }),
  );
  const consumers = [aConsumer("c", "near"), aConsumer("d", "note = ' where '")];

  const published = propagate(links, "topic://x", consumers);

  expect(published.a).toMatchObject([{ origin: "c", selectors: ["near", "note = ' where '"] }]);
});
