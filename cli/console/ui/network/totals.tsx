import type { ComponentChildren, VNode } from "preact";
import { listUnconfirmed } from "../../../../admin/outages/health.ts";
import {
  countWaiting,
  formatWaiting,
  formatWaitingPlaces,
} from "../../../../admin/status/totals.ts";
import type { NetworkStatus } from "../../../../admin/types/status.ts";
import { Sparkline } from "../shared/chart.tsx";
import { sumBy, type Tone } from "../shared/format.ts";
import { useSettings } from "../shared/hooks.ts";
import { addRates, formatRate, getProducerRates, type Traffic } from "./rates.tsx";

export function Totals({ status, traffic }: { status: NetworkStatus; traffic: Traffic }): VNode {
  const all = useSettings().brokers;
  const { brokers, links, deadLetters } = status;
  const working = all.length - listUnconfirmed(status).length;
  const started = links.filter(({ state }) => state === "started").length;
  const waiting = countWaiting(status);
  // A dead-letter queue that holds messages is an error, and one that cannot be read is a warning.
  const hasUnreadDeadLetters = status.problems.some(
    ({ kind, severity }) => kind === "dead-letters" && severity === "warning",
  );
  const rates = addRates(traffic.map(getProducerRates));

  /** A sum that lacks some brokers says so, and one that lacks all of them has no value. */
  function describeSum(value: string | number, counted: readonly { broker: string }[]) {
    const missing = all.filter(({ broker }) => !counted.some((each) => each.broker === broker));
    if (counted.length === 0) return { value: "unknown", tone: "neutral" } as const;
    const note = missing.length > 0 && `without ${missing.map(({ broker }) => broker).join(", ")}`;
    return { value, note };
  }

  return (
    <dl class="totals">
      <Total
        label="Brokers working"
        value={`${working} of ${all.length}`}
        {...(working < all.length && { tone: "error" })}
      />
      <Total
        label="Links started"
        value={`${started} of ${links.length}`}
        {...(started < links.length && { tone: "error" })}
      />
      <Total label="Routed from producers" {...describeSum(formatRate(rates), traffic)}>
        {rates && <Sparkline values={rates} width={64} height={22} />}
      </Total>
      <Total label="Messages waiting" {...describeSum(formatWaiting(waiting), brokers)}>
        {waiting.total > waiting.inQueues && <small>{formatWaitingPlaces(waiting)}</small>}
      </Total>
      <Total
        label={hasUnreadDeadLetters ? "Dead letters in readable queues" : "Dead letters"}
        {...(deadLetters.length > 0 && { tone: "error" })}
        {...describeSum(
          sumBy(deadLetters, ({ messages }) => messages),
          brokers,
        )}
      />
      <Total
        label="Registered clients"
        {...describeSum(
          sumBy(brokers, ({ connections }) => connections),
          brokers,
        )}
      />
    </dl>
  );
}

function Total({
  label,
  value,
  tone,
  note,
  children,
}: {
  label: string;
  value: string | number;
  tone?: Tone | undefined;
  note?: string | false | undefined;
  children?: ComponentChildren;
}): VNode {
  return (
    <div class="card">
      <dt>{label}</dt>
      <dd class={tone}>
        {value.toLocaleString()} {children}
        {note && <small class="warning">{note}</small>}
      </dd>
    </div>
  );
}
