// The steps of a forced promotion that only some networks need. The runbook has the common ones.

import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { findHomedQueue } from "../../core/config/homes.ts";
import { describeConsumers, findStandby } from "../../core/config/standby.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { isExisting } from "../../core/destination/existing.ts";
import { isFifoName } from "../../core/destination/fifo.ts";
import { brokerId } from "../../core/ids.ts";
import { isDeadLetterDestination } from "../../core/policy/policy.ts";
import { shell } from "../../core/shell-command.ts";
import { createNameMatcher } from "../brokers/names.ts";
import { type AdminNetwork, withTimeout } from "../brokers/network.ts";
import { readStandbyReport, type StandbyReport } from "../standby/status.ts";
import { isTestDestination } from "../standby/test-destinations.ts";
import type { BrokerPair } from "../types/standby.ts";
import type { OutageStep } from "../types/status.ts";

/** What `promote --end` has done. */
export interface Ending {
  readonly hasMovedHomes: boolean;
}

/** Calls only the standby's region, except after an end. */
export function readOutageSteps(
  network: AdminNetwork,
  { from, to }: BrokerPair,
  end?: Ending,
): Promise<OutageStep[]> {
  async function read(): Promise<OutageStep[]> {
    const unmeasured = { queues: [], unrouted: 0, consumers: [] };
    const standby = await readStandbyReport(await network.open(to), unmeasured);
    const primary = end ? await network.open(from) : undefined;
    return listOutageSteps(from, standby, primary?.config, end);
  }
  return withTimeout(read(), network.timeoutMs, to);
}

/** Without the `primary`'s configuration, the standby's stands in for what CDK code declares. */
export function listOutageSteps(
  from: string,
  standby: StandbyReport,
  primary: BrokerConfig | undefined,
  end?: Ending,
): OutageStep[] {
  const to = standby.config.broker;
  const { fifo, homeless, plain, counted } = findSubjects(from, standby, primary);
  const region = standby.config.brokers.find(({ id }) => id === from)?.region ?? "REGION";
  const endpoint = standby.lambdaEndpoint ? ["--endpoint-url", standby.lambdaEndpoint] : [];
  const place = ["--region", region, ...endpoint];
  const list = shell`aws lambda list-event-source-mappings ${place}`;
  const update = shell`aws lambda update-event-source-mapping ${place} --uuid UUID`;
  const steps: [OutageStep["due"], readonly string[], (names: string) => string][] = [
    [
      "before-promotion",
      homeless,
      (names) =>
        `Pause the producers of ${names} until ${to} has recovered its messages, or new ones overtake them.`,
    ],
    [
      "after-promotion",
      standby.recoveredDurables.get(from) ?? [],
      (names) =>
        `Run the subscriber of ${names} at ${to} with the same settings, and keep it stopped at ${from}. If it is a Lambda function, do nothing: it gets its events when ${from} returns.`,
    ],
    [
      "on-return",
      plain,
      (names) =>
        `Stop any plain SQS consumer or bridge of ${names} at ${from}, or it repeats any messages that ${to} recovers, also from copies that arrive late.`,
    ],
    [
      "on-return",
      counted,
      (names) =>
        `Disable any function on ${names} at ${from}, or SQS dead-letters the messages that it refuses. Find its UUID with "${list}", and run "${update} --no-enabled".`,
    ],
    [
      "after-end",
      plain,
      (names) => `Start any consumer or bridge of ${names} that you have stopped at ${from}.`,
    ],
    [
      "after-end",
      counted,
      (names) =>
        `Enable any function on ${names} that you have disabled, with "${update} --enabled".`,
    ],
    [
      "after-end",
      end?.hasMovedHomes ? fifo : homeless,
      (names) =>
        `Stop each producer of ${names} at ${to} before you start it at ${from}, to keep the order.`,
    ],
  ];
  return steps
    .filter(([, subjects]) => subjects.length > 0)
    .map(([due, subjects, describe]) => ({ due, text: describe(subjects.join(", ")) }));
}

/**
 * - `homeless`: FIFO destinations whose new messages nothing holds during the recovery.
 * - `plain`: queues with a declared consumer that may send no receipts, or in use without a receipt.
 * - `counted`: FIFO queues where SQS counts each refusal of a demoted function as a delivery.
 */
function findSubjects(
  from: string,
  standby: StandbyReport,
  primary: BrokerConfig | undefined,
): Record<"fifo" | "homeless" | "plain" | "counted", string[]> {
  const { config, journals, heardOf } = standby;
  const select = (keys: readonly string[]): string[] =>
    [...new Set(keys)].filter((key) => isRecovered(config, from, key)).toSorted();
  const known = primary ?? config;
  const own = describeConsumers(known.consumers);
  const declared = primary ? own : config.primaries?.find(({ broker }) => broker === from);
  const copies = journals.get(from)?.queues ?? [];
  const inUse = copies.filter(({ open }) => open > 0).map(({ destination }) => destination);
  const withReceipts = new Set<string>([
    ...copies.filter(({ hasReceipts }) => hasReceipts).map(({ destination }) => destination),
    ...(own.receiptSenders ?? []),
  ]);
  const silent = [...(heardOf.get(from) ?? []), ...inUse].filter((key) => !withReceipts.has(key));
  const senders = new Set<string>(declared?.receiptSenders);
  const plain = select([...(declared?.declaredConsumers ?? []), ...silent]).filter(
    (key) => key.startsWith("queue://") && !senders.has(key),
  );
  const fifo = select([
    ...known.queues.map((name) => `queue://${name}`),
    ...known.topics.map((name) => `topic://${name}`),
    ...inUse,
  ]).filter(isFifoName);
  // An existing queue can have a receive limit of its own.
  const withLimit: string[] = own.declaredConsumers.filter(
    (key) => !own.receiptSenders?.includes(key) || isExisting(known, toDestination(key)),
  );
  return {
    fifo,
    homeless: fifo.filter((key) => !keepsOrder(from, standby, key)),
    plain,
    counted: fifo.filter(
      (key) => plain.includes(key) || (key.startsWith("queue://") && withLimit.includes(key)),
    ),
  };
}

/**
 * A queue's home holds new messages, and each ordered network subscription has a home. Nothing
 * holds the events of a topic's other subscribers.
 */
function keepsOrder(from: string, standby: StandbyReport, key: string): boolean {
  const { config, heardOf, unsubscribedTopics } = standby;
  if (findHomedQueue(config, toDestination(key))) return true;
  const hasNoDurable = unsubscribedTopics?.get(from)?.includes(key) ?? false;
  return hasNoDurable && !heardOf.get(from)?.some(createNameMatcher(key));
}

/** Whether a promotion from `from` delivers the destination's messages to an application. */
function isRecovered(config: BrokerConfig, from: string, key: string): boolean {
  const destination = toDestination(key);
  if (isTestDestination(key) || isDeadLetterDestination(config.destinationPolicies, destination))
    return false;
  return findStandby(config, brokerId(from), destination)?.broker === config.broker;
}
