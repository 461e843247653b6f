import { isDirectQueue } from "../../core/config/direct.ts";
import { createNote, type FlowCause } from "../../core/explain/cause.ts";
import type { FlowQuestion } from "../../core/explain/facts.ts";

/** Says whether the clients of a running broker send straight to a queue with the `direct` policy. */
export function explainDirectSends({ from, brokers, message }: FlowQuestion): FlowCause[] {
  const { config, view } = brokers.get(from) ?? {};
  if (!config || !view || !isDirectQueue(config, message.destination)) return [];
  if (view.direct !== undefined)
    return [
      createNote(
        "direct",
        from,
        `Clients at ${from} send straight to the queue at ${view.direct}, so no broker logs or ` +
          "counts those messages.",
        'None is needed. To route every message through the brokers, remove "direct".',
      ),
    ];
  return [
    createNote(
      "direct",
      from,
      `The queue has no direct route from ${from} now, so clients use the ingress queue.`,
      `A direct route needs all consumers at one broker: ${from}, or one that a healthy link ` +
        'leads to, in the same account and with "direct" set. No consumer may have a selector, ' +
        "a prefetchSize or a wildcard, or be exclusive.",
    ),
  ];
}
