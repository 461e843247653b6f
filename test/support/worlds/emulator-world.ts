import {
  CreateTopicCommand,
  GetTopicAttributesCommand,
  SubscribeCommand,
} from "@aws-sdk/client-sns";
import {
  CreateQueueCommand,
  DeleteMessageCommand,
  DeleteQueueCommand,
  GetQueueAttributesCommand,
  ReceiveMessageCommand,
} from "@aws-sdk/client-sqs";
import { afterAll, beforeAll } from "vitest";
import {
  createAddressResolver,
  type Endpoint,
  type QueueEndpoint,
} from "../../../aws/addresses.ts";
import {
  createSnsClients,
  createSqsClients,
  remoteCallLimits,
} from "../../../aws/clients/clients.ts";
import { readAwsSetup } from "../../../aws/clients/setup.ts";
import { createDestinationGuard } from "../../../aws/destinations/guard.ts";
import {
  createResourceInventory,
  createSetAsideInventory,
} from "../../../aws/destinations/inventory.ts";
import { createResourceManager } from "../../../aws/destinations/resources.ts";
import { createMessageSender } from "../../../aws/destinations/sender.ts";
import { createExternalSubscriptions } from "../../../aws/sns/discovery.ts";
import { createSnsSubscriptions } from "../../../aws/sns/subscriptions.ts";
import { createBacklogReader } from "../../../aws/sqs/backlog.ts";
import { createQueueDepths } from "../../../aws/sqs/depths.ts";
import { createEventSender } from "../../../aws/sqs/events.ts";
import { createProbeSender } from "../../../aws/sqs/probes.ts";
import { createRedeliveryScheduler } from "../../../aws/sqs/visibility.ts";
import { toTransportRecord } from "../../../aws/transport/codec.ts";
import type { BrokerId } from "../../../core/ids.ts";
import type { TransportRecord } from "../../../core/message/message.ts";
import { type Emulators, startEmulators } from "../../../local/emulators.ts";
import { sha256 } from "../hash.ts";
import type { FaultProxy } from "../hostile/fault-proxy.ts";
import {
  type BrokerInWorld,
  buildAddressConfig,
  eu,
  type OpenWorld,
  us,
  type World,
} from "./world.ts";

/** Returns the environment variables that point SDK clients at the emulators. */
export function emulatorEnvironment({ sqs, sns, dynamodb }: Emulators) {
  return {
    AWS_REGION: "us-east-1",
    AWS_ENDPOINT_URL_SQS: sqs,
    AWS_ENDPOINT_URL_SNS: sns,
    AWS_ENDPOINT_URL_DYNAMODB: dynamodb,
    AWS_ACCESS_KEY_ID: "test",
    AWS_SECRET_ACCESS_KEY: "test",
  };
}

/** Endpoints for the code under test. `direct` skips the fault proxy, for setup and assertions. */
export interface RunningEmulators extends Emulators {
  readonly direct: Emulators;
}

/** Runs the emulators for the calling test file, behind the fault proxy if one is given. */
export function useEmulators(proxy?: FaultProxy): () => RunningEmulators {
  let running: RunningEmulators | undefined;
  beforeAll(async () => {
    const direct = await startEmulators();
    running = { ...(proxy ? await proxy.start(direct) : direct), direct };
  });
  afterAll(async () => {
    await proxy?.stop();
    await running?.stop();
  });
  return () => {
    if (!running) throw new Error("The emulators are not running. Use them inside a test or hook.");
    return running;
  };
}

/** Returns a factory of contract test fixtures that use the real AWS adapters on emulators. */
export function useEmulatorWorlds(proxy?: FaultProxy): OpenWorld {
  const emulators = useEmulators(proxy);
  let opened = 0;
  return async () => openEmulatorWorld(emulators(), `n${++opened}`);
}

function openEmulatorWorld(emulators: RunningEmulators, network: string): World {
  const setup = readAwsSetup(emulatorEnvironment(emulators));
  const direct = readAwsSetup(emulatorEnvironment(emulators.direct));
  const [sqs, sns] = [createSqsClients(direct), createSnsClients(direct)];

  const createBroker = (id: BrokerId): BrokerInWorld => {
    const addresses = createAddressResolver(buildAddressConfig(id, network), sha256);
    const addressResolver = async () => addresses;
    const { region } = addresses.own.location;
    const dependencies = {
      addressResolver,
      sqs: createSqsClients(setup)(region),
      sns: createSnsClients(setup)(region),
      peerSqs: createSqsClients(setup, remoteCallLimits),
      peerSns: createSnsClients(setup, remoteCallLimits),
    };
    return {
      where: addresses,
      targets: createMessageSender(dependencies),
      events: createEventSender(dependencies),
      probes: createProbeSender(addressResolver, dependencies.peerSqs),
      resources: createResourceManager({ ...dependencies, network }),
      guard: createDestinationGuard(dependencies),
      inventory: createResourceInventory({ ...dependencies, own: addresses.own, network }),
      setAsideQueues: createSetAsideInventory({ ...dependencies, own: addresses.own, network }),
      subscriptions: createSnsSubscriptions(dependencies),
      foreign: createExternalSubscriptions(dependencies),
      depths: createQueueDepths(addressResolver, dependencies.sqs),
      backlogReader: createBacklogReader({ ...dependencies, visibilitySeconds: 120 }),
      redelivery: createRedeliveryScheduler(dependencies.sqs),
    };
  };

  const getName = ({ arn }: Endpoint) => arn.slice(arn.lastIndexOf(":") + 1);
  const succeeds = (call: Promise<unknown>) =>
    call.then(
      () => true,
      () => false,
    );

  const drain = async (endpoint: QueueEndpoint): Promise<readonly TransportRecord[]> => {
    const { region, url } = endpoint;
    const { Messages = [] } = await sqs(region).send(
      new ReceiveMessageCommand({
        QueueUrl: url,
        MaxNumberOfMessages: 10,
        MessageAttributeNames: ["All"],
        MessageSystemAttributeNames: ["All"],
      }),
    );
    if (Messages.length === 0) return [];
    await Promise.all(
      Messages.map(({ ReceiptHandle }) =>
        sqs(region).send(new DeleteMessageCommand({ QueueUrl: url, ReceiptHandle })),
      ),
    );
    return [...Messages.map(toTransportRecord), ...(await drain(endpoint))];
  };

  return {
    us: createBroker(us),
    eu: createBroker(eu),
    make: async (endpoint) => {
      if (endpoint.service === "sqs")
        await sqs(endpoint.region).send(new CreateQueueCommand({ QueueName: getName(endpoint) }));
      else await sns(endpoint.region).send(new CreateTopicCommand({ Name: getName(endpoint) }));
    },
    remove: async ({ region, url }) =>
      void (await sqs(region).send(new DeleteQueueCommand({ QueueUrl: url }))),
    subscribe: async (topic, queue) => {
      const command = new SubscribeCommand({
        TopicArn: topic.arn,
        Protocol: "sqs",
        Endpoint: queue.arn,
      });
      return (await sns(topic.region).send(command)).SubscriptionArn ?? "";
    },
    exists: (endpoint) =>
      endpoint.service === "sqs"
        ? succeeds(
            sqs(endpoint.region).send(new GetQueueAttributesCommand({ QueueUrl: endpoint.url })),
          )
        : succeeds(
            sns(endpoint.region).send(new GetTopicAttributesCommand({ TopicArn: endpoint.arn })),
          ),
    drain,
  };
}
