// Runs examples/orders, places two orders, and loses a region during the second.
import { setTimeout as sleep } from "node:timers/promises";
import { GetItemCommand, ListTablesCommand } from "@aws-sdk/client-dynamodb";
import { connectAdmin } from "spanmq/admin";
import { startNetwork } from "spanmq/testing";

const oneDayMs = 24 * 60 * 60_000;
const output = [];
const network = await startNetwork({
  app: ".",
  onHandlerOutput(line) {
    output.push(line);
    process.stdout.write(`${line}\n`);
  },
});
await network.waitForRouting();

const url = `${network.outputs.Us.ApiUrl}orders`;
await fetch(url, toRequest("o-1"));
await fetch(url, toRequest("o-1"));
await fetch(`${url}/o-1/attachments`, { method: "POST", body: new Uint8Array(3_000_000) });
await network.skipTime(oneDayMs);
await waitFor("invoiced 25 for o-1", "archived 3000000 bytes", "reminded ada@example.com of o-1");
await waitFor("tracked o-1");
// This runs the outbox sweep, and rejects if that fails.
await network.tickNow("us");

// The API runs in this process, so that the order stays in a region whose functions have stopped.
Object.assign(process.env, network.environmentFor("us-east-1"), {
  SPANMQ_NETWORK: "orders",
  SPANMQ_BROKER: "us",
  ONCE_TABLE: await findTable("us-east-1", "Once"),
  ORDERS_TABLE: await findTable("us-east-1", "Orders"),
});
const { api } = await import("./src/api.ts");
network.fail("us", { service: "lambda" });
await api.request("/orders", toRequest("o-2"));
network.fail("us");

const env = network.environmentFor("eu-west-1");
const admin = await connectAdmin({ network: "orders", broker: "eu", env });
await admin.promote({ from: "us", to: "eu" });
await network.skipTime(oneDayMs);
await waitFor("invoiced 25 for o-2", "reminded ada@example.com of o-2", "tracked o-2");

const TableName = await findTable("eu-west-1", "Accounts");
const account = new GetItemCommand({ TableName, Key: { email: { S: "ada@example.com" } } });
const { Item } = await network.clientsFor("eu-west-1").dynamodb.send(account);
process.stdout.write(`The customer owes ${Item.balance.N}.\n`);
await network.stop();

function toRequest(id) {
  return { method: "POST", body: JSON.stringify({ id, email: "ada@example.com", amount: 25 }) };
}

async function findTable(region, id) {
  const { TableNames } = await network.clientsFor(region).dynamodb.send(new ListTablesCommand());
  return TableNames.find((name) => name.includes(id));
}

async function waitFor(...texts) {
  const signal = AbortSignal.timeout(120_000);
  for (const text of texts)
    while (!output.some((line) => line.includes(text))) await sleep(100, undefined, { signal });
}
