import {
  type ConnectionContext,
  createConnection,
  createConnectionId,
  createScheduleChecker,
  openContext,
  SpanMqError,
} from "../../client/internal.ts";
import type { Destination } from "../../core/destination/destination.ts";
import { describeFailure } from "../../core/error-text.ts";
import { Budget } from "../budget.ts";
import type { Service, ServiceOptions } from "../contract.ts";
import { checkExists, createAddressMap, resolveAddress } from "./addresses.ts";
import type { Broker } from "./broker.ts";
import { serveConnection } from "./connection.ts";
import { DeliveryCounts } from "./consuming/delivery-counts.ts";
import { canHaveFeed } from "./consuming/feeds.ts";
import { Prefetchers } from "./consuming/prefetchers.ts";
import { createSampleScheduler } from "./consuming/sample-scheduler.ts";
import { createNameChecker } from "./name-warnings.ts";
import { BatchGate } from "./sending/batch-gate.ts";
import { RecentSends } from "./sending/recent-sends.ts";
import { TopicNames } from "./sending/topic-names.ts";
import { Temporaries } from "./temporaries.ts";

/** Looks the broker up, once for all the connections that the gateway will serve. */
export async function openService(options: ServiceOptions): Promise<Service> {
  const context = await openContext(options.broker, createConnectionId(), options.onProblem);
  return createService({ ...context, awsOptions: options.broker }, options);
}

export function createService(
  context: ConnectionContext,
  { id, fifo, limits, counters }: Pick<ServiceOptions, "id" | "fifo" | "limits" | "counters">,
): Service {
  const addresses = createAddressMap(fifo, context.config.destinationPolicies);
  const client = createConnection(context);
  const deliveryCounts = new DeliveryCounts();
  const budgets = {
    sends: new Budget(limits.maxBufferedBytes),
    transactions: new Budget(limits.maxBufferedBytes),
    deliveries: new Budget(limits.maxBufferedBytes),
  };
  const prefetchers = new Prefetchers(context, client, deliveryCounts, budgets.deliveries, id);
  const temporaries = new Temporaries(context, client, deliveryCounts, budgets.deliveries);
  const broker: Broker = {
    context,
    client,
    addresses,
    checkName: createNameChecker(context),
    checkSchedule: createScheduleChecker(context.onProblem),
    prefetchers,
    temporaries,
    deliveryCounts,
    replyAddresses: new Map(),
    batchGate: new BatchGate(),
    recentSends: new RecentSends(),
    topicNames: new TopicNames(context),
    scheduleSample: createSampleScheduler(),
    budgets,
    limits,
    counters,
  };
  const clientIds = new Set<string>();
  const served = new Set<Promise<void>>();
  return {
    serve(peer) {
      const { drain, ended } = serveConnection(broker, peer, clientIds);
      served.add(ended);
      void ended.then(() => served.delete(ended));
      return {
        drain() {
          prefetchers.beginShutdown();
          return drain();
        },
      };
    },
    async keepTopics(names) {
      const topics = names.map((name) => parseKeptTopic(broker, name));
      await Promise.all(topics.map((topic) => prefetchers.feeds.keep(topic)));
    },
    async close() {
      await Promise.all(served);
      await prefetchers.close();
      await client.close();
    },
  };
}

function parseKeptTopic({ context, addresses }: Broker, address: string): Destination {
  try {
    const topic = resolveAddress({ address, capabilities: ["topic"] }, addresses);
    if (!canHaveFeed(topic)) throw new Error("name a topic that is neither temporary nor advisory");
    checkExists(context.config, topic);
    return topic;
  } catch (cause) {
    const text = `${JSON.stringify(address)} in \`topics\` (--topic): ${describeFailure(cause)}`;
    throw new SpanMqError(text, { code: "INVALID_ARGUMENT", cause });
  }
}
