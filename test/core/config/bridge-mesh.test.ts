import fc from "fast-check";
import { expect, test } from "vitest";
import { sha256 } from "../../../aws/crypto/keys.ts";
import { extendTrail, isEcho, toTrailMark } from "../../../core/jms-bridge/echo.ts";
import { aNetwork, parseValidNetwork } from "./parse.ts";

const prefix = "arn:aws:sns:us-east-1:123456789012:";
const sixBridges = ["ab", "ac", "ba", "bc", "ca", "cb"];

/** "ab" is the bridge from topic a to topic b. */
function parseBridges(names: readonly string[], changesToFirst: object = {}) {
  const jmsBridges = names.map((name, index) => ({
    name,
    qualityOfServiceMode: "DUPLICATES_OK",
    source: { arn: prefix + name[0] },
    target: { arn: prefix + name[1] },
    ...(index === 0 && changesToFirst),
  }));
  return parseValidNetwork(aNetwork({}, { jmsBridges }));
}

/** Publishes one message, and returns the topic of each copy. */
function publish({ jmsBridges }: ReturnType<typeof parseBridges>, topic: string): string[] {
  const copies = [{ topic, bridgeTrail: [] as readonly string[] }];
  for (const copy of copies) {
    for (const { name, coveredTopics } of jmsBridges) {
      const coveredMarks = coveredTopics?.map((id) => toTrailMark(id, sha256));
      const route = { sourceId: prefix + name[0], targetId: prefix + name[1], coveredMarks };
      if (name[0] !== copy.topic || isEcho(copy, route, sha256)) continue;
      copies.push({ topic: name.charAt(1), bridgeTrail: extendTrail(copy, route, sha256) });
    }
  }
  return copies.map((copy) => copy.topic).sort();
}

test("a ring with any further bridges delivers once to each topic", () => {
  const topics = [..."abcdef"];
  const pairs = topics.flatMap((from) => topics.flatMap((to) => (from === to ? [] : from + to)));
  const property = fc.property(fc.shuffledSubarray(pairs), (further) => {
    const network = parseBridges([...new Set([...further, "ad", "db", "bf", "fc", "ce", "ea"])]);
    for (const topic of topics) expect(publish(network, topic)).toEqual(topics);
  });
  fc.assert(property, { seed: 1, numRuns: 30 });
});

test.for(["ab bc ca", "ab ba ac ca", "ab ac bc"])("leaves %s unchanged", (names) => {
  expect(JSON.stringify(parseBridges(names.split(" ")))).not.toMatch(/covered|bridge-duplicates/);
});

test.for([
  ["the selectors differ", { selector: "a = 1" }],
  ["only some bridges are durable", { durable: false }],
  ["only some bridges are AT_MOST_ONCE", { qualityOfServiceMode: "AT_MOST_ONCE" }],
] as const)("keeps every route and warns if %s", ([why, changes]) => {
  const network = parseBridges(sixBridges, changes);
  expect(publish(network, "a")).toEqual([..."abbcc"]);
  expect(network.warnings).toContainEqual({
    warning: "bridge-duplicates",
    bridges: sixBridges,
    why,
  });
});
