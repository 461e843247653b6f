// A mesh is a loop of bridges with several routes from one topic to another. A message's trail
// stops it from returning, but each route would deliver a copy. The bridges that read a topic
// therefore divide the other topics among themselves, by shortest route. Each adds the topics that
// the others cover to the trail, so later bridges drop its copy as an echo. This needs no store.

import { toTrailMark } from "../jms-bridge/echo.ts";
import type { Hash } from "../message/message.ts";

export interface MeshBridge {
  readonly name: string;
  readonly source: MeshEnd;
  readonly target: MeshEnd;
  readonly qualityOfServiceMode: string;
  readonly isDurable: boolean;
  readonly selector?: string | undefined;
}

export interface MeshEnd {
  readonly address: string;
  readonly kind?: string | undefined;
  /** True if the address stands for a destination on several linked brokers. */
  readonly isLinked?: boolean;
}

interface MeshPlan {
  /** By bridge name, the addresses that its source's messages reach through other bridges. */
  readonly coveredTopics: Map<string, readonly string[]>;
  /** The meshes that still deliver one copy per route. */
  readonly unresolved: UnresolvedMesh[];
}

export interface UnresolvedMesh {
  readonly bridges: readonly string[];
  readonly why: string;
}

/** The covered topics must fit in a trail and in a Lambda function's environment. */
export const maxMeshTopics = 16;

export function planMeshes(bridges: readonly MeshBridge[]): MeshPlan {
  const plan: MeshPlan = { coveredTopics: new Map(), unresolved: [] };
  // Names decide between routes of equal length, so that reordering a file changes nothing.
  const sorted = bridges.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  for (const mesh of findLoops(sorted).filter(hasParallelRoutes)) {
    const why = findObstacle(mesh);
    if (why) plan.unresolved.push({ bridges: mesh.map(({ name }) => name), why });
    else for (const bridge of mesh) plan.coveredTopics.set(bridge.name, listCovered(bridge, mesh));
  }
  return plan;
}

/** Converts addresses to the short form that a trail holds. */
export function markCoveredTopics(addresses: readonly string[], hash: Hash): string[] {
  return addresses.map((address) => toTrailMark(address, hash));
}

export function describeUnresolvedMesh({ bridges, why }: UnresolvedMesh): string {
  return (
    `jmsBridges ${bridges.join(", ")}: a destination can get each message more than once, ` +
    `over different routes. SpanMQ cannot choose one route, because ${why}. ` +
    "Change that, or arrange the bridges as a ring or a star"
  );
}

function findLoops(bridges: readonly MeshBridge[]): MeshBridge[][] {
  const routes = new Map(bridges.map((bridge) => [bridge, findFirstHops(bridge.target, bridges)]));
  function leadsTo(from: MeshBridge, to: MeshBridge): boolean {
    return routes.get(from)?.has(to.source.address) ?? false;
  }
  return bridges.flatMap((bridge) => {
    const loop = bridges.filter((other) => leadsTo(bridge, other) && leadsTo(other, bridge));
    return loop[0] === bridge ? [loop] : [];
  });
}

/** True if two copies of a topic's message can meet. A queue gives a message to only one bridge. */
function hasParallelRoutes(loop: readonly MeshBridge[]): boolean {
  const topics = loop.flatMap(({ source }) => (source.kind === "topic" ? source.address : []));
  return [...new Set(topics)].some((topic) => {
    const onward = loop.filter(({ target }) => target.address !== topic);
    const reached = onward
      .filter(({ source }) => source.address === topic)
      .flatMap(({ target }) => [...findFirstHops(target, onward).keys()]);
    return new Set(reached).size < reached.length;
  });
}

/** A route may be closed only if the chosen one carries every message just as reliably. */
function findObstacle(mesh: readonly MeshBridge[]): string | undefined {
  function countDistinct(read: (bridge: MeshBridge) => unknown): number {
    return new Set(mesh.map(read)).size;
  }
  if (mesh.some(({ source }) => source.kind !== "topic")) return "the loop includes a queue";
  if (mesh.some(({ source }) => source.isLinked)) return "links carry one of the topics too";
  if (countDistinct(({ selector }) => selector) > 1) return "the selectors differ";
  if (
    mesh.some(({ selector = "" }) =>
      /JMS(MessageID|Timestamp|Destination)|_MSG_ID_LIST/.test(selector),
    )
  )
    return "the selector tests a value that bridges change";
  if (countDistinct(({ isDurable }) => isDurable) > 1) return "only some bridges are durable";
  if (countDistinct(({ qualityOfServiceMode }) => qualityOfServiceMode === "AT_MOST_ONCE") > 1)
    return "only some bridges are AT_MOST_ONCE";
  if (countDistinct(({ source, target }) => `${source.address} ${target.address}`) < mesh.length)
    return "two bridges have the same source and target";
  if (countDistinct(({ source }) => source.address) > maxMeshTopics)
    return `the loop has more than ${maxMeshTopics} topics`;
  return undefined;
}

function listCovered(bridge: MeshBridge, mesh: readonly MeshBridge[]): string[] {
  return [...findFirstHops(bridge.source, mesh)]
    .filter(([, firstHop]) => firstHop !== undefined && firstHop !== bridge)
    .map(([address]) => address);
}

/** Maps each reachable address to the first bridge of its shortest route. The start has none. */
function findFirstHops(
  start: MeshEnd,
  bridges: readonly MeshBridge[],
): Map<string, MeshBridge | undefined> {
  const firstHops = new Map<string, MeshBridge | undefined>([[start.address, undefined]]);
  for (const [address, firstHop] of firstHops) {
    for (const bridge of bridges) {
      if (bridge.source.address === address && !firstHops.has(bridge.target.address))
        firstHops.set(bridge.target.address, firstHop ?? bridge);
    }
  }
  return firstHops;
}
