import { InvokeCommand } from "@aws-sdk/client-lambda";
import { expect, test, vi } from "vitest";
import { startNetwork } from "../../../local/index.ts";
import { longWait } from "../../support/eventually.ts";
import { createAppProject } from "./project.ts";

const functions = `
import { createHandler, defineQueue, defineTopic, send, transactional } from "spanmq";
import * as z from "zod";

const Order = z.object({ id: z.string() });
type Order = z.infer<typeof Order>;
const orders = defineQueue("orders", Order);
const payments = defineQueue("payments", Order);
const invoices = defineQueue("invoices", Order);
const paid = defineTopic("paid", Order);

export const api = async (order: Order) => void (await send(orders, order)); // also \`publish\`
export const charge = createHandler(payments, transactional(({ data }, tx) => {
  return data.id === "outside" ? send(invoices, data) : tx.send(invoices, data);
}, { table: "once" }));

export const accept = createHandler(orders, ({ data }) => send(payments, data));
export const book = createHandler(paid, transactional(({ data }, tx) => tx.send(invoices, data), { table: "once" }));
`;

const cdkApp = `
import { App, Duration } from "aws-cdk-lib";
import { AuditTable, BrokerStack, readNetwork, SpanMqFunction } from "spanmq/cdk";

const names = ["ledger", "audit"];
const consumers = names.map((subscriptionName) => ({ destination: "topic://paid", clientID: "shop", subscriptionName, countsFailures: true }));
const network = readNetwork({
  network: "shop",
  brokers: { us: { region: "us-east-1" }, eu: { region: "eu-west-1", topics: ["paid"], consumers } },
  links: ["us <-> eu"],
});
const app = new App();
const us = new BrokerStack(app, "Us", { network, broker: "us" });
const eu = new BrokerStack(app, "Eu", { network, broker: "eu" });
const create = (stack, handler) =>
  new SpanMqFunction(stack, handler, { entry: "functions.ts", handler, functionName: handler, timeout: Duration.minutes(2) });

us.queue("orders").addProducer(create(us, "api"));
const [accept, charge, book] = ["accept", "charge", "book"].map((name) => create(eu, name));
eu.queue("orders").addConsumer(accept);
eu.queue("payments").addProducer(accept);
eu.queue("payments").addConsumer(charge);
for (const name of names) eu.durableSubscription("shop:" + name).addConsumer(book);
const table = new AuditTable(eu, "Once", { tableName: "once" });
for (const fn of [charge, book]) {
  table.grantTransactions(fn.role);
  eu.queue("invoices").addProducer(fn);
}
`;

test("functions at two brokers send and commit without a connection or a scope", async () => {
  const { folder } = createAppProject({ "app.mjs": cdkApp, "functions.ts": functions });
  const lines: string[] = [];
  await using app = await startNetwork({
    app: folder,
    onHandlerOutput: (line) => lines.push(line),
  });
  expect(await app.waitForRouting(120_000)).toEqual([]);
  const eu = await app.connect("eu");
  const invoices: string[] = [];
  await eu.consume("invoices", (message) => void invoices.push(message.json<{ id: string }>().id));

  const invoke = new InvokeCommand({ FunctionName: "api", Payload: '{"id":"ordered"}' });
  expect(await app.clientsFor("us-east-1").lambda.send(invoke)).not.toHaveProperty("FunctionError");
  await eu.publish("paid", { id: "paid" });

  await vi.waitFor(
    () => expect(invoices.toSorted()).toEqual(["ordered", "paid", "paid"]),
    longWait,
  );
  const listReports = () => lines.filter((line) => line.includes("use tx.send"));
  expect(listReports()).toEqual([]);

  await eu.send("payments", { id: "outside" });
  await vi.waitFor(() => expect(listReports()).not.toEqual([]), longWait);
  expect(invoices).not.toContain("outside");
  expect(app.failures()).toEqual([]);
  expect(app.warnings).toEqual([]);
});
