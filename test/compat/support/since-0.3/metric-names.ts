import { brokerId } from "../../../../core/ids.ts";
import { importFrom } from "../checkout.ts";
import { installProcessHooks } from "../process-hooks.ts";
import { addToSurface, type Surface } from "../surface.ts";

/** The part of a document in CloudWatch's embedded metric format that names its metrics. */
interface MetricMetadata {
  readonly CloudWatchMetrics: readonly {
    readonly Namespace: string;
    readonly Dimensions: readonly string[][];
    readonly Metrics: readonly { readonly Name: string; readonly Unit: string }[];
  }[];
}

/** Returns the metrics, with their dimensions, and the log lines that 0.3 added. */
export async function readMetricNamesSince03(checkout: string): Promise<Record<string, Surface>> {
  return describeReports(await listReports(checkout));
}

/** Runs each report, and returns the metrics and log lines that it wrote. */
export function describeReports(reports: Record<string, () => void>): Record<string, Surface> {
  const names: Record<string, Surface> = {};
  for (const [event, report] of Object.entries(reports)) {
    const hooks = installProcessHooks(0);
    try {
      report();
    } finally {
      hooks.restore();
    }
    names[event] = describeDocuments(hooks.telemetry);
  }
  return names;
}

/** The events have only the fields that the release read, hence the casts. */
async function listReports(checkout: string): Promise<Record<string, () => void>> {
  const broker = await importFrom(checkout, "functions/telemetry/broker.ts");
  const { createCopyMetrics } = await importFrom(checkout, "functions/telemetry/copies.ts");
  const health = await importFrom(checkout, "functions/telemetry/health.ts");
  const { createStandbyObserver } = await importFrom(checkout, "functions/telemetry/standby.ts");
  const us = brokerId("us");
  const source = { broker: us, metricOwner: { network: "compat" }, hasLegacyMetrics: true };
  const createSinks = () => broker.createPowertoolsSinks(source, "spanmq-control");
  const refusal = { event: "command", verdict: "refused", why: "denied", ref: "1", senderId: "id" };
  const fault = { what: "cannot send", resource: "queue", error: "denied", since: 1 };
  const job = { request: { job: "promote", id: "1", from: us }, phase: "done", destinations: [] };
  return {
    "a refused event": () => broker.createObserver(createSinks()).controlled([refusal as never]),
    "a copy's lag": () => createCopyMetrics(source, Date.now).lagged(1),
    "a failed copy": () => createCopyMetrics(source, Date.now).failed(1),
    "a fault": () => {
      const gauge = health.createFaultGauge({ network: "compat", broker: us }, true);
      health.createHealthObserver(createSinks(), gauge)([fault]);
    },
    "a job's step": () => createStandbyObserver(us).stepped({ ...job, why: "slow" } as never),
    "an undecodable journal record": () =>
      createStandbyObserver(us).appended(
        { primary: us, writer: "broker" },
        { deadLettered: 1, failures: [] },
      ),
  };
}

function describeDocuments(documents: readonly Record<string, unknown>[]): Surface {
  const surface: Surface = {};
  for (const { _aws: metadata, ...fields } of documents) {
    if (!metadata) {
      for (const field of Object.keys(fields))
        addToSurface(surface, `log ${fields.service} ${fields.message}`, field);
      continue;
    }
    for (const { Namespace, Dimensions, Metrics } of (metadata as MetricMetadata).CloudWatchMetrics)
      for (const { Name, Unit } of Metrics)
        for (const dimensions of Dimensions) {
          const values = dimensions.toSorted().map((name) => `${name}=${fields[name]}`);
          addToSurface(surface, `metric ${Namespace} ${Name} ${Unit}`, values.join(","));
        }
  }
  return surface;
}
