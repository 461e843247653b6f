import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GetItemCommand } from "@aws-sdk/client-dynamodb";
import { App } from "aws-cdk-lib";
import { AttributeType, Table } from "aws-cdk-lib/aws-dynamodb";
import { AccountRootPrincipal, Role } from "aws-cdk-lib/aws-iam";
import { expect, onTestFinished, test } from "vitest";
import { connect, type SpanMqMessage, transactional } from "../../client/index.ts";
import { AuditTable, BrokerStack } from "../../infra/index.ts";
import { parseNetworkOrThrow } from "../../infra/network/read-network.ts";
import { type Cloud, startMiniStackCloud } from "../support/e2e/cloud.ts";
import { prepareMiniStack } from "../support/e2e/may-run.ts";
import { assumeRole } from "../support/e2e/roles.ts";

const region = "us-east-1";
const polling = { timeout: 90_000, interval: 500 };
const account = { TableName: "accounts", Key: { pk: { S: "ada" } } };

/** Deploys one broker, both tables, and the role `billing` with the documented grants. */
async function deployBank(cloud: Cloud): Promise<void> {
  const outdir = await mkdtemp(join(tmpdir(), "spanmq-bank-"));
  onTestFinished(() => rm(outdir, { recursive: true }));
  const app = new App({ outdir });
  const network = parseNetworkOrThrow(
    {
      network: "bank",
      brokers: { us: { region, queues: ["payments", "invoices"], topics: ["paid"] } },
    },
    cloud.account,
  );
  const stack = new BrokerStack(app, "Us", { network, broker: "us" });
  const role = new Role(stack, "Billing", {
    roleName: "billing",
    assumedBy: new AccountRootPrincipal(),
  });
  new AuditTable(stack, "Once", { tableName: "once" }).grantTransactions(role);
  new Table(stack, "Accounts", {
    tableName: account.TableName,
    partitionKey: { name: "pk", type: AttributeType.STRING },
  }).grant(role, "dynamodb:UpdateItem");
  stack.grantConsume(role, "queue://payments");
  stack.grantSend(role, "queue://invoices", "topic://paid");
  await cloud.bootstrap([region]);
  await cloud.deployStack(app.synth().directory, "Us");
}

test("a transactional handler needs only its grants, with IAM enforced", async ({ skip }) => {
  const prepared = await prepareMiniStack(process.env);
  if ("why" in prepared) return skip(prepared.why);
  const cloud = await startMiniStackCloud(prepared.command);
  onTestFinished(() => cloud.stop());
  await deployBank(cloud);

  const broker = { network: "bank", broker: "us", env: cloud.environmentFor(region) };
  const owner = await connect(broker);
  onTestFinished(() => owner.close());
  const outputs: string[] = [];
  await owner.consume("queue://invoices", ({ text }) => void outputs.push(text));
  await owner.subscribe("topic://paid", ({ text }) => void outputs.push(text));
  await owner.ready({ timeout: polling.timeout });

  const problems: Error[] = [];
  const env = await assumeRole(broker.env, `arn:aws:iam::${cloud.account}:role/billing`);
  const connection = await connect({ ...broker, env, onProblem: (error) => problems.push(error) });
  onTestFinished(() => connection.close());
  const options = { table: "once", connection };
  const bill = transactional(({ text }: SpanMqMessage, tx) => {
    const ExpressionAttributeValues = { ":amount": { N: text } };
    tx.write({
      Update: { ...account, UpdateExpression: "ADD balance :amount", ExpressionAttributeValues },
    });
    tx.send("queue://invoices", "invoice");
    tx.publish("topic://paid", "paid");
  }, options);
  const handled = Promise.withResolvers<SpanMqMessage>();
  await connection.consume("queue://payments", (message) =>
    bill(message).then(() => handled.resolve(message), handled.reject),
  );
  await owner.send("queue://payments", "25");
  const payment = await handled.promise;
  await bill(payment);
  await expect.poll(() => outputs.toSorted(), polling).toEqual(["invoice", "paid"]);
  expect([...cloud.takeDenials(), ...problems]).toEqual([]);

  // This shows that the emulator checks each write of a transaction.
  const remove = transactional<SpanMqMessage>((_, tx) => tx.write({ Delete: account }), {
    ...options,
    scope: "removal",
  });
  await expect(remove(payment)).rejects.toThrow("dynamodb:DeleteItem");
  expect(cloud.takeDenials()).toEqual([
    expect.stringContaining("billing may not dynamodb:DeleteItem"),
  ]);
  const { Item } = await cloud.clientsFor(region).dynamodb.send(new GetItemCommand(account));
  expect(Item?.balance).toEqual({ N: "25" });
});
