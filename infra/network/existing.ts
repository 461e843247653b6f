import { Annotations, Token } from "aws-cdk-lib";
import type { IKey } from "aws-cdk-lib/aws-kms";
import type { ITopic } from "aws-cdk-lib/aws-sns";
import type { IQueue } from "aws-cdk-lib/aws-sqs";
import { withFifoLanes } from "../../core/config/expand.ts";
import type { BrokerDefinition, Network } from "../../core/config/network.ts";
import {
  createDeclarationValidator,
  destinationSchema,
} from "../../core/config/schema/destination-text.ts";
import { findArnProblem, maxExistingPerBroker } from "../../core/config/validation/existing.ts";
import { describeConfigWarning } from "../../core/config/warning.ts";
import { findExistingQueues } from "../../core/config/warnings/standby.ts";
import {
  type Destination,
  toDestination,
  toDestinationKey,
} from "../../core/destination/destination.ts";
import { findExisting, toExistingResources } from "../../core/destination/existing.ts";
import { isFifo } from "../../core/destination/fifo.ts";
import { refuseUnknownOptions } from "../checks/unknown-options.ts";

/** Gives one of your own queues or topics a name in the network. See `withExisting`. */
export interface ExistingDestination {
  /** A key of `brokers` in the configuration. The resource must be in that broker's region. */
  readonly broker: string;
  /** The destination's name in the network, such as `orders.new`. */
  readonly name: string;
  /** It must be FIFO exactly if `name` ends in `.fifo`. */
  readonly resource: IQueue | ITopic;
  /**
   * The KMS key that encrypts the resource.
   * @default - the key that the construct knows of, if any
   */
  readonly encryptionKey?: IKey;
}

/**
 * Returns a copy of a network that uses your own queues and topics as destinations. Pass the result
 * to every broker's stack, because a broker must know which topics of its peers deliver to it.
 *
 * @throws If a resource does not fit its broker or name, or is given twice.
 * @example
 * const queue = new Queue(stack, "Orders");
 * buildNetwork(app, withExisting(network, [{ broker: "us", name: "orders", resource: queue }]));
 */
export function withExisting(
  network: Network,
  destinations: readonly ExistingDestination[],
): Network {
  if (!Array.isArray(destinations))
    throw new Error("withExisting takes the network and a list: [{ broker, name, resource }]");
  return destinations.reduce(addDestination, network);
}

function addDestination(network: Network, entry: ExistingDestination): Network {
  refuseUnknownOptions("withExisting", entry, ["broker", "name", "resource", "encryptionKey"]);
  const broker = network.brokers.find(({ id }) => id === entry.broker);
  if (!broker) {
    const known = network.brokers.map(({ id }) => id).join(", ");
    throw createError(entry, `there is no such broker; the brokers are ${known}`);
  }
  const { kind, arn, key } = describeResource(entry);
  const { error } = destinationSchema(createDeclarationValidator(kind)).safeParse(entry.name);
  if (error) throw createError(entry, `the name ${error.issues[0]?.message}`);
  const destination = toDestination(entry.name, kind);
  const problem =
    findConflict(network, broker, destination, arn) ??
    findMismatch(network, broker, destination, entry);
  if (problem) throw createError(entry, problem);

  const encryptionKey = (entry.encryptionKey ?? key)?.keyArn;
  const added = {
    destination: toDestinationKey(destination),
    arn,
    ...(encryptionKey && { encryptionKey }),
  };
  const list = kind === "queue" ? "queues" : "topics";
  reportHiddenResource(entry);
  reportUnprotectedProducers(entry, { ...broker, existing: [added] });
  if (kind === "topic") reportUnplacedTopic(entry, network, broker);
  const brokers = network.brokers.with(network.brokers.indexOf(broker), {
    ...broker,
    [list]: [...new Set([...broker[list], destination.name])],
    ...toExistingResources([...(broker.existing ?? []), added]),
  });
  return { ...network, brokers, connectors: withFifoLanes(network.connectors, brokers) };
}

/**
 * Only the owner's app can tell that the file lacks the resource. This is not a warning, because the
 * entry is correct unless another app or tool reads the file.
 */
function reportHiddenResource({ broker, name, resource }: ExistingDestination): void {
  Annotations.of(resource).addInfoV2(
    "spanmq:existing-in-code",
    `The network file does not say that ${name} of broker ${broker} is this resource, so ` +
      "Broker.fromNetwork, `spanmq policy` and `spanmq export` use another ARN. If anyone uses " +
      `them, replace withExisting with { "name": "${name}", "arn": … } in the file`,
  );
}

/** Gives the warning that the same entry would get in the network file. */
function reportUnprotectedProducers(
  { resource }: ExistingDestination,
  broker: BrokerDefinition,
): void {
  for (const warning of findExistingQueues(broker))
    Annotations.of(resource).addWarningV2(
      `spanmq:${warning.warning}`,
      describeConfigWarning(warning),
    );
}

/** Without `env`, each broker's stack puts its own region into a named topic's ARN. */
function reportUnplacedTopic(
  { name, resource }: ExistingDestination,
  { brokers }: Network,
  { id, region }: BrokerDefinition,
): void {
  if (!Token.isUnresolved(resource.env.region)) return;
  if (brokers.every((other) => other.region === region)) return;
  Annotations.of(resource).addWarningV2(
    "spanmq:existing-without-env",
    `Brokers in other regions cannot receive from topic ${name} of broker ${id}, because its ` +
      `stack names no region. Set the stack's env to the broker's account and ${region}`,
  );
}

interface ResourceDescription {
  readonly kind: "queue" | "topic";
  readonly arn: string;
  readonly key: IKey | undefined;
}

function describeResource(entry: ExistingDestination): ResourceDescription {
  const {
    queueArn,
    topicArn,
    encryptionMasterKey,
    masterKey,
  }: Partial<
    Pick<IQueue, "queueArn" | "encryptionMasterKey"> & Pick<ITopic, "topicArn" | "masterKey">
  > = entry.resource ?? {};
  if (queueArn) return { kind: "queue", arn: queueArn, key: encryptionMasterKey };
  if (topicArn) return { kind: "topic", arn: topicArn, key: masterKey };
  throw createError(entry, "resource must be an IQueue or an ITopic");
}

function findConflict(
  { brokers }: Network,
  broker: BrokerDefinition,
  destination: Destination,
  arn: string,
): string | undefined {
  if (findExisting(broker, destination)) return "it already has an existing resource; remove one";
  if (brokers.some(({ existing }) => existing?.some((other) => other.arn === arn)))
    return "the resource is used by another destination too; remove one";
  if ((broker.existing?.length ?? 0) < maxExistingPerBroker) return undefined;
  return `a broker can have ${maxExistingPerBroker} existing resources; add a second broker`;
}

function findMismatch(
  { network }: Network,
  { region }: BrokerDefinition,
  destination: Destination,
  entry: ExistingDestination,
): string | undefined {
  const { arn } = describeResource(entry);
  if (!Token.isUnresolved(arn)) {
    const problem = findArnProblem(network, { name: destination.name, region }, arn);
    return problem && `${arn} ${problem}`;
  }
  const { env, fifo } = entry.resource;
  if (!Token.isUnresolved(env.region) && env.region !== region)
    return `the resource is in ${env.region}, but must be in the broker's region, ${region}`;
  if (fifo === isFifo(destination)) return undefined;
  return "the name must end in .fifo exactly if the resource is FIFO";
}

function createError({ name, broker }: ExistingDestination, problem: string): Error {
  return new Error(`existing destination ${name} of broker ${broker}: ${problem}`);
}
