import { createServer, type Server } from "node:http";
import dynalite from "dynalite";
import db from "dynalite/db/index.js";
import { readCredentialScope } from "../http/credential-scope.ts";
import { declaresMoreThan, readBody } from "../http/read-body.ts";
import { ServiceError } from "../http/service-error.ts";
import { readErrorBody } from "./errors.ts";
import { correctExpressions } from "./expressions.ts";
import { runInserts } from "./inserts.ts";
import { createRegionalStores } from "./stores.ts";
import { Transactions } from "./transactions.ts";

/** The limit of DynamoDB and dynalite. */
const maxRequestMiB = 16;

/**
 * Creates the DynamoDB emulator's server. A request's signature selects its region.
 *
 * @param globalTables All regions share these tables. Add a table's name before creating it.
 */
export function createDynamoServer(globalTables: ReadonlySet<string> = new Set()): Server {
  correctExpressions();
  const openStore = createRegionalStores(globalTables);
  const serversByRegion = new Map<string, Server>();
  return createServer((request, response) => {
    const region = readCredentialScope(request.headers.authorization)?.region ?? "us-east-1";
    const server = serversByRegion.get(region) ?? serveStore(openStore(region));
    serversByRegion.set(region, server);
    server.emit("request", request, response);
  });
}

/** Creates dynalite's server, and adds two operations that it lacks. */
function serveStore(store: db.Store): Server {
  const server = createDynalite(store);
  const transactions = new Transactions(store);
  const operations = new Map<unknown, (body: string) => Promise<unknown>>([
    ["DynamoDB_20120810.TransactWriteItems", (body) => transactions.write(body)],
    ["DynamoDB_20120810.BatchExecuteStatement", (body) => runInserts(store, body)],
  ]);
  const listeners = server.listeners("request");
  return server.removeAllListeners("request").on("request", async (request, response) => {
    // dynalite would first copy the body's start for several seconds.
    if (declaresMoreThan(request, maxRequestMiB)) return void response.writeHead(413).end();
    const operation = operations.get(request.headers["x-amz-target"]);
    if (!operation) {
      for (const listener of listeners) listener.call(server, request, response);
      return;
    }
    response.setHeader("content-type", "application/x-amz-json-1.0");
    try {
      const output = await operation(String(await readBody(request, maxRequestMiB)));
      response.end(JSON.stringify(output ?? {}));
    } catch (error) {
      if (error instanceof ServiceError) return void response.writeHead(error.status).end();
      const body = readErrorBody(error);
      response.statusCode = body ? 400 : 500;
      response.end(JSON.stringify(body ?? { __type: "InternalServerError", message: `${error}` }));
    }
  });
}

/** dynalite neither accepts nor exposes a store, so this replaces its factory for one call. */
function createDynalite(store: db.Store): Server {
  const { create } = db;
  db.create = () => store;
  try {
    return dynalite();
  } finally {
    db.create = create;
  }
}
