import type { AdminBroker } from "../../admin/brokers/broker.ts";
import type { AdminNetwork } from "../../admin/brokers/network.ts";
import { createAddressResolver } from "../../aws/addresses.ts";
import { createSnsClients, createSqsClients } from "../../aws/clients/clients.ts";
import { createLambdaClients } from "../../aws/clients/management-clients.ts";
import { sha256 } from "../../aws/crypto/keys.ts";
import { leaseRows } from "../../core/broker/state/rows.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { aBrokerConfig } from "../support/broker-config.ts";
import { createMemoryBodies } from "../support/memory/bodies.ts";
import { createMemoryCancellations } from "../support/memory/cancellations.ts";
import { createMemoryStateStore } from "../support/memory/state-store.ts";
import { stubClient } from "../support/stub.ts";
import { unusedEndpoint } from "../support/unused-endpoint.ts";

export const region = "us-east-1";
const endpoint = unusedEndpoint;

/** The fields that tests read from SQS requests. Each operation has only some of them. */
export interface SqsInput {
  readonly QueueUrl: string;
  readonly MessageBody?: string;
  readonly WaitTimeSeconds?: number;
  readonly AttributeNames?: readonly string[];
  readonly Entries?: readonly {
    Id: string;
    MessageBody?: string;
    ReceiptHandle?: string;
    VisibilityTimeout?: number;
  }[];
}

/** Creates a broker with an in-memory state table. `respond` answers its SQS calls. */
export function createFakeBroker(
  input: NetworkInput,
  broker: string,
  respond: (input: never) => unknown,
): AdminBroker {
  const config = aBrokerConfig(input, broker);
  const setup = {
    region,
    endpoints: { sqs: endpoint, sns: endpoint, lambda: endpoint, cloudwatch: endpoint },
    credentials: { accessKeyId: "test", secretAccessKey: "test" },
  };
  const stateStore = createMemoryStateStore();
  void leaseRows(stateStore).write("tick", { until: Date.now() }, undefined);
  // No standby function runs here, so only a new standby's journal is not behind.
  const version = config.primaries ? Date.now() : 1;
  return {
    options: { network: config.network, broker },
    record: { config, version, keys: [], peerKeys: {} },
    config,
    addresses: createAddressResolver(config, sha256),
    stateStore,
    setup,
    cancellations: createMemoryCancellations(),
    bodies: createMemoryBodies(),
    readFailureReport: async () => undefined,
    readDeliveryCount: async () => undefined,
    readClaim: async () => undefined,
    settleClaims: async () => [],
    sqs: stubClient(createSqsClients(setup)(region), respond),
    getLambda: () => stubClient(createLambdaClients(setup)(region), () => ({})),
    sns: stubClient(createSnsClients(setup)(region), () => ({})),
  };
}

export function toNetwork(brokers: readonly AdminBroker[]): AdminNetwork {
  const open = async (name: string) =>
    brokers.find(({ config }) => config.broker === name) as AdminBroker;
  return {
    name: "n",
    brokers: brokers.map(({ config }) => ({ broker: config.broker, region })),
    timeoutMs: 60_000,
    open,
    openQueues: open,
  };
}
