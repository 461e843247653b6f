import { join } from "node:path";
import { describeAmqpEnd, startBridgeProcess } from "../../test/brokers/support/bridge-process.ts";
import { login, startJava } from "../../test/brokers/support/java.ts";
import { type BenchmarkBroker, javaFlags, queue } from "./broker.ts";

export interface RunningBridge {
  /** Empty for a bridge that runs inside the source broker. */
  readonly pids: readonly number[];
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
  /** The warm-up continues past these while a JVM still compiles. It cannot observe Node. */
  readonly minWarmUpRounds: number;
  start(source: BenchmarkBroker, targetPort: number): Promise<RunningBridge>;
}

const builtCommand = join(import.meta.dirname, "../../dist/esm/spanmq.js");
const maxBatchTime = 500;
/** Processes that share a backlog each end with a partial batch, which waits this long. */
const sharedBatchTimeMs = 20;
const mebibyte = 2 ** 20;

export function describeSpanMq(mode: string, maxInFlight: number): Contender {
  return {
    name: `SpanMQ, ${mode}`,
    port: "amqpPort",
    minWarmUpRounds: 3,
    start: (source, port) =>
      startSpanMq(source, {
        target: describeAmqpEnd(port, queue),
        mode,
        maxInFlight,
        processes: 1,
      }),
  };
}

export function describeSpanMqToSqs(maxInFlight: number, processes = 1): Contender {
  const arn = `arn:aws:sqs:us-east-1:000000000000:${queue}`;
  const mode = "DUPLICATES_OK";
  return {
    name: processes === 1 ? `SpanMQ, ${mode}` : `SpanMQ, ${mode}, ${processes} processes`,
    port: "sqsPort",
    consumers: processes,
    // The SDK's code runs once for ten messages, so Node optimizes it later than the AMQP codec.
    minWarmUpRounds: 8 * processes,
    start: (source, port) =>
      startSpanMq(source, {
        target: { arn, endpoint: toEndpoint(port) },
        mode,
        maxInFlight,
        processes,
      }),
  };
}

interface SpanMqSetup {
  readonly target: object;
  readonly mode: string;
  readonly maxInFlight: number;
  readonly processes: number;
}

async function startSpanMq(
  { amqpPort }: BenchmarkBroker,
  { target, mode, maxInFlight, processes }: SpanMqSetup,
): Promise<RunningBridge> {
  const file = {
    name: "bench",
    source: describeAmqpEnd(amqpPort, queue),
    target,
    qualityOfServiceMode: mode,
    maxBatchSize: Math.min(100, maxInFlight),
    maxBatchTime: processes === 1 ? maxBatchTime : sharedBatchTimeMs,
    maxInFlight,
  };
  const env = { AWS_ACCESS_KEY_ID: "test", AWS_SECRET_ACCESS_KEY: "test" };
  const children = Array.from({ length: processes }, () =>
    startBridgeProcess(file, { command: builtCommand, env }),
  );
  return {
    pids: children.map(({ pid }) => pid),
    checkRunning() {
      for (const child of children) child.checkRunning();
    },
    kill: () => Promise.all(children.map((child) => child.kill())),
  };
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
    minWarmUpRounds: batches ? 12 : 3,
    start: ({ jmsPort: sourcePort, folder }, port) =>
      startJavaBridge(
        "CamelBridge",
        { ...login, sourcePort, queue, endpoint: toEndpoint(port), consumers, batches },
        { project: "camel", cwd: folder, flags: javaFlags },
      ),
  };
}

async function startJavaBridge(...args: Parameters<typeof startJava>): Promise<RunningBridge> {
  const { pid, kill } = await startJava(...args);
  return { pids: [pid], kill };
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
    minWarmUpRounds: 3,
    start: ({ jmsPort: sourcePort, folder }, targetPort) =>
      startJavaBridge(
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
  minWarmUpRounds: 20,
  async start(source, targetPort) {
    await source.deployBridge(targetPort, 20 * mebibyte);
    return { pids: [], kill: source.destroyBridge };
  },
};
