import { shell } from "../../../core/shell-command.ts";
import type { Draft, DraftBroker } from "../draft/draft.ts";
import type { Link } from "./directions.ts";
import { listBrokerGroups } from "./topology.ts";

/** Warns where one ActiveMQ broker has probably become two brokers of the network. */
export function warnOfDuplicateBrokers(draft: Draft): string[] {
  const groups = listBrokerGroups(draft);
  const brokers = groups.flatMap((group) => group.brokers);
  const links = groups.flatMap((group) => group.links);
  const imported = brokers.filter(({ element }) => element);
  return [
    ...warnOfSharedNames(imported),
    ...warnOfFragments(imported, links),
    ...brokers.flatMap((peer) => warnOfUnknownAddress(peer, imported, links)),
  ];
}

function warnOfSharedNames(imported: readonly DraftBroker[]): string[] {
  return [...Map.groupBy(imported, ({ writtenName }) => writtenName)]
    .filter(([writtenName, brokers]) => writtenName !== undefined && brokers.length > 1)
    .map(
      ([, brokers]) =>
        `${brokers.map(({ name }) => name).join(", ")} have the same name in the XML; if they are ` +
        "one broker, such as an active/standby pair, import one file with all its settings",
    );
}

function warnOfFragments(imported: readonly DraftBroker[], links: readonly Link[]): string[] {
  const files = imported
    .filter(({ element }) => element?.name !== "broker")
    .filter((part) => imported.some((other) => other !== part && !areLinked(part, other, links)))
    .map(({ element }) => element?.file);
  if (files.length === 0) return [];
  return [
    `fragments (${files.join(", ")}) are imported as separate brokers; if several files describe ` +
      "one broker, merge them into one <broker> element",
  ];
}

/** An address that matches no file may belong to a file that no connector names. */
function warnOfUnknownAddress(
  peer: DraftBroker,
  imported: readonly DraftBroker[],
  links: readonly Link[],
): string[] {
  const { unknownAddress: address } = peer;
  if (address === undefined) return [];
  const names = imported
    .filter((broker) => !areLinked(broker, peer, links))
    .map(({ name }) => name)
    .filter((name) => !links.some(({ ends: [, to] }) => to === name));
  if (names.length === 0) return [];
  return [
    `${address} matches no file, so it and ${names.join(" or ")} may be one broker; if so, the ` +
      "links and the advice for the old brokers are wrong: import again with " +
      shell`--peer ${address}=${names.length === 1 ? names.join() : "BROKER"}`,
  ];
}

function areLinked(a: DraftBroker, b: DraftBroker, links: readonly Link[]): boolean {
  return links.some(({ ends }) => ends.includes(a.name) && ends.includes(b.name));
}
