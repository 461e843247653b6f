import { expect, test } from "vitest";
import { createQueueEvent } from "../../../local/events/builders.ts";
import { bundleFunction, startInstance } from "./frozen-function.ts";
import { StubAccount } from "./stub-account.ts";

const network = { network: "test", brokers: { test: { region: "us-east-1" } } };

async function start(source: string) {
  const account = await StubAccount.start(network);
  return { account, instance: startInstance(await bundleFunction(source), account) };
}

test("a handler's calls take exactly their latency", async () => {
  const { account, instance } = await start(`
    import { createHandler } from "spanmq";
    export const handler = createHandler(({ text }) => console.log(text));`);
  account.getLatencyMs = () => 700;
  expect(await instance.invoke(createQueueEvent("jobs", [{ body: "a" }]))).toMatchObject({
    value: { batchItemFailures: [] },
    log: "a\n",
    calls: [
      { action: "GetItem", region: "us-east-1" },
      { action: "GetQueueAttributes", region: "us-east-1" },
    ],
    durationMs: 1_400,
  });
});

test("a timer waits for the thaw, and then fires once", async () => {
  const { account, instance } = await start(`
    setInterval(() => console.log("timer"), 1);
    export const handler = () => console.log("handler");`);
  expect((await instance.invoke()).log).toBe("handler\n");
  account.now += 60_000;
  expect((await instance.invoke()).log).toBe("timer\nhandler\n");
});

test.for([
  ["process.exit(1)", { ending: "exited", value: 1 }],
  ["new Promise(() => {})", { ending: "timed out", durationMs: 30_000 }],
  ["Promise.reject(new Error('no'))", { ending: "threw", value: "Error: no" }],
] as const)("reports the end of %s", async ([body, expected]) => {
  const { instance } = await start(`export const handler = () => ${body};`);
  expect(await instance.invoke()).toMatchObject(expected);
});
