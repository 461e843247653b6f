import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { describe, expect, test } from "vitest";
import { createAddressResolver } from "../../../aws/addresses.ts";
import { createDynamoClients, remoteCallLimits } from "../../../aws/clients/clients.ts";
import { readAwsSetup } from "../../../aws/clients/setup.ts";
import { createPeerDemandReader } from "../../../aws/dynamodb/peer-demand.ts";
import { sha256 } from "../../support/hash.ts";
import {
  createMemoryPeerDemand,
  createMemoryStateStore,
} from "../../support/memory/state-store.ts";
import { stubClient } from "../../support/stub.ts";
import { useEmulators } from "../../support/worlds/emulator-world.ts";
import { createStateTable, emulatedDynamo, openStateStore } from "../../support/worlds/tables.ts";
import { buildAddressConfig, eu, us } from "../../support/worlds/world.ts";
import { type OpenPeerDemand, peerDemandContract } from "../contracts/peer-demand.ts";

const emulators = useEmulators();
let opened = 0;

const openTables: OpenPeerDemand = async () => {
  const where = createAddressResolver(buildAddressConfig(us, `n${++opened}`), sha256);
  const table = where.brokerOf(eu)?.stateTable ?? "";
  const dynamo = emulatedDynamo(emulators());
  await createStateTable(dynamo, table);
  return {
    published: openStateStore(dynamo, table, () => 1),
    peers: createPeerDemandReader(
      async () => where,
      () => dynamo,
    ),
  };
};

peerDemandContract("memory", async () => {
  const published = createMemoryStateStore();
  return { published, peers: createMemoryPeerDemand(new Map([[eu, published]])) };
});
peerDemandContract("DynamoDB", openTables);

describe("peer demand in DynamoDB", () => {
  const region = "eu-west-1";

  test("addresses a table by ARN in another account and by name in the same account", async () => {
    const asked: unknown[] = [];
    const dynamo = stubClient(
      new DynamoDBClient({ region }),
      (input: { readonly TableName: string }) => asked.push(input.TableName) && {},
    );
    const network = buildAddressConfig(us, "net");
    const otherAccount = network.brokers.map((place) =>
      place.id === eu ? { ...place, account: "111111111111" } : place,
    );
    for (const brokers of [network.brokers, otherAccount]) {
      await createPeerDemandReader(
        async () => createAddressResolver({ ...network, brokers }, sha256),
        () => dynamo,
      ).root(eu);
    }
    expect(asked).toEqual([
      "spanmq-net-eu-sys-brain",
      "arn:aws:dynamodb:eu-west-1:111111111111:table/spanmq-net-eu-sys-brain",
    ]);
  });

  test("throws instead of reporting no demand when a key is unprocessed", async () => {
    const busy = stubClient(new DynamoDBClient({ region }), () => ({
      Responses: {},
      UnprocessedKeys: { table: { Keys: [] } },
    }));
    const peers = createPeerDemandReader(
      async () => createAddressResolver(buildAddressConfig(us, "net"), sha256),
      () => busy,
    );
    await expect(peers.item(eu, "0a", "queue://a")).rejects.toThrow("throttled a demand read");
  });

  test("throws when the peer is unreachable", async () => {
    const setup = readAwsSetup({
      AWS_REGION: region,
      AWS_ENDPOINT_URL: "http://127.0.0.1:1",
      AWS_ACCESS_KEY_ID: "test",
      AWS_SECRET_ACCESS_KEY: "test",
    });
    const peers = createPeerDemandReader(
      async () => createAddressResolver(buildAddressConfig(us, "net"), sha256),
      createDynamoClients(setup, remoteCallLimits),
    );
    await expect(peers.root(eu)).rejects.toThrow("nothing answers at http://127.0.0.1:1");
  });
});
