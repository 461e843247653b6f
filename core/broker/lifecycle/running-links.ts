import type { BrokerConfig, NetworkConnector } from "../../config/broker-config.ts";
import { listOutgoingConnectors } from "../../config/outgoing-connectors.ts";
import type { LinkId } from "../../ids.ts";
import { hasPeerShutDown, type LinkRecord } from "../../link/link.ts";
import type { LinkRemainder } from "../../link/removal.ts";
import type { Hello } from "../../message/hello.ts";
import type { StateStore } from "../../model/state-store.ts";
import { helloRows, linkRows } from "../state/rows.ts";

/** A link that may still deliver messages. `why` completes the sentence "link X ...". */
export interface RunningLink {
  readonly link: LinkId;
  readonly why: string;
}

/**
 * Lists the links from or to this broker that a deployment would delete before they have stopped.
 */
export async function findRunningLinks(
  stateStore: StateStore,
  before: BrokerConfig,
  after: BrokerConfig,
): Promise<readonly RunningLink[]> {
  const { broker } = before;
  const kept = new Set(after.connectors.map(({ link }) => link));
  const deleted = before.connectors.filter(
    ({ link, from, to }) => !kept.has(link) && [from, to].includes(broker),
  );
  const results = await Promise.all(
    deleted.map(async (connector): Promise<RunningLink[]> => {
      const { link } = connector;
      const why =
        connector.from === broker
          ? findSenderBlocker(connector, (await linkRows(stateStore).read(link))?.value)
          : findReceiverBlocker(connector, (await helloRows(stateStore).read(link))?.value.hello);
      return why === undefined ? [] : [{ link, why }];
    }),
  );
  return results.flat();
}

/**
 * Lists the outgoing links that a deployment deletes after a stop command. Unlike a link that is
 * marked `removed`, such a link still keeps messages in its undelivered queues.
 */
export async function listDeletedStoppedLinks(
  stateStore: StateStore,
  before: BrokerConfig,
  after: BrokerConfig,
): Promise<NetworkConnector[]> {
  const stopped: NetworkConnector[] = [];
  for (const connector of listOutgoingConnectors(before)) {
    if (after.connectors.some(({ link }) => link === connector.link)) continue;
    const record = (await linkRows(stateStore).read(connector.link))?.value;
    if (!connector.removed && record?.commanded?.run === "stop") stopped.push(connector);
  }
  return stopped;
}

/**
 * The sending end of a `removed` link may be deleted once the receiver has confirmed the stop or is
 * unreachable. After the deletion, nothing could notify the receiver.
 *
 * A rollback cannot mark a link `removed`, so a stop command also counts. That stop needs no
 * confirmation, because the rollback may already have revoked the permission to send probes.
 */
function findSenderBlocker(
  { removed = false }: NetworkConnector,
  record: LinkRecord | undefined,
): string | undefined {
  // A peer that has never replied (`answeredAt` is 0) or is being destroyed needs no notice.
  if (!record || record.answeredAt === 0 || hasPeerShutDown(record)) return undefined;
  const { removal, answeredAt, state, commanded } = record;
  if (!removed && commanded?.run === "stop") return undefined;
  // `removed` is the configuration flag. `removal` is the progress that control has recorded since.
  if (!removal) return removed ? "is draining" : "runs";
  if (removal.state === "draining") return `is draining: ${describeRemainder(removal.left)}`;
  return answeredAt >= removal.since || state === "waiting for peer"
    ? undefined
    : "has stopped, and its receiver hasn't answered yet";
}

/**
 * The receiver keeps its inbound queue until the sender's hello says that it has stopped. A sender
 * that has never sent a hello sends no messages either.
 */
function findReceiverBlocker(
  { from }: NetworkConnector,
  hello: Hello | undefined,
): string | undefined {
  if (!hello || hello.stopped || hello.stoppedByCommand) return undefined;
  return `hasn't stopped at ${from}, which sends`;
}

function describeRemainder({ undelivered, subscriptions }: LinkRemainder): string {
  return undelivered + subscriptions === 0
    ? "nothing is left, but messages that were already routed may still be in flight"
    : `${undelivered} messages undelivered, ${subscriptions} topics subscribed`;
}
