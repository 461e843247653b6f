import {
  findOutgoingConnector,
  listOutgoingConnectors,
} from "../../../config/outgoing-connectors.ts";
import type { Destination } from "../../../destination/destination.ts";
import type { BrokerId, LinkId } from "../../../ids.ts";
import { listTakeovers, type TakeoverState } from "../../../link/demotion.ts";
import { isForced } from "../../../link/promotion.ts";
import type { Message } from "../../../message/message.ts";
import type { Handover } from "../../../routing/handover.ts";
import type { DestinationView } from "../../../routing/view.ts";

/** Removes the links to primaries that this broker has taken over from by force. */
export function withoutFailedLinks(
  handover: Handover,
  state: TakeoverState,
  destination: Destination,
): Handover | undefined {
  const failed = listTakeovers(state, destination).filter(isForced);
  return withoutLinksTo(
    failed.map(({ from }) => from),
    handover,
    state,
  );
}

/**
 * Returns the part of a queue's handover that a message must wait for.
 *
 * After a planned promotion, the handover waits for this broker's messages to come back. While the
 * queue has no receiver, the demoted broker's own messages may join the backlog meanwhile. Holding
 * them in the inbound queue would keep the handover from ending.
 */
export function findHandoverFor(
  { brokerPath }: Message,
  { destination, candidates, handover }: DestinationView,
  state: TakeoverState,
): Handover | undefined {
  if (!handover) return undefined;
  const mayJoinBacklog = candidates.length === 0 && !brokerPath.includes(state.config.broker);
  const passed = listTakeovers(state, destination).filter(
    (promotion) => isForced(promotion) || (mayJoinBacklog && brokerPath.at(-1) === promotion.from),
  );
  return withoutLinksTo(
    passed.map(({ from }) => from),
    handover,
    state,
  );
}

/** Until a peer knows that it is demoted, its count leaves out the backlog that it will send back. */
export function awaitsDemotion(
  state: TakeoverState,
  link: LinkId,
  destination: Destination,
): boolean {
  const peer = findOutgoingConnector(state.config, link)?.to;
  return listTakeovers(state, destination).some(
    ({ from, acknowledgedAt }) => from === peer && acknowledgedAt === undefined,
  );
}

function withoutLinksTo(
  peers: readonly BrokerId[],
  handover: Handover,
  { config }: TakeoverState,
): Handover | undefined {
  if (peers.length === 0) return handover;
  const links = listOutgoingConnectors(config).flatMap(({ link, to }) =>
    peers.includes(to) ? [link] : [],
  );
  const stages = handover.stages
    .map((stage) => stage.filter((route) => route.to !== "link" || !links.includes(route.link)))
    .filter((stage) => stage.length > 0);
  return stages.length > 0 ? { ...handover, stages } : undefined;
}
