import { expect, onTestFinished, test, vi } from "vitest";
import { Outages } from "../../../local/drills/outages.ts";
import { createLocalFunctions, type Handler } from "../../../local/lambda/functions.ts";
import { startStack } from "../../../local/running-stack.ts";

const arn = "arn:aws:lambda:eu-west-1:000000000000:function:f";
const queued = { isQueued: true };

function createBlockedFunction() {
  const outages = new Outages();
  const functions = createLocalFunctions(undefined, outages);
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const handler = vi.fn<Handler>((event) => released.then(() => event));
  const create = vi.fn(async () => handler);
  const definition = { arn, name: "f", timeoutSeconds: 900, create, maxInstances: 2 };
  functions.add(definition);
  functions.add({ ...definition, arn: `${arn}:live` });
  const enqueue = (event: unknown) => functions.invoke(arn, event, undefined, queued);
  return { functions, outages, create, handler, release, enqueue };
}

test("makes queued invocations of a function and its alias wait, with their messages hidden", async () => {
  const { functions, create, release, enqueue } = createBlockedFunction();
  const running = [1, 2].map(enqueue);
  const keepHidden = vi.fn((starting) => starting);
  const waiting = [3, 4, 5].map((event) =>
    functions.invoke(`${arn}:live`, event, keepHidden, queued),
  );
  expect(keepHidden).toHaveBeenCalledTimes(3);
  release();
  expect(await Promise.all([...running, ...waiting])).toEqual([1, 2, 3, 4, 5]);
  expect(create).toHaveBeenCalledTimes(2);
  expect(functions.isAtLimit(arn)).toBe(false);
});

test("lets a function invoke itself beyond the limit", async () => {
  const { functions, handler, enqueue } = createBlockedFunction();
  handler.mockImplementation(async (depth) =>
    depth === 5 ? "done" : functions.invoke(arn, Number(depth) + 1),
  );
  expect(await Promise.all([0, 0].map(enqueue))).toEqual(["done", "done"]);
});

test("runs a queued invocation for which the function's HTTP requests wait", async () => {
  const { functions, handler, release, enqueue } = createBlockedFunction();
  const requests = [1, 2, 3].map((event) => functions.invoke(arn, event));
  await vi.waitUntil(() => handler.mock.calls.length === 3);
  handler.mockImplementation(async () => release());
  await enqueue("request");
  expect(await Promise.all(requests)).toEqual([1, 2, 3]);
});

test("frees the place of an instance that cannot start", async () => {
  const { create, release, enqueue } = createBlockedFunction();
  create.mockRejectedValueOnce(new Error("a")).mockRejectedValueOnce(new Error("b"));
  release();
  const results = await Promise.allSettled([1, 2, 3].map(enqueue));
  expect(results.map(({ status }) => status)).toEqual(["rejected", "rejected", "fulfilled"]);
});

test("does not run a waiting invocation in a region that has failed", async () => {
  const { outages, release, enqueue } = createBlockedFunction();
  const [, , waiting] = [1, 2, 3].map(enqueue);
  vi.spyOn(outages, "isDown").mockReturnValue(true);
  release();
  await expect(waiting).rejects.toThrow("A drill has stopped");
});

test("skips a schedule's runs at the limit", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { functions, handler, release } = createBlockedFunction();
  const stack = await startStack(
    {
      name: "App",
      region: "eu-west-1",
      template: { Resources: {} },
      deploy: async ({ schedules }) =>
        void schedules.push({ functionArn: arn, intervalMs: 60_000, input: {} }),
    },
    { functions, endpoints: {}, clientsFor: () => ({}) } as never,
    { tick: true } as never,
  );
  await vi.advanceTimersByTimeAsync(5 * 60_000);
  release();
  await vi.advanceTimersByTimeAsync(60_000);
  stack.stop();
  expect(handler).toHaveBeenCalledTimes(3);
});
