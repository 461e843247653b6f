// A worker that finishes its orders before it exits, and serves a health probe on PORT.
// To try it, open three terminals in this folder. Press Ctrl-C in the second during an order.
//   npx spanmq local ../two-regions/network.jsonc --broker eu --write-env local.env
//   node --env-file local.env worker.mjs
//   npx spanmq send --local -c ../two-regions/network.jsonc -b us orders.new hello
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "spanmq";

const [network = "orders", broker = "eu"] = process.argv.slice(2);

const connection = await connect({ network, broker });

// The first signal starts the shutdown. Sending it again ends the process immediately.
for (const name of ["SIGINT", "SIGTERM"])
  process.once(name, () => connection.close({ timeout: 20_000 }));

async function book({ id, text, replyTo, signal }) {
  console.log(`started ${JSON.stringify(text)}`);
  await sleep(2_000, undefined, { signal }); // Stands for the real work.
  if (replyTo) await connection.send(replyTo, `booked ${text}`, { correlationId: id });
  console.log(`finished ${JSON.stringify(text)}`);
}

const worker = await connection.consume("queue://orders.new", book, { handlerTimeout: 60_000 });

const probe = createServer((_request, response) => {
  const { healthy, state } = worker.health();
  response.writeHead(healthy ? 200 : 503, { connection: "close" }).end(state);
});

// In a container, set HOST to 0.0.0.0. Only the consumer keeps the process alive.
const { HOST = "127.0.0.1", PORT = 0 } = process.env;
probe.unref().listen(PORT, HOST, () => {
  console.log(`health probe at http://${HOST}:${probe.address().port}/`);
  console.log("waiting for orders; press Ctrl-C to stop");
});
