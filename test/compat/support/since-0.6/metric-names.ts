import { brokerId } from "../../../../core/ids.ts";
import { importFrom } from "../checkout.ts";
import { describeReports } from "../since-0.3/metric-names.ts";
import type { Surface } from "../surface.ts";

/** Returns the metrics, with their dimensions, and the log lines that 0.6 added. */
export async function readMetricNamesSince06(checkout: string): Promise<Record<string, Surface>> {
  const { createPowertoolsSinks } = await importFrom(checkout, "functions/telemetry/broker.ts");
  const { createErrorObserver } = await importFrom(checkout, "functions/telemetry/health.ts");
  const broker = brokerId("us");
  const source = { broker, metricOwner: { network: "compat" }, hasLegacyMetrics: true };
  return describeReports({
    "an error of status": () => {
      const sinks = createPowertoolsSinks(source, "spanmq-control");
      createErrorObserver(sinks, { network: "compat", broker })(["a link has stopped"]);
    },
  });
}
