import { expect, test } from "vitest";
import { buildArn } from "../../local/resources/resource-type.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";

const region = "us-east-1";
const TableName = "spanmq-shop-us-sys-commits";

async function start(settings = {}) {
  const network = prepareNetwork({ brokers: { us: { region, ...settings } } });
  const { aws } = await startEnforcedAccount(network, {}, {}, { enforcesNamedFunctions: true });
  return {
    aws,
    putCommit(key: string, attributes: object) {
      const Item = { claim: { S: key }, ...attributes };
      aws.perform({
        service: "dynamodb",
        operation: "PutItem",
        region,
        input: { TableName, Item },
      });
    },
    destroy: () =>
      aws.invoke(buildArn("lambda", region, "function:spanmq-shop-us-deployment"), {
        ResourceType: "Custom::SpanMQGuard",
        RequestType: "Delete",
        ResourceProperties: { settings: "{}" },
      }),
  };
}

const pending = { pendingSince: { N: "1" } };

test("a broker refuses a destroy until its gateways' outputs are sent", async () => {
  const { putCommit, destroy } = await start();
  putCommit("first", pending);
  putCommit("second", pending);
  putCommit("sent", {});
  await expect(destroy()).rejects.toThrow(
    `"spanmq outbox send --broker us --table ${TableName}" sends, and deleting that table discards (2)`,
  );
  putCommit("first", {});
  putCommit("second", {});
  await expect(destroy()).resolves.toBeDefined();
});

test("it refuses if they are sent while it counts, because SQS's counts lag", async () => {
  const { aws, putCommit, destroy } = await start();
  putCommit("first", pending);
  aws.beforeCall(({ operation, caller }) => {
    if (operation === "GetQueueAttributes" && caller?.endsWith("-deployment"))
      putCommit("first", {});
  });
  await expect(destroy()).rejects.toThrow("(1)");
});

test("a broker that cannot count them refuses too", async () => {
  const { aws, destroy } = await start();
  aws.interfere(({ operation }) => (operation === "Scan" ? new Error("is down") : undefined));
  await expect(destroy()).rejects.toThrow("is down");
});

test("the rollback of a first deployment needs no table", async () => {
  const { aws, destroy } = await start();
  const missing = Object.assign(new Error("no table"), { name: "ResourceNotFoundException" });
  aws.interfere(({ operation }) => (operation === "Scan" ? missing : undefined));
  await expect(destroy()).resolves.toBeDefined();
});

test('"removalPolicy": "destroy" gives the outputs up', async () => {
  const { putCommit, destroy } = await start({ removalPolicy: "destroy" });
  putCommit("first", pending);
  await expect(destroy()).resolves.toBeDefined();
});
