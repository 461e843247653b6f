import { toDestination, toDestinationKey } from "../../core/destination/destination.ts";
import {
  BridgeConfigurationError,
  type ConnectContext,
  type SourceProvider,
  type TargetProvider,
} from "../../core/jms-bridge/runner/provider.ts";
import { parseOptions } from "../parse-options.ts";
import { AmqpConnection } from "./connection.ts";
import { loadLogin, loadTlsOptions } from "./credentials.ts";
import { DeadLetterQueue } from "./dead-letters.ts";
import { type AmqpOptions, amqpOptionsSchema, parseBrokerUrl } from "./options.ts";
import { Quarantine } from "./quarantine.ts";
import { openSource } from "./source.ts";
import { openTarget } from "./target.ts";

/**
 * Reads a queue or topic of an AMQP 1.0 broker, such as ActiveMQ Classic or Artemis.
 *
 * @throws BridgeConfigurationError if the options are invalid.
 * @example
 * amqpSource({ url: "amqps://mq.example.com", destination: "queue://orders", credentials })
 */
export function amqpSource(options: AmqpOptions): SourceProvider {
  const endpoint = parseEndpoint(options);
  return {
    address: endpoint.address,
    kind: endpoint.kind,
    connect(context) {
      // A broker identifies a durable subscription by the container id and the link name.
      const isDurable = endpoint.destination.kind === "topic" && !!context.subscriptionName;
      const containerId = isDurable ? (context.clientId ?? context.bridgeName) : undefined;
      return connect(endpoint, context, containerId, (connection) =>
        openSource(
          connection,
          endpoint.destination,
          context,
          createDeadLetterQueue(endpoint, context, connection),
        ),
      );
    },
  };
}

/**
 * Sends to a queue or topic of an AMQP 1.0 broker, such as ActiveMQ Classic or Artemis.
 *
 * @throws BridgeConfigurationError if the options are invalid.
 */
export function amqpTarget(options: AmqpOptions): TargetProvider {
  const endpoint = parseEndpoint(options);
  const quarantine = new Quarantine();
  return {
    address: endpoint.address,
    kind: endpoint.kind,
    connect: (context) =>
      connect(endpoint, context, undefined, (connection) =>
        openTarget(connection, endpoint.destination, quarantine, endpoint.maxMessageBytes),
      ),
  };
}

type Endpoint = ReturnType<typeof parseEndpoint>;

function parseEndpoint(options: AmqpOptions) {
  const { credentials } = options;
  const isGivenInCode = typeof credentials === "function" || "password" in Object(credentials);
  const data = parseOptions(
    amqpOptionsSchema,
    isGivenInCode ? { ...options, credentials: undefined } : options,
  );
  const brokers = [data.url].flat().map(parseBrokerUrl);
  const unencrypted = brokers.find((broker) => !broker.usesTls);
  if (data.tls && unencrypted) {
    throw new BridgeConfigurationError(
      `"tls" is set, but ${unencrypted.url} is not encrypted. Use amqps://, or remove "tls".`,
    );
  }
  const destination = toDestination(data.destination);
  const urls = brokers.map(({ url }) => url).sort();
  const address = `${urls.join(",")}/${toDestinationKey(destination)}`;
  const kind = destination.kind as "queue" | "topic";
  return { ...data, brokers, destination, kind, address, credentials };
}

function createDeadLetterQueue(
  endpoint: Endpoint,
  context: ConnectContext,
  source: AmqpConnection,
): DeadLetterQueue {
  const brokers = endpoint.brokers.filter(({ url }) => url === source.url);
  return new DeadLetterQueue(endpoint.destination, source, (queue, reportFailure) => {
    const ownContext = { ...context, reportFailure, onAbandoned: () => {} };
    return connect({ ...endpoint, brokers }, ownContext, undefined, (connection) =>
      openTarget(connection, queue, new Quarantine()),
    );
  });
}

/** Tries the brokers in order. Each gets an equal share of the time that is left. */
async function connect<T>(
  { brokers, credentials, tls }: Endpoint,
  context: ConnectContext,
  containerId: string | undefined,
  openLinks: (connection: AmqpConnection) => Promise<T>,
): Promise<T> {
  const deadline = performance.now() + context.connectTimeoutMs;
  const abandoned = new AbortController();
  context.onAbandoned(() => abandoned.abort());
  const settings = {
    login: await loadLogin(credentials, context.connectTimeoutMs),
    tls: await loadTlsOptions(tls),
    containerId: containerId ?? `spanmq-${context.bridgeName}-${crypto.randomUUID()}`,
  };

  const errors: Error[] = [];
  for (const [index, broker] of brokers.entries()) {
    abandoned.signal.throwIfAborted();
    const connection = new AmqpConnection(broker, settings);
    abandoned.signal.onabort = () => connection.fail("The bridge stopped connecting.");
    const timeoutMs = Math.max(1, (deadline - performance.now()) / (brokers.length - index));
    const timer = setTimeout(() => {
      connection.fail(`The broker did not answer within ${Math.round(timeoutMs)} ms.`);
    }, timeoutMs);
    try {
      await connection.open();
      const opened = await openLinks(connection);
      connection.onFailure((error) => context.reportFailure(error));
      return opened;
    } catch (error) {
      await connection.close();
      if (error instanceof BridgeConfigurationError || brokers.length === 1) throw error;
      errors.push(error as Error);
    } finally {
      clearTimeout(timer);
    }
  }
  throw new AggregateError(errors, errors.map(({ message }) => message).join(" "));
}
