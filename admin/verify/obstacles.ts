import { sha256 } from "../../aws/crypto/keys.ts";
import { readSnapshot } from "../../core/broker/destinations/snapshot.ts";
import { linkRows } from "../../core/broker/state/rows.ts";
import { canAutoCreate } from "../../core/config/auto-create.ts";
import type { NetworkConnector } from "../../core/config/broker-config.ts";
import { getConnectorFilter } from "../../core/config/connector-filter.ts";
import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { verifySegment } from "../../core/destination/verify.ts";
import { findRules } from "../../core/destination/virtual.ts";
import { acceptsDemandFor } from "../../core/link/advisory-filter.ts";
import { isStopped } from "../../core/link/link.ts";
import { listFirstHops } from "../../core/link/temporary-routes.ts";
import { isDeadLetterDestination } from "../../core/policy/policy.ts";
import { findDemotion } from "../../core/standby/promotion/demotion.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import type { CheckKind, Explanation } from "./types.ts";

/** The path of a check. Without a connector, both ends are the same broker. */
export interface Route {
  readonly from: AdminBroker;
  readonly to: AdminBroker;
  readonly connector?: NetworkConnector;
}

const useDoctor = '"spanmq doctor" tests brokers and links without a destination.';

/** Explains why a link cannot carry a check, whatever the destination. */
export async function findLinkObstacle(
  { from, to, connector }: Route,
  kind: CheckKind,
): Promise<Explanation | undefined> {
  if (!connector) return undefined;
  if (!(await listRunningLinks(from)).includes(connector))
    return { message: "The link is stopped.", remedy: 'See "spanmq link list".' };
  if (connector.staticBridge || connector.messageTTL === 0 || !to.config.advisorySupport)
    return { message: "The link forwards nothing on demand.", remedy: useDoctor };
  if (kind !== "reply") return undefined;
  const running = await listRunningLinks(to);
  const returnLinks = listFirstHops(to.config.connectors, {
    destination: { kind: "temp-queue", name: verifySegment },
    from: connector.to,
    to: connector.from,
    brokerPath: [],
  });
  if (returnLinks.some((link) => running.includes(link))) return undefined;
  return {
    message: `No running link carries replies back to ${connector.from}.`,
    remedy: "Replies need a link in the opposite direction, with bridgeTempDestinations.",
  };
}

/** Explains why a route cannot use a name, or why a user would see it or be left with it. */
export async function findNameObstacle(
  brokers: readonly AdminBroker[],
  route: Route,
  destination: Destination,
): Promise<Explanation | undefined> {
  const { kind } = destination;
  const refusing = [route.from, route.to].find(({ config }) => !canAutoCreate(config, destination));
  if (refusing)
    return {
      message: `Broker ${refusing.config.broker} may not create a test ${kind}.`,
      remedy: `Let the broker's autoCreateDestinations match "${kind}://${verifySegment}.>".`,
    };
  for (const name of listAffectedBrokers(route, destination)) {
    const broker = brokers.find(({ config }) => config.broker === name);
    if (!broker) return explainUnavailable(name);
    const message = await describeSideEffect(broker, destination);
    if (message) return { message, remedy: useDoctor };
  }
  return undefined;
}

export function explainUnavailable(broker: string): Explanation {
  return {
    message: `The check would create a destination at ${broker}, which verify cannot manage.`,
    remedy: "Correct the failed connect check.",
  };
}

async function listRunningLinks({ config, stateStore }: AdminBroker): Promise<NetworkConnector[]> {
  const rows = await linkRows(stateStore).list();
  return config.connectors.filter(
    (connector) => !isStopped(rows.find(({ id }) => id === connector.link)?.value, connector),
  );
}

/** Every broker that hears of the test's consumer may create its destination. */
function listAffectedBrokers({ to: { config } }: Route, destination: Destination): Set<string> {
  const affected = new Set<string>([config.broker]);
  for (const broker of affected)
    for (const connector of config.connectors)
      if (connector.to === broker && acceptsDemandFor(connector, destination))
        affected.add(connector.from);
  return affected;
}

async function describeSideEffect(
  { config, record, stateStore }: AdminBroker,
  destination: Destination,
): Promise<string | undefined> {
  const { broker } = config;
  if (findRules(config, destination).length > 0)
    return `A virtual destination at ${broker} would copy the test messages.`;
  if (findDemotion(record, broker, destination))
    return `A promotion would divert the test messages from ${broker}.`;
  if (isDeadLetterDestination(config.destinationPolicies, destination))
    return `Broker ${broker} would keep the test destination for dead letters.`;
  const key = toDestinationKey(destination);
  const { links, patternPresence } = await readSnapshot(
    stateStore,
    sha256,
    record,
    key,
    Date.now(),
  );
  if (links.some(({ connector }) => getConnectorFilter(connector).isStatic(destination)))
    return `A static include at ${broker} would prevent the test destination's deletion.`;
  const [wildcard] = [...patternPresence, ...links.flatMap(({ byPattern }) => byPattern)];
  return wildcard && `A consumer of ${wildcard.destination} could receive the test messages.`;
}
