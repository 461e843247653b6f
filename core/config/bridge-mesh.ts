// A mesh is a loop of bridges with several routes from one destination to another. A message's
// trail stops it from returning, but each further route would deliver a duplicate.
//
// If all routes are equivalent, the bridges that read a topic divide the other topics among
// themselves, by shortest route. Each adds the topics that the others cover to the trail, so later
// bridges drop its message as an echo. Otherwise the bridges that share a target claim each message
// in one store, which costs a write.

import { toTrailMark } from "../message/bridge-trail.ts";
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
  /**
   * Set if the address stands for a destination on several linked brokers. `partly` means that some
   * of its messages cannot reach all of them.
   */
  readonly linked?: "fully" | "partly" | undefined;
}

interface MeshPlan {
  /** By bridge name, the addresses that its source's messages reach through other bridges. */
  readonly coveredTopics: Map<string, readonly string[]>;
  /** The names of each group of bridges that must claim messages, because they share a target. */
  readonly sharedTargets: string[][];
  /** The meshes in which a partly linked queue can still get a message once per route. */
  readonly unresolved: UnresolvedMesh[];
}

export interface UnresolvedMesh {
  readonly bridges: readonly string[];
  readonly why: string;
}

/** The covered topics must fit in a trail and in a Lambda function's environment. */
export const maxMeshTopics = 16;

export const partlyLinked =
  "links carry the target between only some of its brokers, or only one way";

export function planMeshes(bridges: readonly MeshBridge[]): MeshPlan {
  const plan: MeshPlan = { coveredTopics: new Map(), sharedTargets: [], unresolved: [] };
  // Names decide between routes of equal length, so that reordering a file changes nothing.
  const sorted = bridges.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  for (const mesh of findLoops(sorted).filter(hasParallelRoutes)) {
    if (hasEquivalentRoutes(mesh)) {
      for (const bridge of mesh) plan.coveredTopics.set(bridge.name, listCovered(bridge, mesh));
      continue;
    }
    for (const group of Map.groupBy(mesh, ({ target }) => target.address).values()) {
      const names = group.map(({ name }) => name);
      if (names.length < 2) continue;
      plan.sharedTargets.push(names);
      if (group.some(({ target }) => target.kind === "queue" && target.linked === "partly"))
        plan.unresolved.push({ bridges: names, why: partlyLinked });
    }
  }
  return plan;
}

/** Converts addresses to the short form that a trail holds. */
export function markCoveredTopics(addresses: readonly string[], hash: Hash): string[] {
  return addresses.map((address) => toTrailMark(address, hash));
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

/** True if a topic's message can meet its duplicate. A queue gives a message to only one bridge. */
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
function hasEquivalentRoutes(mesh: readonly MeshBridge[]): boolean {
  function countDistinct(read: (bridge: MeshBridge) => unknown): number {
    return new Set(mesh.map(read)).size;
  }
  const changedByBridges = /JMS(MessageID|Timestamp|Destination)|_MSG_ID_LIST/;
  return (
    mesh.every(({ source }) => source.kind === "topic" && source.linked === undefined) &&
    mesh.every(({ selector = "" }) => !changedByBridges.test(selector)) &&
    countDistinct(({ selector }) => selector) === 1 &&
    countDistinct(({ isDurable }) => isDurable) === 1 &&
    countDistinct(({ qualityOfServiceMode }) => qualityOfServiceMode === "AT_MOST_ONCE") === 1 &&
    countDistinct(({ source, target }) => `${source.address} ${target.address}`) === mesh.length &&
    countDistinct(({ source }) => source.address) <= maxMeshTopics
  );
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
