import middy from "@middy/core";
import { type Client, connect, workerMiddleware } from "../../client/index.ts";

let connection: Client | undefined;

/** A Lambda consumer. It schedules a job again until no rounds remain, and then sends its name. */
export const handler = middy()
  .use(workerMiddleware())
  .handler(async (event) => {
    connection ??= await connect();
    const { send } = connection;
    return event.consume(async ({ text }) => {
      const { name, rounds } = JSON.parse(text);
      if (rounds === 0) await send("queue://loops.done", name);
      else await send("queue://loops.jobs", { name, rounds: rounds - 1 }, { delayMs: 1_000 });
    });
  });
