// Decides what crosses in each direction, from the consumers on both sides.

import { toQueue } from "../../../core/config/homes.ts";
import { type Destination, toDestinationKey } from "../../../core/destination/destination.ts";
import { isPattern } from "../../../core/destination/filter.ts";
import { describeFailure } from "../../../core/error-text.ts";
import { checkExists } from "../../jms/destinations/addresses.ts";
import { canDeduplicate } from "../../jms/sending/duplicate-ids.ts";
import { covers, overlaps, selectCarried } from "./connector.ts";
import type { Demand, PeerScope } from "./scope.ts";
import { dropUncarriedSelectors, warnOfIgnoredSelectors } from "./selectors.ts";

/** A consumer that the gateway opens in SpanMQ for the peer. */
export interface Outflow extends Demand {
  /**
   * Without a role, the consumer competes with applications for the messages that did not come from
   * a peer. A `fallback` takes any message that no application wants. A `sink` takes and discards
   * the duplicates that a virtual destination makes: see `TargetQueues`.
   */
  readonly role?: "fallback" | "sink";
}

export interface Plan {
  /** What the gateway asks ActiveMQ for. */
  readonly inflows: readonly Demand[];
  /** What ActiveMQ forwards without being asked. */
  readonly statics: readonly Demand[];
  readonly outflows: readonly Outflow[];
}

export interface Consumers {
  readonly spanMq: readonly Demand[];
  readonly activeMq: readonly Demand[];
}

type Action = "send" | "consume";

/**
 * Decides which destinations are forwarded in each direction.
 *
 * @param admitOutgoing Whether a virtual destination's messages may go to ActiveMQ.
 * @param current The previous plan. A durable flow stays for as long as its subscriber exists,
 * whatever a deployment changes. Ending the flow would delete its backlog on the other side.
 */
export function planFlows(
  scope: PeerScope,
  { spanMq, activeMq }: Consumers,
  admitOutgoing: (source: Destination) => boolean,
  current: Plan,
): Plan {
  const { isDuplex, followsDemand, staticallyIncluded } = scope.connector;
  const statics = staticallyIncluded.map((destination) => ({
    destination,
    isDurable: destination.isForcedDurable,
  }));
  const applications = dropUncarriedSelectors(scope, "send", spanMq);
  const inflows = followsDemand ? selectPossible(scope, "send", applications, current.inflows) : [];
  const findApplications = indexDemand(applications);
  const consumed = selectPossible(
    scope,
    "consume",
    dropUncarriedSelectors(scope, "consume", activeMq),
    current.outflows,
  ).flatMap((demand) => toOutflows(demand, findApplications(demand.destination)));
  const forced = isDuplex ? selectPossible(scope, "consume", statics, current.outflows) : [];
  const outflows = [...consumed, ...forced].filter(({ destination }) => admitOutgoing(destination));
  warnOfIgnoredSelectors(scope, activeMq, indexDemand(spanMq));
  warnOfStaticTopics(scope, inflows);
  return { inflows, statics, outflows };
}

export function toFlowKey({ destination, isDurable, selector, role }: Outflow): string {
  return JSON.stringify([toDestinationKey(destination), isDurable, selector, role]);
}

/** A queue that no application consumes needs only a fallback, which reads its shared SQS queue. */
function toOutflows(demand: Demand, applications: readonly Demand[]): Outflow[] {
  if (demand.destination.kind !== "queue") return [demand];
  const outflows: Outflow[] = applications.length > 0 && !demand.isAway ? [demand] : [];
  if (applications.every(({ selector }) => selector !== undefined))
    outflows.push({ ...demand, role: "fallback" });
  return outflows;
}

/** Returns a search for the demand that overlaps a destination. It is quick for plain names. */
function indexDemand(demands: readonly Demand[]): (destination: Destination) => Demand[] {
  const isPlain = ({ name }: Destination): boolean => !/[*>,]/.test(name);
  const byKey = Map.groupBy(demands, ({ destination }) => toDestinationKey(destination));
  const patterns = demands.filter(({ destination }) => !isPlain(destination));
  return (destination) => {
    const candidates = isPlain(destination)
      ? [...(byKey.get(toDestinationKey(destination)) ?? []), ...patterns]
      : demands;
    return candidates.filter((each) => overlaps(each.destination, destination));
  };
}

/** Returns SpanMQ's destination. Throws unless it exists, and the login has the right. */
export function checkAccess(
  { connection, destinations }: PeerScope,
  action: Action,
  { kind, name }: Destination,
): Destination {
  const resolved = destinations.resolve({ type: kind, name });
  connection.rights.check(action, resolved);
  checkExists(connection.broker.context.config, resolved);
  return resolved;
}

/** @param current The running flows. A durable one stays even if it now has an obstacle. */
function selectPossible(
  scope: PeerScope,
  action: Action,
  demands: readonly Demand[],
  current: readonly Demand[],
): Demand[] {
  const exemptKeys = new Set(current.filter(({ isDurable }) => isDurable).map(toFlowKey));
  const carried = demands.flatMap((demand) =>
    selectCarried(scope.connector, demand.destination).map((destination) => ({
      ...demand,
      destination,
    })),
  );
  const distinct = new Map(carried.map((each) => [`${each.isAway} ${toFlowKey(each)}`, each]));
  return [...distinct.values()].filter((demand) => {
    if (exemptKeys.has(toFlowKey(demand))) return true;
    const { destination } = demand;
    const obstacle = findObstacle(scope, action, destination);
    const direction = action === "send" ? "from" : "to";
    if (obstacle)
      scope.warn(`${toDestinationKey(destination)} is not forwarded ${direction} it: ${obstacle}`);
    return obstacle === undefined;
  });
}

/** Says why the destination cannot cross in that direction, if it cannot. */
export function findObstacle(
  scope: PeerScope,
  action: Action,
  destination: Destination,
): string | undefined {
  const { broker } = scope.connection;
  let resolved: Destination;
  try {
    resolved = checkAccess(scope, action, destination);
  } catch (error) {
    return describeFailure(error);
  }
  const home = broker.context.config.homes?.find((queue) => overlaps(resolved, toQueue(queue)));
  if (home) return `queue://${home.name} has a home: use a bridge for it`;
  // A topic's excluded messages can be discarded, but a queue's cannot.
  const excluded = scope.connector.excluded.find((each) => overlaps(each, destination));
  if (excluded && destination.kind === "queue")
    return `it includes the excluded ${toDestinationKey(excluded)}: consume narrower names`;
  if (action === "send" && !isPattern(resolved) && !canDeduplicate(broker, resolved))
    return 'the broker could not drop resent messages: remove "enableAudit": false from its policy';
  return undefined;
}

/** ActiveMQ folds a durable subscription into the connector's ordinary one, which keeps nothing. */
function warnOfStaticTopics({ connector, warn }: PeerScope, inflows: readonly Demand[]): void {
  for (const included of connector.staticallyIncluded)
    if (
      !included.isForcedDurable &&
      inflows.some(({ destination, isDurable }) => isDurable && covers(included, destination))
    )
      warn(
        `durable subscribers of the statically included ${toDestinationKey(included)} miss ` +
          "ActiveMQ's messages while the connector is down: add ?forceDurable=true to its name",
      );
}
