import { vi } from "vitest";
import { toTransportRecord } from "../../../aws/transport/codec.ts";
import type { ConnectionContext } from "../../../client/broker/context.ts";
import type { SpanMqError } from "../../../client/errors/errors.ts";
import type { SendOptions } from "../../../client/message/outgoing.ts";
import { createProducer } from "../../../client/producer/producer.ts";
import { createDirectSender } from "../../../client/transport/direct.ts";
import { BrokerWatch } from "../../../client/watch/broker-watch.ts";
import { createMemoryBodies } from "../../support/memory/bodies.ts";
import { type SimulatedNetwork, simulate } from "../../support/simulator/network.ts";
import { type Connector, networkOf } from "../../support/simulator/topologies.ts";
import type { FakeBroker } from "../fake-broker.ts";

const directBroker = {
  queues: ["orders"],
  destinationPolicies: [{ destination: "orders", direct: true }],
};

/** Describes brokers that all declare `orders` with the `direct` policy. */
export function directNetwork(
  topology = "a <-> b",
  connector: Connector = {},
  overrides: Record<string, object> = {},
) {
  const brokers = ["a", "b", "c"].map((id) => [id, { ...directBroker, ...overrides[id] }]);
  return networkOf(topology, connector, { brokers: Object.fromEntries(brokers) });
}

/** Starts a simulated network whose clock the client's fake clock follows. */
export async function startDirectNetwork(input = directNetwork()) {
  const network = await simulate(input);
  vi.setSystemTime(network.now());
  async function run(ms?: number) {
    await network.run(ms);
    vi.setSystemTime(network.now());
  }
  return { ...network, run };
}

export const errors = {
  timeout: () => Object.assign(new Error("timed out"), { name: "TimeoutError" }),
  denied: () => Object.assign(new Error("denied"), { name: "AccessDenied", $fault: "client" }),
  missing: () => Object.assign(new Error("gone"), { name: "QueueDoesNotExist", $fault: "client" }),
};

/** Gives a fake broker's context a direct route for the queue `jobs`, which leads to `target`. */
export function withDirectRoute(context: ConnectionContext, target: FakeBroker): ConnectionContext {
  const destinationPolicies = [{ destination: "queue://jobs", direct: true }] as const;
  const view = { direct: "b", directRegion: "eu-west-1" };
  const direct = createDirectSender({
    ...context,
    config: { ...context.config, queues: ["jobs"], destinationPolicies },
    stateStore: { read: async () => ({ value: view }) } as never,
    sqs: () => target as never,
  });
  return { ...context, direct };
}

/** The client's real producer, on the queues and the state table of a simulated broker. */
export function connectProducer(network: Pick<SimulatedNetwork, "broker" | "cloud">, at: string) {
  const { config, where: addresses, stateStore } = network.broker(at);
  const producer = {
    /** The queue of each SQS call, such as `b-q-orders`. */
    calls: [] as string[],
    reads: 0,
    problems: [] as SpanMqError[],
    /** Wraps each direct call. It may throw before or after `store`. */
    onDirectCall: async (store: () => object): Promise<object> => store(),
    beforeRead: async (): Promise<void> => {},
    async send(body: string | Uint8Array, options: SendOptions = {}, queue = "orders") {
      return (await real.send(queue, body, options)).complete();
    },
  };

  function store(QueueUrl: string, entry: Record<string, never>) {
    const name = QueueUrl.split("/").at(-1);
    const arn = network.cloud.queues.arns().find((each) => each.endsWith(`:${name}`)) ?? "";
    const { MessageBody: Body, MessageAttributes, Id } = entry;
    const { body, attributes } = toTransportRecord({ Body, MessageAttributes });
    const MessageId = network.cloud.queues.send(arn, { body, attributes });
    if (MessageId === undefined) throw errors.missing();
    return { Id, MessageId };
  }

  function createSqs(wrap: (store: () => object) => Promise<object>) {
    return {
      send({ input }: { input: { QueueUrl: string; Entries?: Record<string, never>[] } }) {
        const { QueueUrl, Entries } = input;
        producer.calls.push(QueueUrl.replace(/.*spanmq-test-/, ""));
        return wrap(() =>
          Entries
            ? { Successful: Entries.map((entry) => store(QueueUrl, entry)) }
            : store(QueueUrl, input as never),
        );
      },
    } as never;
  }

  async function read(...key: Parameters<typeof stateStore.read>) {
    producer.reads += 1;
    await producer.beforeRead();
    return stateStore.read(...key);
  }

  const context = {
    config,
    addresses,
    onProblem: (problem: Error) => void producer.problems.push(problem as SpanMqError),
  };
  const real = createProducer({
    ...context,
    watch: new BrokerWatch(
      { config } as never,
      { read: async () => undefined, list: async () => [] },
      context.onProblem,
    ),
    bodies: createMemoryBodies(),
    sendSqs: createSqs(async (call) => call()),
    direct: createDirectSender({
      ...context,
      stateStore: { read } as never,
      sqs: () => createSqs((call) => producer.onDirectCall(call)),
    }),
  } as never);
  return producer;
}
