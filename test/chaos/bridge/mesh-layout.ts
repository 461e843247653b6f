import { markCoveredTopics, planMeshes } from "../../../core/config/bridge-mesh.ts";
import type { JmsBridge } from "../../../core/jms-bridge/jms-bridge.ts";
import { sha256 } from "../../support/hash.ts";
import { type Cell, getMode } from "../cells.ts";

export interface MeshLayout {
  readonly topics: readonly string[];
  readonly bridges: readonly MeshMember[];
}

export interface MeshMember {
  readonly from: string;
  readonly to: string;
  readonly settings: Omit<JmsBridge, "target" | "addMessageIDInHeader" | "failureRetryInterval">;
}

/**
 * Draws a ring of three or four topics with at least one shortcut, and plans its routes as a
 * deployment does. In a `mesh-claims` cell the bridges differ, which rules out fixed routes.
 */
export function drawMesh(cell: Cell, draw: (stream: string) => number): MeshLayout {
  const topics = ["a", "b", "c", "d"].slice(0, draw("topics") < 0.6 ? 3 : 4);
  const pairs = topics.flatMap((from, index) =>
    topics.flatMap((to) => {
      const isRequired = to === topics[(index + 1) % topics.length] || from + to === "ac";
      return isRequired || (to !== from && draw("shortcut") < 0.4) ? [{ from, to }] : [];
    }),
  );
  const usesClaims = cell.startsWith("mesh-claims.");
  const planned = pairs.map(({ from, to }, index) => ({
    name: `${from}-${to}`,
    source: { address: from, kind: "topic" },
    target: { address: to, kind: "topic" },
    qualityOfServiceMode: getMode(cell) as JmsBridge["qualityOfServiceMode"],
    // The claims of a bridge that is not durable expire, so that another bridge can take them over.
    isDurable: !usesClaims || draw("durable") < 0.5,
    ...(usesClaims && index === 0 && { selector: "absent IS NULL" }),
  }));
  const { coveredTopics, sharedTargets } = planMeshes(planned);
  const bridges = planned.map(({ source, target, isDurable, ...settings }) => {
    const route = {
      sourceId: source.address,
      targetId: target.address,
      coveredMarks: markCoveredTopics(coveredTopics.get(settings.name) ?? [], sha256),
      sharedTargetId: sharedTargets.flat().includes(settings.name) ? target.address : undefined,
    };
    return {
      from: source.address,
      to: target.address,
      settings: { ...settings, route, durable: isDurable },
    };
  });
  return { topics, bridges };
}
