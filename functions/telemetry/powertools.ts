import { Logger } from "@aws-lambda-powertools/logger";
import { Metrics } from "@aws-lambda-powertools/metrics";
import type { BrokerId } from "../../core/ids.ts";

interface MetricWriter {
  addDimensions(...args: Parameters<Metrics["addDimensions"]>): unknown;
  addMetric(...args: Parameters<Metrics["addMetric"]>): unknown;
}

type LogLevel = "SILENT" | "ERROR" | "WARN" | "INFO" | "DEBUG";

let localLogLevel: LogLevel | undefined;

/**
 * Sets the log level of the brokers that run in this process. Powertools' variables still take
 * precedence. Setting those instead would also change the application's own loggers.
 */
export function setLocalLogLevel(level: LogLevel | undefined): void {
  localLogLevel = level;
}

export function createLogger(serviceName: string, broker: BrokerId): Logger {
  // Lambda's JSON log format sets this variable, and Powertools would let it override `logLevel`.
  if (process.env.POWERTOOLS_LOG_LEVEL) delete process.env.AWS_LAMBDA_LOG_LEVEL;
  const logLevel = process.env.POWERTOOLS_LOG_LEVEL ? undefined : localLogLevel;
  return new Logger({
    serviceName,
    persistentLogAttributes: { broker },
    ...(logLevel && { logLevel }),
  });
}

/** Returns a writer that publishes each metric at once. Reuse it, because it is costly to create. */
export function createMetricWriter(serviceName: string): MetricWriter {
  const isQuiet = localLogLevel && localLogLevel !== "INFO" && localLogLevel !== "DEBUG";
  if (isQuiet && process.env.POWERTOOLS_METRICS_DISABLED === undefined)
    return { addDimensions() {}, addMetric() {} };
  return new Metrics({
    namespace: "SpanMQ",
    serviceName,
    logger: createMetricsLogger(serviceName),
  }).singleMetric();
}

/** Powertools warns whenever two dimension sets share a key, although the format allows it. */
function createMetricsLogger(serviceName: string): Logger {
  const logger = new Logger({ serviceName });
  const warn = logger.warn.bind(logger);
  logger.warn = (message) => {
    if (!String(message).includes("both a dimension set and dimension set")) warn(message);
  };
  return logger;
}
