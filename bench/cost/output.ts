import type { NetworkInput } from "../../core/config/define-network.ts";
import { parseNetworkOrThrow } from "../../infra/network/read-network.ts";
import { accountId } from "../../local/resources/resource-type.ts";
import { prices } from "../prices.ts";

/** The handlers run in this process, so they read its variables and log to its streams. */
export async function captureOutput<T>(
  configuration: NetworkInput,
  run: (output: string[]) => Promise<T>,
): Promise<T> {
  const output: string[] = [];
  const { env } = process;
  const { stdout, stderr } = process;
  const [writeOut, writeError] = [stdout.write, stderr.write];
  const logLevel = parseNetworkOrThrow(configuration, accountId).brokers[0]?.deployment?.logLevel;
  process.env = {
    ...env,
    POWERTOOLS_LOG_LEVEL: logLevel?.toUpperCase(),
    POWERTOOLS_METRICS_DISABLED: "false",
  };
  stdout.write = (text) => output.push(String(text)) > 0;
  stderr.write = stdout.write;
  try {
    return await run(output);
  } finally {
    stdout.write = writeOut;
    stderr.write = writeError;
    process.env = env;
  }
}

/** A line in CloudWatch's embedded metric format. */
interface MetricDocument extends Record<string, unknown> {
  readonly _aws: {
    readonly CloudWatchMetrics: readonly {
      readonly Dimensions: readonly (readonly string[])[];
      readonly Metrics: readonly { readonly Name: string }[];
    }[];
  };
}

/** Returns US dollars a month. CloudWatch bills each name with each set of dimension values. */
export function priceCustomMetrics(output: readonly string[]): number {
  const metrics = output.filter((line) => line.includes('"_aws"')).flatMap(listMetrics);
  return new Set(metrics).size * prices.metricMonth;
}

function listMetrics(line: string): string[] {
  const document: MetricDocument = JSON.parse(line);
  return document._aws.CloudWatchMetrics.flatMap(({ Dimensions, Metrics }) =>
    Dimensions.flatMap((keys) => {
      const values = keys.map((key) => `${key}=${document[key]}`).sort();
      return Metrics.map(({ Name }) => [Name, ...values].join());
    }),
  );
}
