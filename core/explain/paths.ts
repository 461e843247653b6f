import { canForward } from "../config/connector-filter.ts";
import type { BrokerId } from "../ids.ts";
import { type FlowQuestion, getLinkFacts, type Path } from "./facts.ts";

/**
 * Lists the paths without loops to each broker, usable or not. Those with the fewest closed links
 * come first, and the shortest among them. A mesh has too many paths to list, so only the best
 * `width` are kept for each broker and length.
 */
export function listPaths(
  question: FlowQuestion,
  width: number,
): ReadonlyMap<BrokerId, readonly Path[]> {
  const { from, connectors, message } = question;
  const outgoing = Map.groupBy(connectors, (connector) => connector.from);
  const closed = new Set(
    connectors.filter(
      (connector) =>
        !canForward(connector, message.destination) || getLinkFacts(question, connector).outage,
    ),
  );
  const getEnd = (path: Path): BrokerId => path.at(-1)?.to ?? from;
  const countClosed = (path: Path): number => path.filter((hop) => closed.has(hop)).length;
  const byClosedLinks = (a: Path, b: Path): number => countClosed(a) - countClosed(b);

  function extend(path: Path): Path[] {
    return (outgoing.get(getEnd(path)) ?? [])
      .filter(({ to }) => to !== from && !path.some((hop) => hop.to === to))
      .map((next) => [...path, next]);
  }

  const paths: Path[] = [];
  for (let longest: Path[] = [[]]; longest.length > 0;) {
    paths.push(...longest);
    const byEnd = Map.groupBy(longest.flatMap(extend).sort(byClosedLinks), getEnd);
    longest = [...byEnd.values()].flatMap((alternatives) => alternatives.slice(0, width));
  }
  return Map.groupBy(paths.sort(byClosedLinks), getEnd);
}
