import type { BrokerConfig } from "../../config/broker-config.ts";
import { getDirectSendLagMs } from "../../config/direct.ts";
import { listPossibleRedrives, listSqsRedrives } from "../../config/redelivery.ts";
import type { Addresses } from "../../destination/addresses.ts";
import type { EventSender } from "../../model/event-senders.ts";
import type { BrokerRecord } from "../../model/records.ts";
import type { StateStore } from "../../model/state-store.ts";
import type { CancellationStore } from "../../ports/cancellations.ts";
import type {
  DeletionProtection,
  DynamicResource,
  ResourceInventory,
  SigningKey,
} from "../../ports/resources.ts";
import type { ExistingTopics } from "../../ports/subscriptions.ts";
import { shell } from "../../shell-command.ts";
import { isWaiting } from "../schedule/markers.ts";
import { findScheduled } from "../schedule/store.ts";
import {
  listDeletedQueues,
  listReplacedQueues,
  listStackQueues,
  type StackQueues,
} from "../stack-queues.ts";
import { updateBrokerRecord } from "../state/broker-record.ts";
import { readBrokerRecord } from "../state/rows.ts";
import { listAdoptedNames } from "./dynamic-resources.ts";
import {
  type CountPorts,
  countRemainingMessages,
  findNonEmptyQueues,
  type NonEmptyQueue,
} from "./remaining-messages.ts";
import { findRunningLinks, type RunningLink } from "./running-links.ts";
import {
  arePendingCopiesSpare,
  findStandbyRejection,
  type StandbyGuardPorts,
} from "./standby-guard.ts";

export interface TeardownPorts extends ShutdownPorts, CountPorts {
  readonly inventory: ResourceInventory;
  readonly cancellations: CancellationStore;
  readonly existingTopics: ExistingTopics;
  readonly protection: DeletionProtection;
  readonly key: SigningKey;
  /** Counts the commits in the gateways' table that have unsent outputs. */
  countPendingCommits(): Promise<number>;
}

/** Allows for deleting event sources. An older approval belongs to an interrupted destroy. */
const approvalLifetimeMs = 10 * 60_000;

/** Stands for a queue's name in the list of what blocks a destroy. */
const scheduledLabel = 'scheduled messages, which "spanmq scheduled" lists and cancels';
const maxScheduledCount = 1_000;

/**
 * Prepares a broker for the deletion of its stack.
 *
 * If queues still hold messages and `removalPolicy` is not "destroy", this reopens the broker and
 * returns those queues. Otherwise it deletes the resources that CloudFormation does not own.
 * It throws in the same way if the deletion would lose a primary's only copies or its standby.
 * It does not repeat a count that `approveDestroy` has just made with the bridges paused.
 *
 * Crash window: a failure before the first deletion reopens the broker. After that the broker stays
 * closed, and a repeated request deletes the rest.
 */
export async function tearDownBroker(
  ports: TeardownPorts,
  config: BrokerConfig,
  addresses: Addresses,
): Promise<readonly NonEmptyQueue[]> {
  const { dynamicResources, nonEmptyQueues } = (await isDestroyApproved(ports))
    ? { dynamicResources: await ports.inventory.list(), nonEmptyQueues: [] }
    : await closeIfEmpty(ports, config, addresses);
  if (nonEmptyQueues.length > 0) return nonEmptyQueues;
  await ports.existingTopics.unsubscribeAll(config);
  // CloudFormation deletes an adopted destination later, after its policy and event sources.
  const adopted = listAdoptedNames(config, addresses);
  for (const resource of dynamicResources)
    if (!adopted.includes(resource.name)) await ports.inventory.remove(resource);
  // Turn off deletion protection so that CloudFormation can proceed, and delete the signing key.
  await ports.protection.lift();
  await ports.key.remove();
  return [];
}

async function isDestroyApproved({ stateStore, clock }: TeardownPorts): Promise<boolean> {
  const approvedAt = (await readBrokerRecord(stateStore))?.destroyApprovedAt;
  return approvedAt !== undefined && clock() - approvedAt < approvalLifetimeMs;
}

interface Inspection {
  /** The queues and topics that control created at run time. */
  readonly dynamicResources: readonly DynamicResource[];
  readonly nonEmptyQueues: readonly NonEmptyQueue[];
}

/** Closes the broker and counts its messages. Reopens it if any remain. Deletes nothing. */
export async function closeIfEmpty(
  ports: TeardownPorts,
  config: BrokerConfig,
  addresses: Addresses,
): Promise<Inspection> {
  await closeBroker(ports, config);
  const inspection = await inspectOrReopen(ports, config, addresses);
  if (inspection.nonEmptyQueues.length > 0) await reopenBroker(ports, config);
  return inspection;
}

async function inspectOrReopen(
  ports: TeardownPorts,
  config: BrokerConfig,
  addresses: Addresses,
): Promise<Inspection> {
  try {
    // Give peers, clients and control time to stop, and AWS's listings and counts time to catch up.
    await ports.sleep(getDirectSendLagMs(config) + ports.depthLag);
    const dynamicResources = await ports.inventory.list();
    if (config.removalPolicy === "destroy") return { dynamicResources, nonEmptyQueues: [] };
    const refusal = await findStandbyRejection(ports, undefined, addresses);
    if (refusal !== undefined) throw new Error(refusal);
    let stackQueues = listStackQueues(config, addresses);
    if (await arePendingCopiesSpare(ports, config, "destroy"))
      stackQueues = withoutPendingCopies(stackQueues, addresses);
    const dynamicQueues = dynamicResources
      .filter(({ service }) => service === "sqs")
      .map(({ name }) => name);
    // `resting` lists dispatch's output queues, in which messages wait. `fed` lists its input
    // queues.
    const queues = { ...stackQueues, resting: [...stackQueues.resting, ...dynamicQueues] };
    // A gateway can send a pending output too late for SQS's counts, or commit a queue's message
    // after them, so its commits are counted both before and after the queues.
    const pendingBefore = await ports.countPendingCommits();
    const inQueues = await countRemainingMessages(ports, queues);
    // Dispatch moves messages from its input queues to the table, and a closed broker releases none.
    const { length: messages } = await findScheduled(ports.stateStore, maxScheduledCount, (row) =>
      isWaiting(ports.cancellations, row),
    );
    const scheduled = messages > 0 ? [{ queue: scheduledLabel, messages }] : [];
    const pending = listPendingCommits(
      pendingBefore || (await ports.countPendingCommits()),
      addresses,
    );
    return { dynamicResources, nonEmptyQueues: [...scheduled, ...pending, ...inQueues] };
  } catch (error) {
    await reopenBroker(ports, config);
    throw error;
  }
}

function listPendingCommits(
  messages: number,
  { location, commitTable }: Addresses,
): readonly NonEmptyQueue[] {
  const command = shell`spanmq outbox send --broker ${location.id} --table ${commitTable}`;
  const queue = `gateways' commits, which "${command}" sends, and deleting that table discards`;
  return messages > 0 ? [{ queue, messages }] : [];
}

export interface UpdateBlockers {
  readonly running: readonly RunningLink[];
  /** Queues that still hold messages. */
  readonly left: readonly NonEmptyQueue[];
}

/**
 * Finds the running links and non-empty queues that a deployment would delete. `before` is the
 * stored configuration, so the rollback of a rejected deployment deletes nothing and passes.
 */
export async function findUpdateBlockers(
  ports: StandbyGuardPorts,
  before: BrokerConfig,
  after: BrokerConfig,
  addresses: Addresses,
): Promise<UpdateBlockers> {
  const exhausted = listSqsRedrives(before).map(({ name }) => addresses.exhaustedQueue(name));
  if (after.removalPolicy === "destroy") {
    // That policy gives up the messages of removed destinations, and these queues' sources stay.
    const kept = listPossibleRedrives(after).map(({ name }) => addresses.exhaustedQueue(name));
    const fed = listDeletedQueues(before, after, addresses).fed.filter((each) =>
      kept.includes(each),
    );
    return { running: [], left: await countAfterLag(ports, { fed, resting: [] }, exhausted) };
  }
  const running = await findRunningLinks(ports.stateStore, before, after);
  const stranded = await findNonEmptyQueues(ports, listReplacedQueues(before, after, addresses));
  if (stranded.length > 0) return { running, left: stranded };
  let deleted = listDeletedQueues(before, after, addresses);
  if (await arePendingCopiesSpare(ports, before, "update"))
    deleted = withoutPendingCopies(deleted, addresses);
  // A running link blocks the deployment anyway, so do not wait for SQS's counts to catch up.
  if (running.length > 0)
    return { running, left: await findNonEmptyQueues(ports, [...deleted.fed, ...deleted.resting]) };
  return { running, left: await countAfterLag(ports, deleted, exhausted) };
}

/**
 * CloudFormation has already replaced the redrive policies. SQS applies that within a minute, and its
 * counts lag by another. Both readings of an exhausted queue come after those two minutes.
 */
async function countAfterLag(
  ports: StandbyGuardPorts,
  deleted: StackQueues,
  exhausted: readonly string[],
): Promise<readonly NonEmptyQueue[]> {
  if (deleted.fed.length + deleted.resting.length === 0) return [];
  if (deleted.fed.some((queue) => exhausted.includes(queue))) await ports.sleep(ports.depthLag);
  await ports.sleep(ports.depthLag);
  return countRemainingMessages(ports, deleted);
}

function withoutPendingCopies(queues: StackQueues, { pendingCopiesQueue }: Addresses): StackQueues {
  return { ...queues, fed: queues.fed.filter((queue) => queue !== pendingCopiesQueue) };
}

interface ShutdownPorts {
  readonly stateStore: StateStore;
  readonly events: EventSender;
  readonly clock: () => number;
}

/**
 * Marks the broker as closing, so that its control function creates no more resources, and asks
 * peers to stop their links to it. An unreachable peer does not block this.
 *
 * The event's counter is read from the clock after the write. Any probe from this broker with a
 * higher counter therefore proves that the broker has reopened.
 */
async function closeBroker(
  { stateStore, events, clock }: ShutdownPorts,
  { broker, connectors }: BrokerConfig,
): Promise<void> {
  await updateBrokerRecord(
    stateStore,
    (stored) => stored && { ...stored, closing: stored.closing ?? clock() },
  );
  const peers = connectors
    .filter(({ from, to }) => [from, to].includes(broker))
    .map(({ from, to }) => (from === broker ? to : from));
  const counter = clock();
  await events.send(
    [...new Set(peers)].map((to) => ({ to, event: { event: "closing", from: broker, counter } })),
  );
}

/** Undoes `closeBroker`. Control then probes peers and reconciles, as after a deployment. */
async function reopenBroker(
  { stateStore, events, clock }: ShutdownPorts,
  { broker }: BrokerConfig,
): Promise<void> {
  await updateBrokerRecord(stateStore, (stored) => stored && withoutClosing(stored));
  await events.send([{ to: broker, event: { event: "deployed", version: clock() } }]);
}

function withoutClosing({
  closing: _closing,
  destroyApprovedAt: _approvedAt,
  ...record
}: BrokerRecord): BrokerRecord {
  return record;
}
