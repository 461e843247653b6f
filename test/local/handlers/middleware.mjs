import middy from "@middy/core";
import { connect, dynamoStore, workerMiddleware } from "../../../client/index.ts";

const connection = await connect();
const once = { store: dynamoStore({ table: "once" }), handlerTimeout: 60_000 };

export const handler = middy()
  .use(workerMiddleware({ once }))
  .handler((event) =>
    event.consume(({ text, subject, brokerPath }) =>
      connection.send("queue://results", { text, subject, brokerPath }),
    ),
  );

export const transcode = middy()
  .use(workerMiddleware())
  .handler((event) =>
    event.consume(({ text }) => {
      if (text === "later") return { later: 0 };
      throw new Error("ffmpeg exited with 137");
    }),
  );

export const archive = middy()
  .use(workerMiddleware({ once }))
  .handler((event) =>
    event.consumeBatch((messages) =>
      connection.send(
        "queue://archived",
        messages.map(({ text }) => text),
      ),
    ),
  );
