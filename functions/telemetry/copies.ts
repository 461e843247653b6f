import { MetricUnit } from "@aws-lambda-powertools/metrics";
import type { CopyMetrics } from "../../core/broker/standby/copies/ports.ts";
import type { MetricSource } from "./broker.ts";
import { createMetricWriter } from "./powertools.ts";

const sampleIntervalMs = 10_000;

/**
 * Publishes the metrics of a broker's copies, with the dimensions of dispatch's other metrics. Each
 * value is a billed log line, so an instance skips a lag unless it is the first in ten seconds, or
 * more than twice the last that it published.
 */
export function createCopyMetrics(
  { broker, metricOwner }: MetricSource,
  clock: () => number,
): CopyMetrics {
  const metrics = createMetricWriter("spanmq-dispatch");
  const dimensions = { ...metricOwner, broker, link: "none" };
  let last: { readonly at: number; readonly lagMs: number } | undefined;
  return {
    lagged(measuredMs) {
      // SQS's clock may be ahead of this one.
      const [at, lagMs] = [clock(), Math.max(0, measuredMs)];
      if (last && at - last.at < sampleIntervalMs && lagMs <= 2 * last.lagMs) return;
      last = { at, lagMs };
      metrics.addDimensions(dimensions);
      metrics.addMetric("StandbyLag", MetricUnit.Milliseconds, lagMs);
    },
    failed(count) {
      metrics.addDimensions(dimensions);
      metrics.addMetric("CopiesFailed", MetricUnit.Count, count);
    },
  };
}
