import { setTimeout as sleep } from "node:timers/promises";
import { startNetwork } from "../../../local/network.ts";
import { activeMqPolicy } from "../support/activemq-policy.ts";
import { findFreePort } from "../support/broker.ts";
import { startJava } from "../support/java.ts";

export interface Server {
  readonly url: string;
  stop(): Promise<void>;
}

/** Enough for the whole suite. The broker would create any further queue on first use. */
const maxQueueCount = 195;
const maxQueuesPerTest = 3;
/** The emulators are busy for a while after a broker with many queues has started. */
const warmUpMsPerQueue = 155;

/** Starts one local broker and its gateway, with the standard queues that `TestScope.java` uses. */
export async function startSpanMq(testCount: number): Promise<Server> {
  const queueCount = Math.min(maxQueueCount, maxQueuesPerTest * testCount);
  const queues = Array.from({ length: queueCount }, (_, index) => `declared.${index}`);
  const us = {
    region: "us-east-1",
    queues: ["ActiveMQ.DLQ", ...queues],
    autoCreateDestinations: ["queue://>", "topic://>"],
  };
  const network = await startNetwork(
    { network: "suite", defaults: { policy: activeMqPolicy }, brokers: { us } },
    { subscriptionGraceSeconds: 0, gateway: { openwirePort: 0, onProblem() {} } },
  );
  await network.waitForRouting();
  await sleep(queueCount * warmUpMsPerQueue);
  return { url: network.openwireUrls.us ?? "", stop: () => network.stop() };
}

/** Starts a real ActiveMQ broker, to show which failures the runner itself causes. */
export async function startActiveMq(): Promise<Server> {
  const port = await findFreePort();
  const java = await startJava("ReferenceBroker", { port }, { project: "openwire" });
  return { url: `tcp://127.0.0.1:${port}`, stop: () => java.kill() };
}
