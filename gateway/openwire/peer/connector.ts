// The settings of an ActiveMQ network connector, and which destinations they let cross.

import { advisoryPrefix } from "../../../core/destination/advisory-topic.ts";
import { splitComposite } from "../../../core/destination/composite.ts";
import type { Destination } from "../../../core/destination/destination.ts";
import { intersectFilters } from "../../../core/destination/overlap.ts";
import type { CommandOf } from "../codec/commands.ts";

interface Listed extends Destination {
  readonly isForcedDurable: boolean;
}

export interface Connector {
  readonly brokerName: string;
  readonly name: string;
  readonly isDuplex: boolean;
  /** False for a `staticBridge`, which exchanges no advisories. */
  readonly followsDemand: boolean;
  readonly carriesReplies: boolean;
  /** True with `conduitSubscriptions="false"`. Otherwise ActiveMQ ignores a network's selectors. */
  readonly carriesSelectors: boolean;
  readonly prefetchSize: number;
  /** That of the peer's consumers in SpanMQ. */
  readonly priority: number;
  readonly consumerTtl: number;
  /** The lower of `consumerTTL` and `messageTTL`. */
  readonly networkTtl: number;
  readonly excluded: readonly Destination[];
  readonly staticallyIncluded: readonly Listed[];
  /** Empty if every destination is included. */
  readonly included: readonly Destination[];
  readonly warnings: readonly string[];
}

/** Each option, with the value at which it would make a difference. */
const ignoredOptions = {
  conduitNetworkQueueSubscriptions: "true",
  suppressDuplicateQueueSubscriptions: "true",
  syncDurableSubs: "true",
  useVirtualDestSubs: "true",
  useCompression: "true",
};

/** The properties include the connector's password, so no error may quote them. */
export function parseConnector(info: CommandOf<"BrokerInfo">): Connector {
  const properties = parseProperties(info.networkProperties ?? "");
  const readNumber = (key: string, fallback: number): number =>
    /^-?\d{1,9}$/.test(properties.get(key) ?? "") ? Number(properties.get(key)) : fallback;
  const staticallyIncluded = parseList(properties.get("staticallyIncludedDestinations"));
  const dynamic = parseList(properties.get("dynamicallyIncludedDestinations"));
  const followsDemand = properties.get("staticBridge") !== "true";
  const hasLowPriority = properties.get("decreaseNetworkConsumerPriority") === "true";
  const readTtl = (key: string): number =>
    readNumber(key, 1) < 0 ? Number.POSITIVE_INFINITY : readNumber(key, 1);
  const warnings = Object.entries(ignoredOptions)
    .filter(([key, value]) => properties.get(key) === value)
    .map(([key, value]) => `the gateway ignores the connector's ${key}="${value}"`);
  if (dynamic.some(({ isForcedDurable }) => isForcedDurable))
    warnings.push("the gateway ignores forceDurable in dynamicallyIncludedDestinations");
  return {
    brokerName: info.brokerName ?? "",
    name: properties.get("name") ?? "NC",
    isDuplex: info.isDuplex,
    followsDemand,
    carriesReplies:
      info.isDuplex && followsDemand && properties.get("bridgeTempDestinations") !== "false",
    carriesSelectors: properties.get("conduitSubscriptions") === "false",
    prefetchSize: Math.max(1, readNumber("prefetchSize", 1_000)),
    priority: hasLowPriority ? readNumber("consumerPriorityBase", -5) : 0,
    consumerTtl: readTtl("consumerTTL"),
    networkTtl: Math.min(readTtl("consumerTTL"), readTtl("messageTTL")),
    excluded: parseList(properties.get("excludedDestinations")),
    staticallyIncluded,
    included: dynamic.length > 0 ? [...dynamic, ...staticallyIncluded] : [],
    warnings,
  };
}

/** Returns the parts of a name, pattern or composite that the connector carries. */
export function selectCarried(connector: Connector, destination: Destination): Destination[] {
  const { included, excluded } = connector;
  const parts =
    included.length > 0
      ? included.flatMap((filter) => intersectFilters(filter, destination))
      : splitComposite(destination);
  return parts.filter(
    (part) =>
      (part.kind === "queue" || part.kind === "topic") &&
      !part.name.startsWith(advisoryPrefix) &&
      !excluded.some((filter) => covers(filter, part)),
  );
}

export function covers(filter: Destination, destination: Destination): boolean {
  return intersectFilters(filter, destination)[0]?.name === destination.name;
}

export function overlaps(first: Destination, second: Destination): boolean {
  return intersectFilters(first, second).length > 0;
}

/** Reads what Java's `Properties.store` writes: one escaped `key=value` on each line. */
function parseProperties(text: string): Map<string, string> {
  const entries = [...text.matchAll(/^(\w+)=(.*)$/gm)].map(
    ([, key = "", value = ""]) =>
      [key, value.replace(/\\(u[\da-f]{4}|.)/gi, decodeEscape)] as const,
  );
  return new Map(entries);
}

function decodeEscape(_: string, code: string): string {
  return code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : code;
}

/** Reads a text such as `[queue://a,b, topic://c?forceDurable=true]`. */
function parseList(text = ""): Listed[] {
  const entries = text.replace(/^\[|\]$/g, "").split(/,\s*(?=(?:queue|topic):\/\/)/);
  return entries.flatMap((entry) => {
    const [, kind, name, options = ""] = /^(queue|topic):\/\/([^?]+)(.*)/.exec(entry.trim()) ?? [];
    if (name === undefined) return [];
    const isForcedDurable = kind === "topic" && options.includes("forceDurable=true");
    return splitComposite({ kind: kind === "topic" ? kind : "queue", name }).map((part) => ({
      ...part,
      isForcedDurable,
    }));
  });
}
