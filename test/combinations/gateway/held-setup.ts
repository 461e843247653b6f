import { onTestFinished } from "vitest";
import { createGateway, type GatewayOptions } from "../../../gateway/index.ts";
import {
  connectOpenWire,
  type OpenWireOptions,
  type Received,
  type SendOptions,
} from "../../support/openwire-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "../enforced-account.ts";

const region = "us-east-1";
const us = {
  region,
  queues: ["in", "out", "lenient", "in.fifo", "out.fifo"],
  destinationPolicies: [
    // One used delivery makes a dead letter.
    { destination: "queue://in", redeliveryPolicy: { maximumRedeliveries: 0 } },
    { destination: "queue://lenient", redeliveryPolicy: { maximumRedeliveries: 1 } },
  ],
};

export const atomic = { atomicCommits: true };

export function awsError(name: string, $fault = "client", fields = {}): Error {
  return Object.assign(new Error(name), { name, $fault, ...fields });
}

export function toTexts(messages: readonly Received[]) {
  return messages.map(({ text }) => text);
}

/**
 * Starts a broker, with any further keys in `broker`, and its gateway on a virtual clock. Its
 * commits are atomic only if the options say so.
 */
export async function startOnVirtualClock(
  options: Partial<GatewayOptions> = {},
  { broker = {}, sdkRetries = false } = {},
) {
  const destinationPolicies = ["in", "out"].map((name) => ({
    destination: `queue://${name}.fifo`,
    home: "us",
  }));
  const brokers = { us: { ...us, ...broker } };
  const { stacks } = prepareNetwork({ defaults: { destinationPolicies }, brokers });
  const aws = await startVirtualNetwork(stacks, { sdkRetries });
  const problems: Error[] = [];
  const gateway = await createGateway({
    network: "shop",
    broker: "us",
    env: { ...aws.environmentFor(region), AWS_SESSION_TOKEN: "gateway" },
    port: 0,
    openwirePort: 0,
    stompPort: 0,
    drainTimeoutMs: 0,
    atomicCommits: false,
    onProblem: (problem) => problems.push(problem),
    ...options,
  });
  onTestFinished(() => {
    aws.interfere();
    return gateway.close();
  });
  const toPort = (url = "") => Number(new URL(url).port);
  const port = toPort(gateway.openwireUrl);
  const connect = (login?: OpenWireOptions) => connectOpenWire(port, login);

  /** Opens a consumer on a new connection, and waits for what the queue has. */
  async function receive(queue: string) {
    const client = await connect();
    const consumer = await client.consume(queue);
    await sleep(5_000);
    return {
      client,
      consumer,
      received: consumer.received,
      async commit(inputs: Received[], to: string, bodies: string[], fields?: SendOptions) {
        const transactionId = client.begin();
        for (const body of bodies) await client.send(to, body, { ...fields, transactionId });
        consumer.ack(inputs, "standard", transactionId);
        await client.commit(transactionId);
      },
    };
  }

  return {
    aws,
    gateway,
    port,
    amqpPort: gateway.port,
    stompPort: toPort(gateway.stompUrl),
    connect,
    receive,
    listProblems: (code: string) =>
      problems.filter((each) => "code" in each && each.code === code).map(({ message }) => message),
    async fill(queue: string, bodies: readonly string[], fields?: SendOptions) {
      const client = await connect();
      await Promise.all(bodies.map((body) => client.send(queue, body, fields)));
    },
    /** Consumes a queue for longer than a visibility timeout or a sweep, and returns its bodies. */
    async drain(queue: string) {
      const bodies: (string | undefined)[] = [];
      await (await connect()).consume(queue, {
        onMessage(message, consumer) {
          bodies.push(message.text);
          consumer.ack(message);
        },
      });
      await sleep(45_000);
      return bodies;
    },
    /** Fails the gateway's matching calls. */
    fail(
      operations: RegExp,
      durationMs: number,
      error: Error | "hangs" = awsError("InternalError", "server"),
    ) {
      const until = Date.now() + durationMs;
      aws.interfere(({ caller, operation }) =>
        caller === "gateway" && operations.test(operation) && Date.now() < until
          ? error
          : undefined,
      );
    },
  };
}
