import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test, vi } from "vitest";
import { getDeliveryCounter } from "../../client/delivery/delivery-counter.ts";
import { createDynamoCommitStore } from "../../client/transaction/dynamo-store.ts";
import { unusedEndpoint } from "../support/virtual-aws/sdk.ts";

const failures = [
  { name: "AccessDeniedException", namesGrant: true },
  { name: "TimeoutError", namesGrant: false },
];

test.for(failures)("a delivery count that fails with $name", async ({ name, namesGrant }) => {
  const onProblem = vi.fn();
  const counter = getDeliveryCounter({
    addresses: { own: { auditTable: "sys-audit" } },
    deliveryCounts: { add: () => Promise.reject(Object.assign(new Error("failed"), { name })) },
    onProblem,
  } as never);
  await counter.add("key", "m", { deliveries: 1, postponements: 0 });
  expect(onProblem.mock.lastCall?.[0].message.includes("grantConsume")).toBe(namesGrant);
});

test.for([...failures, { name: "ValidationException", namesGrant: true }])(
  "a search for unsent outputs that fails with $name",
  async ({ name, namesGrant }) => {
    const send = vi.spyOn(DynamoDBClient.prototype, "send");
    send.mockRejectedValue(Object.assign(new Error("failed"), { name }));
    onTestFinished(() => send.mockRestore());
    const env = {
      AWS_REGION: "us-east-1",
      AWS_ACCESS_KEY_ID: "test",
      AWS_SECRET_ACCESS_KEY: "test",
      AWS_ENDPOINT_URL: unusedEndpoint,
    };
    const store = createDynamoCommitStore({ awsOptions: { env } } as never, "orders");
    const failure = await store.listPending(0).catch(String);
    expect(failure).toContain("could not look for unsent outputs");
    expect(failure.includes("grantTransactions")).toBe(namesGrant);
  },
);
