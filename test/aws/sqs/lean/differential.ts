// Makes one call with the lean path and again with the SDK alone. It does not use Vitest, because
// test/package/installs.release.test.ts also runs it with the newest SDK.

import assert from "node:assert/strict";
import type { SQSClient } from "@aws-sdk/client-sqs";
import { install } from "@sinonjs/fake-timers";
import { createSqsClients } from "../../../../aws/clients/clients.ts";
import { classifySendError } from "../../../../aws/errors.ts";
import { createLeanSqsClients } from "../../../../aws/sqs/lean/clients.ts";
import { createPatientPool } from "../../clients/patient-pool.ts";
import type { Call, Case } from "./cases.ts";
import { type ScriptedServer, startScriptedServer } from "./server.ts";

export const region = "us-east-1";
export const credentials = { accessKeyId: "id", secretAccessKey: "secret", sessionToken: "token" };

/** Gives both clients the same clock, invocation id and retry delays. Throws if they differ. */
export async function compareWithSdk(testCase: Case): Promise<void> {
  const server = await startScriptedServer();
  const setup = {
    region,
    endpoints: { sqs: server.endpoint },
    credentials,
    createPool: createPatientPool,
  };
  const limits = { requestTimeout: testCase.timeoutMs ?? 30_000, maxAttempts: 3 };
  const lean = createLeanSqsClients(setup, limits)(region);
  const sdk = createSqsClients(setup, limits)(region);
  const clock = install({ now: Date.UTC(2026, 0, 31), toFake: ["Date"] });
  const { random } = Math;
  Math.random = () => 0;
  try {
    assert.ok(await warmUp(lean, testCase.warmUp ?? testCase.call), "the lean path never started");
    const { path, ...actual } = await observe(lean, server, testCase);
    useInvocationId(sdk, actual.requests[0]?.invocationId);
    const { path: _, ...expected } = await observe(sdk, server, testCase);
    assert.deepEqual(actual, expected);
    assert.equal(path, testCase.path);
  } finally {
    Math.random = random;
    clock.uninstall();
    server.stop();
  }
}

/** Repeats a call until the lean path handles it. Returns false if it never does. */
export async function warmUp(sqs: SQSClient, call: Call, maxCalls = 2_000): Promise<boolean> {
  // The lean path must not have to wait for the signer.
  await import("@smithy/signature-v4");
  for (let calls = 0; calls < maxCalls; calls += 1) {
    if ((await findPath(sqs, () => call(sqs))) === "lean") return true;
  }
  return false;
}

/** Only the SDK's own path selects an authentication scheme. */
export async function findPath(sqs: SQSClient, call: () => Promise<unknown>): Promise<string> {
  const config = sqs.config as { httpAuthSchemeProvider: unknown };
  const { httpAuthSchemeProvider, requestHandler } = sqs.config;
  const { handle } = requestHandler;
  const steps: string[] = [];
  config.httpAuthSchemeProvider = (parameters: never) => {
    steps.push("sdk");
    return httpAuthSchemeProvider(parameters);
  };
  requestHandler.handle = (...args) => {
    steps.push("request");
    return handle.apply(requestHandler, args);
  };
  await call().finally(() => {
    config.httpAuthSchemeProvider = httpAuthSchemeProvider;
    requestHandler.handle = handle;
  });
  if (steps[0] === "sdk") return "sdk";
  return steps.includes("sdk") ? "handover" : "lean";
}

async function observe(sqs: SQSClient, server: ScriptedServer, { call, answers }: Case) {
  const controller = new AbortController();
  server.requests.length = 0;
  server.answers.length = 0;
  for (const answer of answers)
    server.answers.push(answer === "abort" ? () => controller.abort() : answer);
  let result: unknown;
  const path = await findPath(sqs, async () => {
    result = await call(sqs, controller.signal).catch(describeError);
  });
  assert.equal(server.answers.length, 0, "an answer was not requested");
  return { path, result, requests: [...server.requests] };
}

function describeError(error: Error): object {
  const { constructor: type, name, message } = error;
  return { ...error, type, name, message, classification: classifySendError(error) };
}

function useInvocationId({ middlewareStack }: SQSClient, invocationId: unknown): void {
  middlewareStack.addRelativeTo(
    <Args, Result>(next: (args: Args) => Result) =>
      (args: Args) => {
        const { headers } = (args as { request: { headers: object } }).request;
        Object.assign(headers, { "amz-sdk-invocation-id": invocationId });
        return next(args);
      },
    { relation: "before", toMiddleware: "httpSigningMiddleware" },
  );
}
