import type { BrokerConfig, NetworkConnector } from "../../config/broker-config.ts";
import type { BrokerId } from "../../ids.ts";
import type { LinkRecord } from "../../link/link.ts";
import { formatLinkName } from "../../link/name.ts";
import type { StateStore } from "../../model/state-store.ts";
import { helloRows, linkRows } from "../state/rows.ts";

/**
 * Returns an error message if an update removes one of this broker's links before the links that
 * replace it have started. A removed link drops its durable demand at once, and a new link has
 * none until both ends are deployed. Durable subscribers would miss what is published in between.
 */
export async function findReplacementRejection(
  stateStore: StateStore,
  before: BrokerConfig,
  after: BrokerConfig,
): Promise<string | undefined> {
  const { broker, connectors } = after;
  const deployed = new Set(before.connectors.flatMap(({ link, removed }) => (removed ? [] : link)));
  const kept = new Set(connectors.flatMap(({ link, removed }) => (removed ? [] : link)));
  const leaving = before.connectors.filter(
    ({ link, from, to }) => deployed.has(link) && !kept.has(link) && [from, to].includes(broker),
  );
  if (leaving.length === 0 || after.removalPolicy === "destroy") return undefined;

  const records = new Map((await linkRows(stateStore).list()).map(({ id, value }) => [id, value]));
  const heard = new Set((await helloRows(stateStore).list()).map(({ id }) => id));
  // Only its sender knows whether a link has started. Other brokers know whether it is new.
  const isNew = ({ link }: NetworkConnector): boolean => !deployed.has(link);
  const isPending = (each: NetworkConnector): boolean =>
    isNew(each) || (each.from === broker && !hasStarted(records.get(each.link)));
  const mayHaveRun = ({ link, from }: NetworkConnector): boolean =>
    from === broker ? records.get(link)?.ranSince !== undefined : heard.has(link);

  for (const old of leaving.filter(mayHaveRun)) {
    // A rollback deletes a link without marking it `removed`. Only a new alternative blocks that,
    // and not a spare link that never started.
    const isMarked = connectors.some(({ link }) => link === old.link);
    const pending = listAlternativeLinks(old, connectors).find(isMarked ? isPending : isNew);
    if (!pending) continue;
    return (
      `broker ${broker} keeps running as before, because this deployment removes link ` +
      `${formatLinkName(old, connectors)}, and link ` +
      `${formatLinkName(pending, connectors)}, which would take over its messages, has not ` +
      "started. Durable subscribers would miss messages. Keep the old link without " +
      '"removed", deploy all brokers with the new link, and wait until "spanmq status" shows ' +
      'that it has started. Then give the old link "removed": true, and deploy again.'
    );
  }
  return undefined;
}

/** A record that an earlier connector of the same name left has `ranSince`, but no answer. */
function hasStarted(record: LinkRecord | undefined): boolean {
  return record?.ranSince !== undefined && record.answeredAt > 0 && !record.starting;
}

/** Lists the remaining links that lead from a link's sender to its receiver, in one hop or more. */
function listAlternativeLinks(
  old: NetworkConnector,
  connectors: readonly NetworkConnector[],
): NetworkConnector[] {
  const links = connectors.filter(
    ({ from, to, removed }) => !removed && to !== old.from && from !== old.to,
  );
  const reachable = findReachable(old.from, links);
  return links.filter(
    ({ from, to }) => reachable.has(from) && findReachable(to, links).has(old.to),
  );
}

function findReachable(start: BrokerId, links: readonly NetworkConnector[]): Set<BrokerId> {
  const reached = new Set([start]);
  for (const broker of reached)
    for (const { from, to } of links) if (from === broker) reached.add(to);
  return reached;
}
