import { randomUUID } from "node:crypto";
import { DynamoDB, DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { afterAll, onTestFinished, vi } from "vitest";
import { createDynamoServer } from "../../../local/dynamodb/server.ts";
import { close, listen } from "../../../local/http/listen.ts";
import { createOnceTable } from "../../../local/tables.ts";
import { startOpenWire } from "../openwire/start.ts";

type Interceptor = (action: string, send: () => Promise<unknown>) => Promise<unknown>;

/** Starts the DynamoDB emulator for one test file. Returns a function that creates a table in it. */
export async function startCommitTables() {
  const server = createDynamoServer();
  const endpoint = await listen(server, 0);
  afterAll(() => close(server));
  const credentials = { accessKeyId: "test", secretAccessKey: "test" };
  const dynamo = new DynamoDB({ endpoint, region: "us-east-1", credentials });
  const env = {
    AWS_REGION: "us-east-1",
    AWS_ACCESS_KEY_ID: "test",
    AWS_SECRET_ACCESS_KEY: "test",
    AWS_ENDPOINT_URL: endpoint,
  };

  return async function createCommitTable() {
    const name = randomUUID();
    await createOnceTable(dynamo, name);
    const table = {
      name,
      env,
      dynamo,
      /** The actions that gateways and sweeps have called. */
      calls: [] as string[],
      intercept: ((_action, send) => send()) as Interceptor,
      scan: async () => (await dynamo.scan({ TableName: name })).Items ?? [],
      countPending: async () =>
        (await dynamo.scan({ TableName: name, IndexName: "pending" })).Count,
      /** Each gateway has a fake SQS of its own, so a test decides what SQS redelivers to it. */
      startGateway: (policy?: object, options?: { deferDeletes: boolean }) =>
        startOpenWire({ transactionTable: name, env, ...options }, policy),
    };
    const { send } = DynamoDBClient.prototype;
    const spy = vi.spyOn(DynamoDBClient.prototype, "send").mockImplementation(function (
      this: DynamoDBClient,
      command: object,
      ...rest: unknown[]
    ) {
      const call = () => Reflect.apply(send, this, [command, ...rest]);
      if (this === dynamo) return call();
      const action = command.constructor.name.replace("Command", "");
      table.calls.push(action);
      return table.intercept(action, call);
    } as never);
    onTestFinished(() => spy.mockRestore());
    return table;
  };
}
