// A function that the network does not declare, with the policy of `spanmq policy --lambda`.

import { expect, test, vi } from "vitest";
import { createHandler, type Handler } from "../../../client/index.ts";
import { accountId } from "../../../local/resources/resource-type.ts";
import { numbered } from "../../client/fake-broker.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { aFunction, never } from "../../support/virtual-aws/applications.ts";
import { skipTime, sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Call } from "../../support/virtual-aws/sdk.ts";
import { prepareNetwork, startEnforcedAccount } from "../enforced-account.ts";
import { regions } from "../network.ts";

const queues = ["jobs", "jobs.fifo"];
const toArn = (name: string) => `arn:aws:sqs:${regions.us}:${accountId}:${name}`;
const fail = () => Promise.reject(new Error("bad job"));
const readsPolicy = ({ input }: Call) => input.AttributeNames?.join() === "RedrivePolicy";

const input = {
  brokers: {
    us: {
      region: regions.us,
      queues,
      destinationPolicies: [{ destination: "queue://jobs.fifo", home: "us" }],
    },
  },
};
const handlers = queues.map((name, index) =>
  aFunction("us", `consumer${index}`, name, { timeoutSeconds: 30, batchSize: 10 }),
);
const declared = prepareNetwork(input, handlers);

/** Keeps the functions and their mappings, but the broker's configuration lists no consumer. */
function undeclare(redrivePolicy: object | "backstop" | undefined) {
  const stacks = structuredClone(declared.stacks);
  const resources = Object.values(stacks[0]?.template.Resources ?? {});
  for (const { Type, Properties } of resources as unknown as {
    Type: string;
    Properties: never;
  }[]) {
    const { slice, QueueName = "" } = Properties ?? {};
    if (Type === "Custom::SpanMQBroker") Object.assign(Properties, { slice: dropConsumers(slice) });
    if (/-q-jobs/.test(QueueName) && redrivePolicy !== "backstop")
      Object.assign(Properties, { RedrivePolicy: redrivePolicy });
  }
  return { ...declared, stacks };
}

function dropConsumers(slice: unknown): unknown {
  const pattern = /\\"consumers\\":\[[^\]]+\]/;
  expect(JSON.stringify(slice)).toMatch(pattern);
  return JSON.parse(JSON.stringify(slice).replace(pattern, '\\"consumers\\":[]'));
}

async function start(queue: string, handler: Handler, redrivePolicy?: object | "backstop") {
  const create = () => createHandler(handler, { ...role.options, ...role.at() });
  const modules = { consumer0: { create }, consumer1: { create } };
  const account = await startEnforcedAccount(undeclare(redrivePolicy), {}, modules as never);
  const role = account.grant("function", { lambda: queues });
  const client = await account.grant("app", { send: [">"] }).connect();
  const { cloud } = account.aws;
  return {
    ...account,
    role,
    listCalls: () => account.calls.filter(({ caller }) => caller === role.token),
    async send(count: number): Promise<void> {
      const options = queue.endsWith(".fifo") ? { groupId: "g" } : {};
      await Promise.all(numbered(count).map((body) => client.send(queue, body, options)));
    },
    /** Returns the messages that are left after this time, by the end of their queue's name. */
    async waitMinutes(minutes: number): Promise<string[]> {
      await sleep(minutes * 60_000);
      return cloud.queues.arns().flatMap((arn) =>
        cloud.queues
          .peek(arn)
          .filter(({ body }) => /^m\d$/.test(body))
          .map(({ body }) => `${body} in ${arn.split("-").at(-1)}`),
      );
    },
  };
}

test.for([
  ["throws", "jobs", undefined, 6],
  ["throws", "jobs.fifo", "backstop", 6],
  ["throws", "jobs", "backstop", 6],
  ["crashes", "jobs", undefined, 7],
] as const)(
  "dead-letters only the message that %s on %s, with the redrive policy %s",
  async ([fault, queue, redrivePolicy, runs], { skip }) => {
    keepInCiIf(fault === "crashes" || queue === "jobs.fifo", skip);
    const handled = new Set<string>();
    const poison = vi.fn(() => {
      if (fault === "throws") return fail();
      aws.crashCallingFunction();
      return never();
    });
    const handler: Handler = async ({ text }) => {
      await sleep(text === "m3" ? 100 : 1_000);
      if (aws.hasCallingFunctionEnded()) await never();
      await (text === "m3" ? poison() : handled.add(text));
    };
    const { aws, send, waitMinutes, role } = await start(queue, handler, redrivePolicy);
    await send(10);
    expect(await waitMinutes(26)).toEqual(["m3 in DLQ"]);
    expect([...handled].sort()).toEqual(numbered(10).toSpliced(3, 1));
    expect(poison).toHaveBeenCalledTimes(runs);
    expect(role.problems.filter(({ message }) => message.includes("could not"))).toEqual([]);
  },
);

test("healthy messages cost one read of the redrive policy a minute, and no write", async () => {
  const { send, waitMinutes, listCalls } = await start("jobs", () => {});
  for (const minutes of [0.2, 1, 0.2]) {
    await send(10);
    expect(await waitMinutes(minutes)).toEqual([]);
  }
  const calls = listCalls().filter(({ operation }) => operation !== "GetItem");
  expect(calls.map(readsPolicy)).toEqual([true, true]);
});

test("leaves the count to the application's own redrive policy", async () => {
  const handler = vi.fn(fail);
  const own = { deadLetterTargetArn: toArn("spanmq-shop-us-q-jobs.fifo"), maxReceiveCount: 20 };
  const { send, waitMinutes } = await start("jobs", handler, own);
  await send(1);
  expect(await waitMinutes(20)).toEqual(["m0 in jobs"]);
  expect(handler).toHaveBeenCalledTimes(6);
});

test.for(["is denied", "hangs"])(
  "runs the handler if the read of the redrive policy %s, and counts after the repair",
  async (mode) => {
    const handler: Handler = ({ text }) => text === "m0" && fail();
    const { aws, send, waitMinutes, role } = await start("jobs", handler);
    const fault = mode === "hangs" ? "hangs" : new Error("AccessDenied");
    aws.interfere((call) => (readsPolicy(call) ? fault : undefined));
    await send(2);
    expect(await waitMinutes(0.3)).toEqual(["m0 in jobs"]);
    expect(role.problems[0]?.message).toContain("could not read the redrive policy");
    aws.interfere();
    expect(await waitMinutes(20)).toEqual(["m0 in DLQ"]);
  },
);

async function startWithoutUpdateItem(handler: Handler) {
  const started = await start("jobs", handler);
  const { principals, role } = started;
  const principal = principals.get(role.token);
  const statements = principal?.statements.filter(
    (each) => !/UpdateItem/.test(JSON.stringify(each)),
  );
  principals.set(role.token, { ...principal, statements } as never);
  return started;
}

test("without dynamodb:UpdateItem, retries beyond the limit and names the missing grant", async () => {
  const handler = vi.fn<Handler>(({ deliveryCount }) => deliveryCount < 7 && fail());
  const { send, waitMinutes, role } = await startWithoutUpdateItem(handler);
  await send(1);
  expect(await waitMinutes(26)).toEqual([]);
  expect(handler).toHaveBeenCalledTimes(7);
  expect(role.problems[0]?.message).toMatch(/could not count.*may update .*audit/);
});

test("without dynamodb:UpdateItem, dead-letters a failing message before SQS would delete it", async () => {
  const { send, waitMinutes } = await startWithoutUpdateItem(fail);
  await send(1);
  await waitMinutes(1);
  skipTime(13 * 86_400_000 - 30 * 60_000);
  expect(await waitMinutes(15)).toEqual(["m0 in jobs"]);
  expect(await waitMinutes(30)).toEqual(["m0 in DLQ"]);
});
