import { parseDestination, toDestinationKey } from "../../destination/destination.ts";
import { getDurableId } from "../../destination/durable-queue.ts";
import type { KeyPath } from "../schema/network.ts";
import type { ConfigFault } from "./fault.ts";
import { asString, listKeys, readArray, readKey, readPath, readString } from "./raw-input.ts";

/** Finds destinations and consumers that a broker or `defaults` declares more than once. */
export function findDuplicateDeclarations(input: unknown): readonly ConfigFault[] {
  const brokerPaths = listKeys(readKey(input, "brokers")).map((id) => ["brokers", id]);
  return [["defaults"], ...brokerPaths].flatMap((parent) => {
    const entries = (list: string, getKey: (item: unknown) => string | undefined): Entry[] =>
      readArray(readPath(input, parent), list).map((item, i) => ({
        path: [...parent, list, i],
        value: item,
        key: getKey(item),
      }));
    return [
      ...findRepeats(
        entries("queues", (item) => parseDestinationKey(readName(item), "queue")),
        "is declared twice; remove one",
      ),
      ...findRepeats(
        entries("topics", (item) => parseDestinationKey(readName(item), "topic")),
        "is declared twice; remove one",
      ),
      ...findRepeats(
        entries("consumers", getConsumerKey),
        "has the same destination, priority and selector as an earlier " +
          "consumer; raise that entry's count instead",
      ),
      ...findRepeats(
        entries("consumers", getDurableKey),
        "has the same clientID and subscriptionName as an earlier consumer; rename one",
      ),
    ];
  });
}

interface Entry {
  readonly path: KeyPath;
  readonly value: unknown;
  /** Entries with equal keys are duplicates. An entry without a key is skipped. */
  readonly key: string | undefined;
}

function findRepeats(entries: readonly Entry[], must: string): ConfigFault[] {
  return [...Map.groupBy(entries, ({ key }) => key)]
    .flatMap(([key, group]) => (key === undefined ? [] : group.slice(1)))
    .map(({ path, value }) => ({ fault: "invalid", path, value, must }));
}

function readName(item: unknown): string | undefined {
  return asString(item) ?? readString(item, "name");
}

function parseDestinationKey(
  text: string | undefined,
  kind: "queue" | "topic",
): string | undefined {
  const destination = text === undefined ? undefined : parseDestination(text, kind);
  return destination === undefined || "fault" in destination
    ? undefined
    : toDestinationKey(destination);
}

/** Skips durable subscriptions, because `getDurableKey` compares those by name. */
function getConsumerKey(consumer: unknown): string | undefined {
  const key = parseDestinationKey(readString(consumer, "destination"), "queue");
  const priority = readKey(consumer, "priority") ?? 0;
  const isDurable = getDurableKey(consumer) !== undefined;
  return isDurable || key === undefined || typeof priority !== "number"
    ? undefined
    : [key, priority, readString(consumer, "selector")].join(" ");
}

function getDurableKey(consumer: unknown): string | undefined {
  const clientID = readString(consumer, "clientID");
  const name = readString(consumer, "subscriptionName");
  return clientID === undefined || name === undefined
    ? undefined
    : getDurableId({ clientID, subscriptionName: name });
}
