import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { describe, expect, test } from "vitest";
import { toRowKey } from "../../../aws/dynamodb/rows.ts";
import { brokerFeatures } from "../../../core/broker/previous-release.ts";
import { brokerRow, brokerSummaryRow } from "../../../core/broker/state/rows.ts";
import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import type { DestinationRecord } from "../../../core/model/records.ts";
import { loseFirstResponse } from "../../support/lose-first-response.ts";
import { createMemoryStateStore } from "../../support/memory/state-store.ts";
import { stubClient } from "../../support/stub.ts";
import { useEmulators } from "../../support/worlds/emulator-world.ts";
import {
  createStateStoreFactory,
  createStateTable,
  emulatedDynamo,
  openStateStore,
} from "../../support/worlds/tables.ts";
import { countersContract } from "../contracts/counters.ts";
import { stateStoreContract } from "../contracts/state-store.ts";

let memoryTables = 0;

async function memory() {
  return createMemoryStateStore(`memory-${++memoryTables}`);
}

const emulators = useEmulators();
const tables = createStateStoreFactory(emulators);

stateStoreContract("memory", memory);
stateStoreContract("DynamoDB", tables);
countersContract("memory", memory);
countersContract("DynamoDB", tables);

test("stores a large broker record's summary in the partition that its readers are granted", async () => {
  const store = await tables();
  const config = { network: "n".repeat(5_000) } as BrokerConfig;
  const fields = { version: 1, features: brokerFeatures };
  const value = { config, keys: [], peerKeys: {}, ...fields };
  const revision = await brokerRow(store).write(value, undefined);
  expect((await brokerSummaryRow(store).read())?.value).toStrictEqual({
    recordRevision: revision,
    expiresAt: expect.any(Number),
    content: { digest: expect.any(String), fields },
  });
  expect(await brokerRow(store).read()).toEqual({ id: "broker", value, revision });
  expect(toRowKey("summary", "", "summary").pk).toEqual({ S: "broker#" });
});

describe("after a lost DynamoDB response", () => {
  const record: DestinationRecord = {
    destination: { kind: "queue", name: "a" },
    owner: "auto",
    madeAt: 0,
  };

  test("does not report a create as a conflict", async () => {
    const { stateStore, losing } = await openWithLostResponse("lost-first");
    const revision = await losing.write("destination", "", "a", record, 0);
    expect(await stateStore.read("destination", "", "a")).toEqual({
      id: "a",
      value: record,
      revision,
    });
  });

  test("does not report an update as a conflict", async () => {
    const { stateStore, losing } = await openWithLostResponse("lost-later");
    await stateStore.write("destination", "", "a", record, 0);
    const { revision = 0 } = (await stateStore.read("destination", "", "a")) ?? {};
    const later = await losing.write("destination", "", "a", { ...record, madeAt: 1 }, revision);
    expect(later).toBe((await stateStore.read("destination", "", "a"))?.revision);
  });

  test("does not report a delete as a conflict", async () => {
    const { stateStore, losing } = await openWithLostResponse("lost-removal");
    await stateStore.write("destination", "", "a", record, 0);
    const { revision = 0 } = (await stateStore.read("destination", "", "a")) ?? {};
    expect(await losing.write("destination", "", "a", undefined, revision)).toBe(0);
    expect(await stateStore.read("destination", "", "a")).toBeUndefined();
  });

  /** Opens one table with two clients: one loses its first response, the other is reliable. */
  const openWithLostResponse = async (table: string) => {
    const [sound, lossy] = [emulatedDynamo(emulators()), emulatedDynamo(emulators())];
    await createStateTable(sound, table);
    loseFirstResponse(lossy);
    return {
      stateStore: openStateStore(sound, table, () => 1),
      losing: openStateStore(lossy, table, () => 2),
    };
  };
});

describe("DynamoDB reads", () => {
  test("reads a counter without writing it", async () => {
    const asked: object[] = [];
    const dynamo = stubClient(
      new DynamoDBClient({ region: "us-east-1" }),
      (input: object) => asked.push(input) && {},
    );
    await openStateStore(dynamo, "table", () => 1).add("shares", 0);
    expect(asked).toEqual([expect.not.objectContaining({ UpdateExpression: expect.anything() })]);
  });
});
