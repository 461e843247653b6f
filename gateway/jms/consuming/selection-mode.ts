import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import { splitComposite } from "../../../core/destination/composite.ts";
import type { Destination } from "../../../core/destination/destination.ts";
import { isFifo } from "../../../core/destination/fifo.ts";
import { isPattern } from "../../../core/destination/filter.ts";
import { listSources } from "../../../core/destination/virtual.ts";
import { readCorrelationIds } from "./selector-text.ts";

/** The links of a `Selection` have the same selector, or each has its own correlation ids. */
export type SelectionMode = "selector" | "correlation-ids";

/**
 * Returns nothing for a queue consumer whose selector must not change: it reads the shared queue,
 * or a change would move FIFO groups.
 */
export function findSelectionMode(
  config: BrokerConfig,
  destination: Destination,
  selector: string | undefined,
): SelectionMode | undefined {
  const parts = splitComposite(destination);
  if (parts.some(isFifo) || (selector === undefined && !parts.every(isPattern))) return undefined;
  const listsIds = isPlainQueue(config, destination) && readCorrelationIds(selector) !== undefined;
  return listsIds ? "correlation-ids" : "selector";
}

/** Whether the destination keeps a message for a consumer that the broker does not know yet. */
export function isPlainQueue(config: BrokerConfig, destination: Destination): boolean {
  return splitComposite(destination).every(
    (part) => part.kind === "queue" && !isPattern(part) && listSources(config, part).length === 0,
  );
}

/**
 * Whether it is a wildcard whose queues keep a message for a consumer that the broker does not know
 * yet. With `selectorAware`, a virtual topic's queue does not, and any wildcard may match one.
 */
export function isPlainQueueWildcard(config: BrokerConfig, destination: Destination): boolean {
  const { virtualDestinations = [] } = config;
  if (virtualDestinations.some((rule) => rule.type === "virtual-topic" && rule.selectorAware))
    return false;
  return splitComposite(destination).every(
    (part) => part.kind === "queue" && isPattern(part) && listSources(config, part).length === 0,
  );
}
