import { toDestinationKey } from "../../destination/destination.ts";
import { createNote, type FlowCause } from "../../explain/cause.ts";
import type { FlowQuestion } from "../../explain/facts.ts";
import type { BrokerId } from "../../ids.ts";
import { findLinkName } from "../../link/name.ts";
import { describeRoute } from "./rules/routes.ts";

/** Reports a FIFO queue whose new messages wait for earlier ones. The wait ends by itself. */
export function explainHandover(question: FlowQuestion, broker: BrokerId): FlowCause[] {
  const { brokers, message, connectors } = question;
  const view = brokers.get(broker)?.view;
  // Without a consumer, that is the cause.
  if (!view?.handover || view.candidates.length === 0) return [];
  const key = toDestinationKey(message.destination);
  const former = view.handover.stages.flat();
  const routes = former.map((route) => {
    const name =
      route.to === "link"
        ? `link ${findLinkName(route.link, connectors)}`
        : describeRoute(route, key);
    return route.remaining ? `${name} (${route.remaining} left)` : name;
  });
  // After a forced promotion, no handover waits for the link.
  const demoted = connectors.find(
    ({ link, to }) =>
      former.some((route) => route.to === "link" && route.link === link) &&
      brokers.get(to)?.view?.demotion?.to === broker,
  )?.to;
  const cause = demoted
    ? `The planned promotion from ${demoted} to ${broker} pauses ${key}. To keep its order`
    : `The consumers of ${key} have changed. To keep their order`;
  return [
    createNote(
      "handover",
      broker,
      `${cause}, broker ${broker} holds new ` +
        `messages until earlier ones have left ${routes.join(" and ")}.`,
      "Wait, or check the former consumer if the number does not fall.",
      ["status", "--broker", broker],
    ),
  ];
}
