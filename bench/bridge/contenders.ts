import { join } from "node:path";
import { describeAmqpEnd, startBridgeProcess } from "../../test/brokers/support/bridge-process.ts";
import { login, startJava } from "../../test/brokers/support/java.ts";
import { type BenchmarkBroker, javaFlags, queue } from "./broker.ts";

export interface RunningBridge {
  /** Not set for a bridge that runs inside the source broker. */
  readonly pid?: number;
  checkRunning?(): void;
  kill(): Promise<unknown>;
}

export type PortName = "amqpPort" | "jmsPort" | "sqsPort";

export interface Contender {
  readonly name: string;
  /** The target's port for the bridge's protocol. */
  readonly port: PortName;
  /** How many consumers it opens at the source. @default 1 */
  readonly consumers?: number;
  /** A new JVM or Node process needs many messages before it has compiled its code. */
  readonly warmUpRounds: number;
  start(source: BenchmarkBroker, targetPort: number): Promise<RunningBridge>;
}

const builtCommand = join(import.meta.dirname, "../../dist/esm/spanmq.js");
const maxBatchTime = 500;
const mebibyte = 2 ** 20;

export function describeSpanMq(mode: string, maxInFlight: number): Contender {
  return {
    name: `SpanMQ, ${mode}`,
    port: "amqpPort",
    warmUpRounds: 2,
    start: (source, port) => startSpanMq(source, describeAmqpEnd(port, queue), mode, maxInFlight),
  };
}

export function describeSpanMqToSqs(maxInFlight: number): Contender {
  const arn = `arn:aws:sqs:us-east-1:000000000000:${queue}`;
  return {
    name: "SpanMQ, DUPLICATES_OK",
    port: "sqsPort",
    warmUpRounds: 2,
    start: (source, port) =>
      startSpanMq(source, { arn, endpoint: toEndpoint(port) }, "DUPLICATES_OK", maxInFlight),
  };
}

async function startSpanMq(
  { amqpPort }: BenchmarkBroker,
  target: object,
  qualityOfServiceMode: string,
  maxInFlight: number,
): Promise<RunningBridge> {
  const file = {
    name: "bench",
    source: describeAmqpEnd(amqpPort, queue),
    target,
    qualityOfServiceMode,
    maxBatchSize: Math.min(100, maxInFlight),
    maxBatchTime,
    maxInFlight,
  };
  const env = { AWS_ACCESS_KEY_ID: "test", AWS_SECRET_ACCESS_KEY: "test" };
  return startBridgeProcess(file, { command: builtCommand, env });
}

export interface CamelSetup {
  readonly consumers: number;
  /** Camel's options cannot batch without a risk of loss, so this uses a custom JMS consumer. */
  readonly batches: boolean;
}

/** Like DUPLICATES_OK, the route can repeat a message but cannot lose one. */
export function describeCamel({ consumers, batches }: CamelSetup): Contender {
  return {
    name: `Camel, ${consumers} consumers, ${batches ? "custom batches" : "single sends"}`,
    port: "sqsPort",
    consumers,
    warmUpRounds: batches ? 12 : 3,
    start: ({ jmsPort: sourcePort, folder }, port) =>
      startJava(
        "CamelBridge",
        { ...login, sourcePort, queue, endpoint: toEndpoint(port), consumers, batches },
        { project: "camel", cwd: folder, flags: javaFlags },
      ),
  };
}

function toEndpoint(port: number): string {
  return `http://127.0.0.1:${port}`;
}

/** Its consumer window holds the next batch while it sends one. */
export function describeJmsBridge(mode: string): Contender {
  const settings = { qualityOfServiceMode: mode, maxBatchSize: 1_000, maxBatchTime, queue };
  return {
    name: `JMSBridgeImpl, ${mode}`,
    port: "jmsPort",
    warmUpRounds: 2,
    start: ({ jmsPort: sourcePort, folder }, targetPort) =>
      startJava(
        "ReferenceBridge",
        { ...settings, sourcePort, targetPort, windowBytes: 4 * mebibyte },
        { cwd: folder, flags: javaFlags },
      ),
  };
}

/**
 * Duplicate detection makes it once and only once, so it is a peer for every mode. Its producer
 * window is 20 times the default, and holds fewer messages than the target's cache of 20,000 ids.
 */
export const coreBridge: Contender = {
  name: "Core bridge",
  port: "jmsPort",
  warmUpRounds: 1,
  async start(source, targetPort) {
    await source.deployBridge(targetPort, 20 * mebibyte);
    return { kill: source.destroyBridge };
  },
};
