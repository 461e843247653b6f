import { encodeId, maxCombinedIdLength } from "../../destination/physical-name.ts";
import { idPattern } from "../../ids.ts";
import { idRule, type KeyPath } from "../schema/network.ts";
import { describeDiscovery } from "./discovery-uri.ts";
import { type ConfigFault, describePath, invalidValue, unknownBroker } from "./fault.ts";
import type { EditDistance } from "./nearest-name.ts";
import type { Outline, OutlinedConnector } from "./outline.ts";

/** Checks broker names, the brokers that connectors refer to, and duplicate connector names. */
export function validateTopology(outline: Outline, distance: EditDistance): readonly ConfigFault[] {
  return [
    ...validateNames(outline),
    ...outline.connectors.flatMap((connector) =>
      validateEnds(connector, outline.brokers, distance),
    ),
    ...findDuplicateConnectorNames(outline.connectors),
  ];
}

function validateNames({ network, brokers }: Outline): ConfigFault[] {
  const maxLength = maxCombinedIdLength - encodeId(network).length;
  if (maxLength < 1)
    return [
      invalidValue(
        ["network"],
        network,
        `must have at most ${maxCombinedIdLength - 1} characters ('_' counts as ` +
          "two), because it is part of every AWS resource name",
      ),
    ];
  const byLowerCase = Map.groupBy(brokers, (id) => id.toLowerCase());
  return brokers.flatMap((id) => {
    const path = ["brokers", id];
    if (!idPattern.test(id)) return [invalidValue(path, id, idRule + suggestId(id))];
    if (encodeId(id).length > maxLength)
      return [
        invalidValue(
          path,
          id,
          `must have at most ${maxLength} characters (${maxCombinedIdLength} ` +
            "together with the network name; '_' counts as two)",
        ),
      ];
    const first = byLowerCase.get(id.toLowerCase())?.[0];
    if (first === id) return [];
    const problem = `differs from broker "${first}" only in case, which IAM role names ignore`;
    return [invalidValue(path, id, `${problem}; rename one`)];
  });
}

function suggestId(id: string): string {
  const words = id.slice(0, maxCombinedIdLength).match(/[A-Za-z0-9]+/g);
  return words ? `, such as \`${words.join("-")}\`` : "";
}

function validateEnds(
  { from, to, ends }: OutlinedConnector,
  brokers: readonly string[],
  distance: EditDistance,
): ConfigFault[] {
  // A colon suggests an ActiveMQ URI, such as tcp://host:61616, in place of a broker name.
  if (to.includes(":")) return [invalidValue(ends.path, ends.value, describeDiscovery(to))];
  const unknown = [...new Set([from, to])].filter((broker) => !brokers.includes(broker));
  if (unknown.length > 0)
    return unknown.map((broker) => unknownBroker(ends, broker, brokers, distance));
  return from === to
    ? [invalidValue(ends.path, ends.value, "must connect two different brokers")]
    : [];
}

/** A connector's name must be unique on its broker. A duplex connector uses it on both brokers. */
function findDuplicateConnectorNames(connectors: readonly OutlinedConnector[]): ConfigFault[] {
  const faults: ConfigFault[] = [];
  const firstPaths = new Map<string, KeyPath>();
  for (const { path, name, from, to, duplex } of connectors) {
    // `validateEnds` reports a connector from a broker to itself.
    if (from === to) continue;
    for (const owner of duplex ? [from, to] : [from]) {
      const key = `${owner}:${name}`;
      const firstPath = firstPaths.get(key);
      if (firstPath === undefined) {
        firstPaths.set(key, path);
        continue;
      }
      const subject = owner === from ? "" : "the other direction of this duplex connector ";
      const message =
        `${subject}is a second connector named "${name}" on broker ${owner}, ` +
        `after ${describePath(firstPath)}; rename one`;
      faults.push(invalidValue(path, name, message));
    }
  }
  return faults;
}
