import type { Server } from "node:http";
import { text } from "node:stream/consumers";
import dynalite from "dynalite";
import db from "dynalite/db/index.js";
import { readErrorBody } from "./errors.ts";
import { Transactions } from "./transactions.ts";

/** Creates dynalite's server, and adds `TransactWriteItems`, which it lacks. */
export function createDynamoServer(): Server {
  const { server, store } = createDynalite();
  const transactions = new Transactions(store);
  const listeners = server.listeners("request");
  return server.removeAllListeners("request").on("request", async (request, response) => {
    if (request.headers["x-amz-target"] !== "DynamoDB_20120810.TransactWriteItems") {
      for (const listener of listeners) listener.call(server, request, response);
      return;
    }
    response.setHeader("content-type", "application/x-amz-json-1.0");
    try {
      await transactions.write(await text(request));
      response.end("{}");
    } catch (error) {
      const body = readErrorBody(error);
      response.statusCode = body ? 400 : 500;
      response.end(JSON.stringify(body ?? { __type: "InternalServerError", message: `${error}` }));
    }
  });
}

/** dynalite neither accepts nor exposes a store, so this replaces its factory for one call. */
function createDynalite(): { server: Server; store: db.Store } {
  const { create } = db;
  const store = create({ createTableMs: 0, deleteTableMs: 0 });
  db.create = () => store;
  try {
    return { server: dynalite(), store };
  } finally {
    db.create = create;
  }
}
