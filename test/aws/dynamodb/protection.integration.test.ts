import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { describe, expect, test, vi } from "vitest";
import { createDeletionProtection } from "../../../aws/dynamodb/protection.ts";
import { stubClient } from "../../support/stub.ts";
import { useEmulators } from "../../support/worlds/emulator-world.ts";
import { createStateTable, emulatedDynamo } from "../../support/worlds/tables.ts";

/** Stubs a table whose update takes time. */
function protectedTable(initially: boolean) {
  const calls: object[] = [];
  let isProtected = initially;
  let updating = 0;
  const dynamo = stubClient(
    new DynamoDBClient({ region: "us-east-1" }),
    (input: { DeletionProtectionEnabled?: boolean }) => {
      if (input.DeletionProtectionEnabled !== undefined) {
        calls.push(input);
        isProtected = input.DeletionProtectionEnabled;
        updating = 2;
        return {};
      }
      return {
        Table: {
          DeletionProtectionEnabled: isProtected,
          TableStatus: updating-- > 0 ? "UPDATING" : "ACTIVE",
        },
      };
    },
  );
  return { dynamo, calls, isBusy: () => updating > 0 };
}

describe("deletion protection", () => {
  test("turns protection off once and waits until the table can be deleted", async () => {
    const { dynamo, calls, isBusy } = protectedTable(true);
    const protection = createDeletionProtection(dynamo, ["brain"]);
    await protection.lift();
    expect(isBusy()).toBe(false);
    await protection.lift();
    expect(calls).toEqual([{ TableName: "brain", DeletionProtectionEnabled: false }]);
  });

  test("turns protection on, and retries while DynamoDB is busy", async () => {
    const { dynamo, calls } = protectedTable(false);
    const busy = Object.assign(new Error("try again"), { name: "ThrottlingException" });
    vi.spyOn(dynamo, "send").mockRejectedValueOnce(busy);
    await createDeletionProtection(dynamo, ["brain"], async () => {}).enable();
    expect(calls).toEqual([{ TableName: "brain", DeletionProtectionEnabled: true }]);
  });

  const emulators = useEmulators();
  test("succeeds on an emulator without deletion protection", async () => {
    const dynamo = emulatedDynamo(emulators());
    await createStateTable(dynamo, "brain-unprotected");
    await expect(
      createDeletionProtection(dynamo, ["brain-unprotected"]).lift(),
    ).resolves.toBeUndefined();
  });
});
