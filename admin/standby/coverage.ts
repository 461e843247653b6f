import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { canForward } from "../../core/config/connector-filter.ts";
import { findHomedQueue } from "../../core/config/homes.ts";
import { listOutgoingConnectors } from "../../core/config/outgoing-connectors.ts";
import { findStandby } from "../../core/config/standby.ts";
import { type Destination, toDestination } from "../../core/destination/destination.ts";
import { isExisting } from "../../core/destination/existing.ts";
import { groupBy } from "../../core/group-by.ts";
import type { BrokerId } from "../../core/ids.ts";
import type { JournalSummary } from "../../core/standby/jobs.ts";
import type { MeasuredQueue } from "../status/backlogs.ts";
import { formatNames } from "./format.ts";

/** Says which queue messages of the broker in `config` would not survive the loss of a region. */
export function listCoverageGaps(
  config: BrokerConfig,
  standby: BrokerId,
  queues: readonly Pick<MeasuredQueue, "destination" | "depth">[],
  journal?: JournalSummary,
): readonly string[] {
  const primary = config.broker;
  const byDestination = groupBy(queues, ({ destination }) => destination);
  const gaps: string[] = [];
  function add(gap: string, applies: (queue: Destination, key: string) => boolean): void {
    const names = [...byDestination.keys()].filter((key) => {
      const destination = toDestination(key);
      return destination.kind === "queue" && applies(destination, key);
    });
    if (names.length > 0) gaps.push(`${formatNames(names)}: ${gap}.`);
  }
  const isProtected = (queue: Destination): boolean =>
    findStandby(config, primary, queue)?.broker === standby;

  add(`no standby at ${primary}`, (queue) => !findStandby(config, primary, queue));
  add(
    "messages that producers send straight to the existing queue have no copy",
    (queue) => isProtected(queue) && isExisting(config, queue),
  );
  for (const [peer, links] of groupBy(listOutgoingConnectors(config), ({ to }) => to))
    add(
      `messages that are forwarded to ${peer} have no copy, because they have no standby there`,
      (queue) =>
        isProtected(queue) &&
        !findStandby(config, peer, queue) &&
        findHomedQueue(config, queue)?.home !== primary &&
        links.some((link) => canForward(link, queue)),
    );
  if (!journal) return gaps;
  add(
    `more messages wait than ${standby} had copies at its last count. Those that were sent ` +
      "before protection began, or straight to the SQS queue, have none",
    (queue, key) => {
      const waiting = (byDestination.get(key) ?? []).map(({ depth }) => depth?.waiting ?? 0);
      const copies = journal.queues.find(({ destination }) => destination === key)?.open ?? 0;
      return isProtected(queue) && waiting.reduce((sum, each) => sum + each, 0) > copies;
    },
  );
  return gaps;
}
