import {
  type BatchWriteItemCommandInput,
  ConditionalCheckFailedException,
  type ConsumedCapacity,
  DynamoDBClient,
  type PutItemCommandInput,
} from "@aws-sdk/client-dynamodb";
import { describe, expect, test } from "vitest";
import {
  createAuditId,
  createBatchingDynamoAudit,
  createDynamoAudit,
  readClaim,
} from "../../../aws/dynamodb/audit.ts";
import { planFormat } from "../../../aws/dynamodb/plan-format.ts";
import { createMemoryAudit } from "../../../aws/memory/audit.ts";
import type { Claim } from "../../../core/delivery/audit.ts";
import { createBatchingAudit } from "../../../core/delivery/batch-settlement.ts";
import { getArrivalKey } from "../../../core/delivery/claim-keys.ts";
import type { Destination } from "../../../core/destination/destination.ts";
import type { Plan } from "../../../core/routing/plan.ts";
import { loseFirstResponse } from "../../support/lose-first-response.ts";
import { stubClient } from "../../support/stub.ts";
import { useEmulators } from "../../support/worlds/emulator-world.ts";
import {
  createAuditFactory,
  createAuditTable,
  emulatedDynamo,
} from "../../support/worlds/tables.ts";
import { us } from "../../support/worlds/world.ts";
import { auditContract } from "../contracts/audit.ts";

const emulators = useEmulators();

auditContract("memory", async () => createMemoryAudit<object>());
const openStore = createAuditFactory(emulators);
auditContract("DynamoDB", openStore);
auditContract("DynamoDB with batched claims and settlement", async () => {
  const dynamo = emulatedDynamo(emulators());
  const table = `batched-${createAuditId()}`;
  await createAuditTable(dynamo, table);
  return createBatchingDynamoAudit<object>({ dynamo, table });
});

test.for([
  { action: "send", stored: "hand-over" },
  { action: "hold", stored: "rest" },
  { action: "park", stored: "park" },
])("writes and reads a plan to $action as $stored", async ({ action, stored }) => {
  const dynamo = emulatedDynamo(emulators());
  const table = `plans-${action}`;
  await createAuditTable(dynamo, table);
  const current = createDynamoAudit<object>({ dynamo, table, planFormat });
  const released = createDynamoAudit<object>({ dynamo, table });
  const plan = { action, reason: "r" };
  const storedPlan = { plan: stored, reason: "r" };
  const claimOf = (key: string, plan: object) => ({ key, owner: "copy", attempt: "a", plan });
  const readPlan = async (audit: typeof current, key: string) => {
    const [result] = await audit.claim([claimOf(key, {})], 0);
    return result?.answer === "found" ? result.record.plan : result;
  };

  await released.claim([claimOf("old", storedPlan)], 0);
  await current.claim([claimOf("new", plan), claimOf("partial", { action: "fan-out" })], 0);
  await current.progress([{ key: "partial", attempt: "a", left: plan }]);

  expect(await readPlan(current, "old")).toEqual(plan);
  expect(await readPlan(released, "new")).toEqual(storedPlan);
  expect(await readPlan(released, "partial")).toEqual(storedPlan);
});

test("keeps a claim's batch id through a reclaim", async () => {
  const store = await openStore();
  const first = { key: "k", owner: "copy", attempt: "first", plan: {} };
  await store.claim([{ ...first, batch: "b" }], 0);
  await store.takeOver(
    { ...first, attempt: "second" },
    { ...first, claimedAt: 0, state: "claimed" },
    9,
  );
  expect(await store.claim([first], 9)).toMatchObject([
    { record: { attempt: "second", batch: "b" } },
  ]);
});

const claim: Claim<string> = { key: "k", owner: "copy1", attempt: "first", plan: "toEu" };
const other = { ...claim, owner: "copy2", attempt: "second" };

function stubAudit(answer: (input: never) => unknown) {
  return createDynamoAudit<string>({
    dynamo: stubClient(new DynamoDBClient({ region: "us-east-1" }), answer),
    table: "audit",
  });
}

describe("after a lost DynamoDB response", () => {
  /** Opens one table with two clients: one loses its first response, the other is reliable. */
  const openWithLostResponse = async (table: string) => {
    const [sound, lossy] = [emulatedDynamo(emulators()), emulatedDynamo(emulators())];
    await createAuditTable(sound, table);
    loseFirstResponse(lossy);
    return {
      audit: createDynamoAudit<string>({ dynamo: sound, table }),
      losing: createDynamoAudit<string>({ dynamo: lossy, table }),
    };
  };

  test("finds the caller's own claim, identified by its attempt", async () => {
    const { losing } = await openWithLostResponse("lost-claim");
    expect(await losing.claim([claim], 0)).toMatchObject([
      { answer: "found", record: { attempt: "first", state: "claimed" } },
    ]);
  });

  test("finds each claim of the caller's own batch, and settles it", async () => {
    const dynamo = emulatedDynamo(emulators());
    await createAuditTable(emulatedDynamo(emulators()), "lost-batch");
    loseFirstResponse(dynamo);
    const audit = createBatchingDynamoAudit<string>({ dynamo, table: "lost-batch" });
    const claims = [claim, { ...other, key: "k2" }];
    expect(await audit.claim(claims, 0)).toMatchObject(
      claims.map(({ attempt }) => ({ record: { attempt, state: "claimed" } })),
    );
    await audit.settle(claims, 0);
    expect(await audit.claim(claims, 0)).toMatchObject(
      claims.map(() => ({ record: { state: "done" } })),
    );
  });

  test("grants the caller's own reclaim", async () => {
    const { audit, losing } = await openWithLostResponse("lost-taking");
    await audit.claim([claim], 0);
    expect(await losing.takeOver(other, { ...claim, claimedAt: 0, state: "claimed" }, 9)).toBe(
      "granted",
    );
  });

  test("reports a claim as settled", async () => {
    const { audit, losing } = await openWithLostResponse("lost-settling");
    await audit.claim([claim], 0);
    expect(await losing.settle([claim], 0)).toEqual(["settled"]);
  });

  test("reports a claim as released", async () => {
    const { audit, losing } = await openWithLostResponse("lost-release");
    await audit.claim([claim], 0);
    expect(await losing.release([claim])).toEqual(["released"]);
    expect(await audit.claim([other], 0)).toEqual([{ answer: "granted" }]);
  });
});

describe("when the table does not respond", () => {
  const failing = stubAudit(() => {
    throw Object.assign(new Error("slow down"), { name: "ThrottlingException" });
  });

  test("reports a claim as unknown, with the reason", async () => {
    expect(await failing.claim([claim], 0)).toEqual([
      { answer: "unknown", why: "ThrottlingException: slow down" },
    ]);
  });

  test("reports reclaim, settle and release as failed", async () => {
    expect(await failing.takeOver(other, { ...claim, claimedAt: 0, state: "claimed" }, 9)).toBe(
      "lost",
    );
    expect(await failing.settle([claim], 0)).toEqual(["unsettled"]);
    expect(await failing.release([claim])).toEqual(["unreleased"]);
  });

  test("fails only the affected claim", async () => {
    const audit = stubAudit(({ Item }: PutItemCommandInput) => {
      if (Item?.claim?.S === "k1") throw new Error("no");
      return {};
    });
    const claims = ["k0", "k1", "k2"].map((key) => ({ ...claim, key }));
    expect((await audit.claim(claims, 0)).map(({ answer }) => answer)).toEqual([
      "granted",
      "unknown",
      "granted",
    ]);
  });
});

describe("when DynamoDB processes part of a settle batch", () => {
  const three = ["k0", "k1", "k2"].map((key) => ({ ...claim, key }));
  type Puts = NonNullable<BatchWriteItemCommandInput["RequestItems"]>[string];
  /** Leaves a key unprocessed the given number of times. */
  const stubUnprocessedKey = (key: string, times: number) => {
    const calls: number[] = [];
    const audit = stubAudit(
      ({
        RequestItems: { audit: puts = [] } = {},
      }: BatchWriteItemCommandInput & { RequestItems?: { audit?: Puts } }) => {
        calls.push(puts.length);
        const left = puts.filter(({ PutRequest }) => PutRequest?.Item?.claim?.S === key);
        return calls.length <= times && left.length > 0
          ? { UnprocessedItems: { audit: left } }
          : {};
      },
    );
    return { audit, calls };
  };

  test("retries the unprocessed rows", async () => {
    const { audit, calls } = stubUnprocessedKey("k1", 2);
    expect(await audit.settle(three, 0)).toEqual(["settled", "settled", "settled"]);
    expect(calls).toEqual([3, 1, 1]);
  });

  test("reports a row that is never processed as unsettled", async () => {
    const { audit, calls } = stubUnprocessedKey("k1", 9);
    expect(await audit.settle(three, 0)).toEqual(["settled", "unsettled", "settled"]);
    expect(calls).toEqual([3, 1, 1]);
  });
});

test("a settled claim keeps its time in milliseconds", async () => {
  let Item: object | undefined;
  const dynamo = stubClient(
    new DynamoDBClient({ region: "us-east-1", endpoint: "http://127.0.0.1:1" }),
    (input) => {
      Item ??= (input as BatchWriteItemCommandInput).RequestItems?.audit?.[0]?.PutRequest?.Item;
      return { Item };
    },
  );
  const table = { dynamo, table: "audit", planFormat: JSON };
  await createDynamoAudit(table).settle([claim], 1_999);
  expect(await readClaim(table, claim.key)).toMatchObject({ state: "done", claimedAt: 1_999 });
});

describe("a claim costs", () => {
  test("one call and no read, even on a conflict", async () => {
    const calls: object[] = [];
    const row = {
      claim: { S: "k" },
      owner: { S: "c" },
      attempt: { S: "a" },
      claimedAt: { N: "7" },
      plan: { S: '"p"' },
      outcome: { S: "done" },
    };
    const audit = stubAudit((input) => {
      calls.push(input);
      throw new ConditionalCheckFailedException({ message: "", $metadata: {}, Item: row });
    });
    expect(await audit.claim([claim], 0)).toEqual([
      {
        answer: "found",
        record: { owner: "c", attempt: "a", claimedAt: 7, plan: "p", state: "done" },
      },
    ]);
    expect(await audit.takeOver(other, { ...claim, claimedAt: 0, state: "claimed" }, 9)).toBe(
      "lost",
    );
    expect(calls).toHaveLength(2);
  });

  /** Returns the write units that the table reports. */
  const measureWriteUnits = async (
    table: string,
    destination: Destination,
    messages = 1,
  ): Promise<readonly number[]> => {
    const dynamo = emulatedDynamo(emulators());
    await createAuditTable(dynamo, table);
    const units: number[] = [];
    dynamo.middlewareStack.add(
      (next) => async (args) => {
        const answer = await next({
          ...args,
          input: { ...args.input, ReturnConsumedCapacity: "TOTAL" },
        } as typeof args);
        const { ConsumedCapacity } = answer.output as {
          readonly ConsumedCapacity: ConsumedCapacity | readonly ConsumedCapacity[];
        };
        units.push(...[ConsumedCapacity].flat().map(({ CapacityUnits = 0 }) => CapacityUnits));
        return answer;
      },
      { step: "initialize", name: "units" },
    );
    // The emulator reports no capacity for PartiQL, which writes the same rows.
    const store = createDynamoAudit<Plan>({ dynamo, table, planFormat });
    const audit = createBatchingAudit(store, createAuditId);
    const id = "8f3c1a52-6f5e-4b7e-9d52-0c6f3a3f9a11";
    const key = getArrivalKey({ id, brokerPath: [us] }, "inbound", destination);
    const plan: Plan = {
      action: "send",
      target: { to: "queue", destination },
      destination,
      reason: "local-consumers",
    };
    const claims = Array.from({ length: messages }, (_, index) => ({
      key: `${key}${index}`,
      owner: id,
      attempt: id,
      plan,
    }));
    await audit.claim(claims, Date.UTC(2026, 0, 1));
    await audit.settle(claims, Date.UTC(2026, 0, 1));
    return units;
  };

  test("one write unit, and one to settle it", async () => {
    expect(await measureWriteUnits("short-name", { kind: "queue", name: "orders.new" })).toEqual([
      1, 1,
    ]);
  });

  test("one write unit, and one to settle its whole batch", async () => {
    const destination = { kind: "topic", name: "n".repeat(300) } as const;
    expect(await measureWriteUnits("batch", destination, 10)).toEqual(Array(11).fill(1));
  });

  test("the same with the longest allowed destination name", async () => {
    expect(await measureWriteUnits("long-name", { kind: "topic", name: "n".repeat(300) })).toEqual([
      1, 1,
    ]);
  });
});
