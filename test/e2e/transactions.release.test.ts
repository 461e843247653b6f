import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { beforeAll, describe, test } from "vitest";
import { checkCase, transactionCases } from "../local/dynamodb/transaction-cases.ts";
import { getPythonVersion, installMiniStack } from "../support/e2e/install.ts";
import { startMiniStack } from "../support/e2e/ministack.ts";

const hasPython = Boolean(process.env.CI || (await getPythonVersion()));

describe.runIf(hasPython)("on MiniStack, as in a local network, a transaction", () => {
  let dynamo: DynamoDBClient;

  beforeAll(async () => {
    const folder = await mkdtemp(join(tmpdir(), "spanmq-transactions-"));
    const miniStack = await startMiniStack(await installMiniStack(), folder, {
      enforcesIam: false,
    });
    dynamo = new DynamoDBClient({
      endpoint: miniStack.endpoint,
      region: "us-east-1",
      credentials: { accessKeyId: "test", secretAccessKey: "test" },
    });
    return async () => {
      await miniStack.stop();
      await rm(folder, { recursive: true });
    };
  });

  test.for(transactionCases)("$title", (entry) => checkCase(dynamo, entry));
});
