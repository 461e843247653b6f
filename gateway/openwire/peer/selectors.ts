// The selectors of queue consumers, and those with which the gateway consumes for ActiveMQ.

import { validateSelector } from "../../../core/config/schema/selector-text.ts";
import { exceedsSelectorLimit } from "../../../core/demand/selectors.ts";
import { type Destination, toDestinationKey } from "../../../core/destination/destination.ts";
import { selectCarried } from "./connector.ts";
import { type Demand, type PeerScope, peerProperty } from "./scope.ts";

// Changing this selector would replace the durable subscriptions that use it, and lose their
// messages.
const notFromPeer = `${peerProperty} IS NULL OR ${peerProperty} <> JMSMessageID`;
/** Matches every message. A selector that starts with the property marks a consumer as a peer's. */
const anyMessage = `${peerProperty} IS NULL OR ${peerProperty} IS NOT NULL`;
/** Each of ActiveMQ's selectors costs up to two SQS queues. */
const maxSelectorsPerQueue = 20;

export function selectNewMessages(selector: string | undefined): string {
  return selector === undefined ? notFromPeer : `(${notFromPeer}) AND (${selector})`;
}

export function selectAllMessages(selector: string | undefined): string | undefined {
  return selector && `(${anyMessage}) AND (${selector})`;
}

/**
 * Removes a queue's selectors unless the link can carry all of them. Its consumers then attract
 * every message. Both sides can parse a selector that is valid in parentheses, which rules out
 * prefixes such as `hyphenated_props:`.
 */
export function dropUncarriedSelectors(
  { connector, warn }: PeerScope,
  action: "send" | "consume",
  demands: readonly Demand[],
): Demand[] {
  const byDestination = Map.groupBy(demands, ({ destination }) => toDestinationKey(destination));
  return [...byDestination].flatMap(([key, group]) => {
    const selectors = new Set(group.flatMap(({ selector }) => selectAllMessages(selector) ?? []));
    const canCross = (): boolean =>
      selectors.size <= maxSelectorsPerQueue &&
      !exceedsSelectorLimit(selectors) &&
      [...selectors].every((selector) => validateSelector(selector) === undefined);
    if (connector.carriesSelectors && canCross()) return group;
    if (connector.carriesSelectors)
      warn(
        `the selectors of ${key} at ${action === "send" ? "SpanMQ" : "ActiveMQ"} are too many, ` +
          "too long or not plain JMS, so messages can be stranded there: move its consumers together",
      );
    return group.map((demand) => ({ ...demand, selector: undefined }));
  });
}

export function warnOfIgnoredSelectors(
  { connector, warn }: PeerScope,
  activeMq: readonly Demand[],
  findApplications: (queue: Destination) => readonly Demand[],
): void {
  if (connector.carriesSelectors) return;
  for (const { destination, selector } of activeMq)
    for (const queue of selectCarried(connector, destination))
      if (findApplications(queue).some((each) => each.selector !== selector))
        warn(
          `${toDestinationKey(queue)} has consumers with different selectors on both sides, so ` +
            'messages can be stranded: set conduitSubscriptions="false" on the connector, or ' +
            "move those consumers together",
        );
}
