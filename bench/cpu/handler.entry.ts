// Prints the microseconds of CPU that a message takes on the fake connection, which has no I/O.
import { createHandler, send } from "../../client/index.ts";
import { createFakeConnection } from "../../local/fake/connection.ts";
import { createQueueEvent, invokeHandler } from "../../local/index.ts";

const batches = 1_000;
const messages = Array.from({ length: 10 }, () => ({ body: "order" }));

/** As many batches again warm the code up. */
async function measure(handleBatch: () => Promise<unknown>): Promise<number> {
  for (let batch = 0; batch < batches; batch++) await handleBatch();
  const start = process.cpuUsage();
  for (let batch = 0; batch < batches; batch++) await handleBatch();
  const { user, system } = process.cpuUsage(start);
  return (user + system) / batches / messages.length;
}

async function measureWorker(sends: boolean): Promise<number> {
  const connection = createFakeConnection({});
  await connection.consume("orders", async () => sends && (await connection.send("bills", "bill")));
  return measure(() => connection.deliver("orders", messages)).finally(() => connection.close());
}

function measureFunction(sends: boolean): Promise<number> {
  const handler = createHandler(async () => sends && (await send("bills", "bill")));
  const event = createQueueEvent("orders", messages);
  return measure(() => invokeHandler(handler, event));
}

console.log(
  JSON.stringify({
    worker: await measureWorker(false),
    workerWithSend: await measureWorker(true),
    function: await measureFunction(false),
    functionWithSend: await measureFunction(true),
  }),
);
