import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { runInProcess } from "./run-in-process.ts";

test("bridge status exits with 1 and names a construct's fault, but a command succeeds", async () => {
  const faults = [{ what: "cannot check a queue", resource: "orders", error: "AccessDenied" }];
  const status = JSON.stringify({ name: "b", state: "running", counters: {}, faults });
  const lambda = createServer((_, response) => response.end(status)).listen(0, "127.0.0.1");
  onTestFinished(() => void lambda.close());
  await once(lambda, "listening");
  const env = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(lambda.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: "test",
    AWS_SECRET_ACCESS_KEY: "test",
  };
  const run = (action: string) =>
    runInProcess(["bridge", action, "--function", "f", "--region", "us-east-1"], { env });
  expect(await run("status")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("cannot check a queue (orders): AccessDenied"),
  });
  expect(await run("resume")).toMatchObject({ code: 0 });
});
