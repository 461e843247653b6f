import type { NetworkConnector } from "../../../config/broker-config.ts";
import { toDestinationKey } from "../../../destination/destination.ts";
import {
  getInboxName,
  getTemporaryOwner,
  isTemporary,
  type TemporaryOwner,
} from "../../../destination/temporary.ts";
import { isPeerUnavailable, isStopped } from "../../../link/link.ts";
import { carriesTemporary, listFirstHops } from "../../../link/temporary-routes.ts";
import type { Message } from "../../../message/message.ts";
import type { BrokerRecord, StateRecords } from "../../../model/records.ts";
import type { StateStore } from "../../../model/state-store.ts";
import { defaultDeadLetterStrategy, getExpiryDestination } from "../../../policy/dead-letters.ts";
import { resolvePolicy } from "../../../policy/policy.ts";
import { hasLiveInbox } from "../../../presence/connection.ts";
import { planExhausted } from "../../../routing/admission.ts";
import { isExpired, planExpired } from "../../../routing/expiry.ts";
import type { ParkReason, Plan } from "../../../routing/plan.ts";
import type { RoutableMessage } from "../../messages/types.ts";
import { findDowntime, withExtendedLeases } from "../../state/downtime.ts";
import { uptimeRow } from "../../state/rows.ts";

type RowReader<K extends "connection" | "link"> = (
  id: string,
) => Promise<StateRecords[K] | undefined>;

interface TemporaryContext {
  readonly broker: BrokerRecord;
  readonly readConnection: RowReader<"connection">;
  readonly readLink: RowReader<"link">;
  readonly now: number;
}

/**
 * Plans those messages of a batch that go to temporary destinations. These have no view and no
 * demand. Each message goes towards the broker in its destination's name, and there into the
 * owning connection's inbox.
 */
export async function planTemporaryRoutes(
  stateStore: StateStore,
  messages: readonly RoutableMessage[],
  broker: BrokerRecord,
  now: number,
): Promise<ReadonlyMap<Message, Plan>> {
  const plans = await planMessages(stateStore, messages, broker, now);
  if ([...plans.values()].every(({ action }) => action === "send")) return plans;
  // A lease may have ended only because this broker was down. Deliverable replies save this read.
  const downtime = findDowntime((await uptimeRow(stateStore).read())?.value, now);
  if (!downtime || now >= downtime.until) return plans;
  const extended = withExtendedLeases(stateStore, downtime, broker.config.peerLease, now);
  return planMessages(extended, messages, broker, now);
}

async function planMessages(
  stateStore: StateStore,
  messages: readonly RoutableMessage[],
  broker: BrokerRecord,
  now: number,
): Promise<ReadonlyMap<Message, Plan>> {
  const context = {
    broker,
    readConnection: createRowReader(stateStore, "connection"),
    readLink: createRowReader(stateStore, "link"),
    now,
  };
  const plans = messages
    .filter(({ message }) => isTemporary(message.destination))
    .map(async (routable) => [routable.message, await planMessage(context, routable)] as const);
  return new Map(await Promise.all(plans));
}

async function planMessage(
  context: TemporaryContext,
  { message, inboundLink, consumerReport }: RoutableMessage,
): Promise<Plan> {
  const { config } = context.broker;
  const { destination } = message;
  if (consumerReport?.failure !== undefined)
    return planExhausted(message, resolvePolicy([], destination), consumerReport, context.now);
  if (consumerReport || isExpired(message, context.now))
    return planExpired(message, resolvePolicy([], destination), context.now);

  const owner = getTemporaryOwner(destination);
  if (!owner || !config.brokers.some(({ id }) => id === owner.broker)) {
    const why = `${toDestinationKey(destination)} was not created by a client of this network.`;
    return { action: "dead-letter", reason: "not-creatable", why };
  }
  const inbound = config.connectors.find(({ link }) => link === inboundLink);
  if (inbound && !carriesTemporary(inbound, destination)) {
    const why = `Link ${inbound.link} needs bridgeTempDestinations: true.`;
    return { action: "dead-letter", reason: "not-permitted", why };
  }
  return owner.broker === config.broker
    ? planInboxDelivery(context, message, owner)
    : planForward(context, message, owner);
}

/** A client hands out a name only after its inbox is stored, so a missing inbox has ended. */
async function planInboxDelivery(
  { readConnection, now }: TemporaryContext,
  message: Message,
  { connection }: TemporaryOwner,
): Promise<Plan> {
  const { destination } = message;
  const record = await readConnection(connection);
  if (hasLiveInbox(record, now)) {
    const queue = getInboxName(connection, record?.inboxGeneration);
    const target = { to: "own-queue", queue } as const;
    return { action: "send", target, destination, reason: "temporary-destination" };
  }
  if (destination.kind === "temp-topic") return { action: "drop", reason: "no-subscriber" };
  const to = getExpiryDestination(defaultDeadLetterStrategy, message);
  if (!to) return { action: "drop", reason: "reply-queue-gone" };
  const why = `reply queue gone: connection ${connection} has closed or its lease has expired`;
  return { action: "dead-letter", reason: "reply-queue-gone", why, to };
}

/** Takes the best route whose first link works. Otherwise the message waits for one link. */
async function planForward(
  context: TemporaryContext,
  { destination, brokerPath }: Message,
  { broker: to }: TemporaryOwner,
): Promise<Plan> {
  const { broker: from, connectors } = context.broker.config;
  const waits: Plan[] = [];
  for (const connector of listFirstHops(connectors, { destination, brokerPath, from, to })) {
    const { link } = connector;
    const reason = await findLinkBlocker(context, connector);
    if (reason === undefined) {
      const target = { to: "link", link } as const;
      return { action: "send", target, destination, reason: "temporary-destination" };
    }
    waits.push({ action: "park", link, destination, reason });
  }
  // A failed link recovers by itself, but a stopped one needs an operator.
  const wait = waits.find(({ reason }) => reason !== "link-stopped") ?? waits[0];
  const why =
    `No route carries temporary destinations from broker ${from} to ${to}. ` +
    "Each connector on the way needs bridgeTempDestinations: true and a sufficient networkTTL.";
  return wait ?? { action: "dead-letter", reason: "not-permitted", why };
}

async function findLinkBlocker(
  { broker, readLink, now }: TemporaryContext,
  connector: NetworkConnector,
): Promise<ParkReason | undefined> {
  const record = await readLink(connector.link);
  if (isStopped(record, connector)) return "link-stopped";
  if (broker.breakers?.includes(connector.link)) return "breaker-open";
  return isPeerUnavailable(record, broker.config.peerLease, now) ? "link-not-started" : undefined;
}

/** Reads each row at most once. */
function createRowReader<K extends "connection" | "link">(
  stateStore: StateStore,
  kind: K,
): RowReader<K> {
  const rows = new Map<string, ReturnType<RowReader<K>>>();
  return (id) => {
    const row = rows.get(id) ?? stateStore.read(kind, "", id).then((stored) => stored?.value);
    rows.set(id, row);
    return row;
  };
}
