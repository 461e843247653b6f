import { describe, expect, test } from "vitest";
import { minRecoveredAgeMs } from "../../core/config/standby-waits.ts";
import { prepareNetwork } from "../combinations/enforced-account.ts";
import { getAddresses, regions } from "../combinations/network.ts";
import { minuteMs } from "../support/durations.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { createAwsError } from "../support/virtual-aws/messaging.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import type { Input } from "../support/virtual-aws/tables.ts";
import { listBodies, startWorld } from "./world.ts";

const pair = { from: "us", to: "eu" };
const us = getAddresses("us");
const consumers = [{ destination: "jobs", sqsEndpoint: true }];
const policy = {
  destination: "jobs",
  visibilityTimeoutSeconds: 30,
  redeliveryPolicy: { maximumRedeliveries: 2 },
};
/** Only `us` has a standby, from a policy that does not ask for direct sends. */
const oneWay = {
  brokers: {
    us: {
      region: regions.us,
      consumers,
      destinationPolicies: [{ ...policy, standby: { broker: "eu", mode: "sync" } }],
    },
    eu: { region: regions.eu, consumers, destinationPolicies: [policy] },
  },
  links: [{ link: "us <-> eu" }],
};

/** The brokers have exchanged their keys. */
async function startSettledWorld(...args: Parameters<typeof startWorld>) {
  const world = await startWorld(...args);
  await sleep(2 * minuteMs);
  return world;
}

describe.each([
  ["dynamodb", "hang"],
  ["dynamodb", "error"],
  ["lambda-invocations", "error"],
] as const)("while %s is down (%s)", (service, mode) => {
  test("running and new tasks send and run plain and delayed jobs, each once", async ({ skip }) => {
    // The tests of a task without its table fail DynamoDB with errors.
    keepInCiIf(service !== "dynamodb" || mode === "hang", skip);
    const { aws, startSidecar } = await startSettledWorld();
    const [running, eu] = [await startSidecar(), await startSidecar("eu")];
    await running.send("jobs", "before");
    expect(await running.work("jobs", 1_000)).toHaveLength(1);
    aws.failService(regions.us, service, mode);
    await sleep(minuteMs);

    const started = await startSidecar();
    for (const [name, task] of Object.entries({ running, started })) {
      await task.send("jobs", `${name} later`, { DelaySeconds: 60 });
      await task.send("jobs", name);
      expect(listBodies(await task.work("jobs", 30_000))).toEqual([name]);
      expect(listBodies(await task.work("jobs", 45_000))).toEqual([`${name} later`]);
    }
    aws.restore(regions.us);
    expect(await started.work("jobs", 3 * minuteMs)).toEqual([]);
    expect(await eu.work("jobs", 1_000)).toEqual([]);
  });
});

describe("a task that starts without its broker's table", () => {
  test("sends the receipts of routed jobs, so a promotion repeats none", async () => {
    const { aws, admin, startSidecar } = await startSettledWorld();
    const eu = await startSidecar("eu");
    const input = { QueueUrl: us.queueUrl(us.entryQueue("jobs")), MessageBody: "routed" };
    aws.perform({ service: "sqs", operation: "SendMessage", region: regions.us, input } as never);
    await sleep(15_000);
    aws.failService(regions.us, "dynamodb");

    const task = await startSidecar();
    expect(listBodies(await task.work("jobs", 15_000))).toEqual(["routed"]);
    await task.send("jobs", "waiting");
    await admin.promote(pair);
    expect(listBodies(await eu.work("jobs", minuteMs))).toEqual(["waiting"]);
  });

  test.each([
    ["before", undefined],
    ["after", undefined],
    ["before", oneWay],
  ] as const)("repeats nothing if it starts %s a promotion (%#)", async (time, network) => {
    const { aws, admin, startSidecar } = await startSettledWorld(
      network && prepareNetwork(network),
    );
    const [old, eu] = [await startSidecar(), await startSidecar("eu")];
    await old.send("jobs", "old");
    await old.endpoint.close();
    aws.failService(regions.us, "dynamodb");
    const early = time === "before" ? await startSidecar() : undefined;
    await early?.send("jobs", "early");
    await admin.promote(pair);

    const task = early ?? (await startSidecar());
    await task.send("jobs", "new");
    // A task that has not heard of the promotion asks the standby only for a message of this age.
    if (early) await sleep(minRecoveredAgeMs);
    expect(await task.work("jobs", minuteMs)).toEqual([]);
    aws.restore(regions.us);
    expect(await task.work("jobs", 5 * minuteMs)).toEqual([]);
    const expected = [...(early ? ["early"] : []), "new", "old"];
    expect(listBodies(await eu.work("jobs", minuteMs)).sort()).toEqual(expected);
  });

  test("runs its own jobs, although its standby's policy has no standby", async () => {
    const { aws, startSidecar } = await startSettledWorld(prepareNetwork(oneWay));
    aws.failService(regions.us, "dynamodb");
    const { send, work } = await startSidecar();
    await send("jobs", "a");

    expect(listBodies(await work("jobs", 1_000))).toEqual(["a"]);
  });

  test("obeys a pause, and does not say that an unknown queue is missing", async () => {
    const { aws, admin, startSidecar } = await startSettledWorld();
    await admin.pauseQueue({ destination: "queue://jobs" });
    aws.failService(regions.us, "dynamodb");
    const { send, work } = await startSidecar();
    await send("jobs", "paused");

    expect(await work("jobs", minuteMs)).toEqual([]);
    await expect(send("other", "a")).rejects.toMatchObject({ status: 503 });
    aws.restore(regions.us);
    await sleep(2 * minuteMs);
    await expect(send("other", "a")).rejects.toMatchObject({ name: "QueueDoesNotExist" });
  });

  test("borrows nothing after a denial", async () => {
    const { aws, startSidecar } = await startSettledWorld();
    aws.interfere(({ caller, service, region }) =>
      caller?.startsWith("AROAtask") && service === "dynamodb" && region === regions.us
        ? createAwsError("AccessDeniedException", "denied")
        : undefined,
    );
    await expect((await startSidecar()).send("jobs", "a")).rejects.toMatchObject({ status: 503 });
  });

  test("waits for the table at a broker of 0.12, which does not name its standby", async () => {
    const { aws, startSidecar } = await startSettledWorld();
    aws.interfere(({ operation }) => (operation === "ListQueueTags" ? {} : undefined));
    aws.failService(regions.us, "dynamodb");
    const { send, work, problems } = await startSidecar();
    await expect(send("jobs", "a")).rejects.toMatchObject({ status: 503 });
    expect(problems[0]?.message).toContain("names no standby");
    aws.restore(regions.us);

    await send("jobs", "b").catch(() => sleep(3_000).then(() => send("jobs", "b")));
    expect(listBodies(await work("jobs", 1_000))).toEqual(["b"]);
  });
});

describe("while SQS is down", () => {
  test.each(["error", "hang", "network"] as const)("a receive waits (%s)", async (mode) => {
    const { aws, startSidecar } = await startWorld();
    const { send, receive, problems } = await startSidecar();
    await receive("jobs");
    await send("jobs", "waiting");
    aws.failService(regions.us, "sqs", mode);
    const receiving = receive("jobs", { WaitTimeSeconds: 0 });
    await sleep(4 * minuteMs);
    aws.restore(regions.us);

    expect(listBodies(await receiving)).toEqual(["waiting"]);
    expect(problems.filter(({ message }) => message.includes("receives from"))).toHaveLength(1);
  });

  test("a first receive waits for a failing SQS, but reports one that it cannot reach", async () => {
    const { aws, startSidecar } = await startWorld();
    const { receive, call } = await startSidecar();
    aws.failService(regions.us, "sqs", "network");
    await expect(receive("jobs")).rejects.toMatchObject({ status: 503 });

    aws.failService(regions.us, "sqs", "error");
    const caller = new AbortController();
    const receiving = call("ReceiveMessage", "jobs", {}, { hungUp: caller.signal });
    const ending = receiving.catch((error: Input) => error.status);
    expect(await Promise.race([ending, sleep(minuteMs).then(() => "waits")])).toBe("waits");
    caller.abort();
    expect(await ending).toBe(503);
  });
});
