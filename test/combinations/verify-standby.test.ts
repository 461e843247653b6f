import { expect, test } from "vitest";
import { openNetwork } from "../../admin/brokers/network.ts";
import { promoteWithReceipts } from "../../admin/failover/promote.ts";
import type { VerifyReport } from "../../admin/verify/types.ts";
import { jobRows } from "../../core/broker/state/rows.ts";
import { isRunning } from "../../core/standby/jobs.ts";
import { keepInCiIf, runsReleaseTests } from "../support/release-only.ts";
import { createAwsError } from "../support/virtual-aws/messaging.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import type { Call } from "../support/virtual-aws/sdk.ts";
import { listChecks, roleArn, startVerifyWorld } from "./verify-world.ts";

type World = Awaited<ReturnType<typeof startVerifyWorld>>;

/** A broker deletes a closed destination within this time. */
const deletionMs = 300_000;
const us = { region: "us-east-1" };
const eu = { region: "eu-west-1" };
const mutual = {
  brokers: { us, eu },
  links: [{ link: "us <-> eu", standby: "sync" }],
};
/** The checks of topics are costly, and these brokers skip them. */
const autoCreateDestinations = ["queue://>"];
const brokers = { us: { ...us, autoCreateDestinations }, eu: { ...eu, autoCreateDestinations } };
const mutualQueues = { ...mutual, brokers };
const protecting = (destination: string) => ({
  brokers: {
    ...brokers,
    us: {
      ...brokers.us,
      destinationPolicies: [{ destination, standby: { broker: "eu", mode: "async" } }],
    },
  },
  links: ["us <-> eu"],
});
const ordersOnly = protecting("queue://orders.>");
const pair = { from: "us", to: "eu" };
const denial = createAwsError("AccessDeniedException", "a policy denies the call");

const findStandbyCheck = ({ checks }: VerifyReport) =>
  checks.find(({ kind }) => kind === "standby");
const isStandbyFunction = ({ caller }: Call) => caller === "spanmq-shop-eu-standby";
const sendsTo = ({ operation, input }: Call, queue: string) =>
  operation.startsWith("SendMessage") && input.QueueUrl.endsWith(queue);
const isReplaySend = (call: Call) => isStandbyFunction(call) && sendsTo(call, "eu-sys-ingress");

async function listJobs(world: World) {
  const network = await openNetwork({ network: "shop", ...world.operator.at() });
  const rows = await jobRows((await network.open("eu")).stateStore).list();
  return rows.map(({ value }) => value);
}

/** Repairs the account, and checks that no job, queue, open copy or problem remains. */
async function expectNothingLeft(world: World, resources: string[]): Promise<void> {
  expect((await listJobs(world)).filter(isRunning)).toEqual([]);
  world.aws.interfere();
  await sleep(deletionMs);
  expect(world.listResources()).toEqual(resources);
  const { problems, standbys = [] } = await (await world.operator.connectAdmin()).status();
  expect(problems).toEqual([]);
  expect(standbys).not.toEqual([]);
  for (const { unconsumed = 0 } of standbys) expect(unconsumed).toBe(0);
}

test("replays a copy from each standby, with AWS's delays, and leaves a backlog alone", async () => {
  const world = await startVerifyWorld(mutual, 60);
  const user = await world.operator.connect("us");
  await user.send("queue://orders", "waiting");
  await user.close();
  await world.grantRole("--verify");
  const { code, stdout } = await world.run("verify", "--role", roleArn);
  expect(stdout).toMatch(/passed +standby us -> eu +6\d{4} ms .*does not prove a promotion/);
  expect(stdout).toMatch(/For standby us -> eu, standby eu -> us:\n {2}A replay does not test/);
  expect(stdout).toContain("14 passed, 0 failed, 0 skipped");
  expect(code).toBe(0);
  expect(await listJobs(world)).toMatchObject([{ request: { job: "replay" }, phase: "done" }]);
  await sleep(120_000);
  const admin = await world.operator.connectAdmin();
  expect(await admin.status()).toMatchObject({
    problems: [{ message: expect.stringContaining("queue://orders holds 1 message at us") }],
    standbys: [
      { primary: "eu", unconsumed: 0 },
      { primary: "us", unconsumed: 1 },
    ],
  });
});

test("finds a protected name, which the printed policy grants", async () => {
  const world = await startVerifyWorld(ordersOnly);
  const before = world.listResources();
  await world.grantRole("--verify");
  const report = await world.verify("-b", "us", "--role", roleArn);
  expect(findStandbyCheck(report)).toMatchObject({
    result: "passed",
    destination: `queue://orders.spanmq-verify.${report.run}.6`,
  });
  await expectNothingLeft(world, before);
});

test("fails at once if the standby may not send, and status stays healthy", async () => {
  const world = await startVerifyWorld(mutualQueues);
  const before = world.listResources();
  world.aws.interfere((call) => (isReplaySend(call) ? denial : undefined));
  const report = await world.verify("-b", "us");
  expect(report).toMatchObject({ code: 1, result: "failed", problems: [] });
  expect(listChecks(report, "failed")).toEqual(["standby us -> eu"]);
  expect(findStandbyCheck(report)).toMatchObject({
    message: expect.stringMatching(/^The standby was denied a call: .*eu-sys-ingress/),
    remedy: expect.stringContaining("function spanmq-shop-eu-standby"),
  });
  expect(await (await world.operator.connectAdmin()).status()).toMatchObject({ problems: [] });
  await expectNothingLeft(world, before);
});

test("leaves no fault after a job that failed for five minutes", async () => {
  const world = await startVerifyWorld(ordersOnly);
  const failure = createAwsError("ServiceUnavailable", "try again");
  world.aws.interfere((call) => (isReplaySend(call) ? failure : undefined));
  const report = await world.verify("-b", "us");
  expect(findStandbyCheck(report)?.message).toMatch(/within 300 s: could not send.*try again/);
  expect(await (await world.operator.connectAdmin()).status()).toMatchObject({ problems: [] });
});

test("fails if the primary may not write the copy", async () => {
  const world = await startVerifyWorld(ordersOnly);
  const before = world.listResources();
  world.aws.interfere((call) =>
    call.caller?.endsWith("us-dispatch") && call.input.QueueUrl?.includes("journal")
      ? denial
      : undefined,
  );
  expect(findStandbyCheck(await world.verify("-b", "us"))).toMatchObject({
    result: "failed",
    message: "The standby has no usable copy of the message.",
  });
  await expectNothingLeft(world, before);
});

test.for([
  { outageMs: 270_000, outcome: { result: "passed" } },
  { outageMs: 320_000, outcome: { result: "failed", message: expect.stringContaining("300 s") } },
])("allows five minutes for a standby that starts after $outageMs ms", async (row, { skip }) => {
  keepInCiIf(row.outcome.result === "failed", skip);
  const world = await startVerifyWorld(ordersOnly);
  const before = world.listResources();
  const endsAt = Date.now() + row.outageMs;
  world.aws.interfere((call) => {
    const isStarting = JSON.stringify(call.input).includes("eu-standby");
    const isLambda = ["PollQueue", "RunSchedule"].includes(call.operation);
    const isTask = JSON.stringify(call.input).includes("eu-sys-standby-tasks");
    return isLambda && (isStarting || isTask) && Date.now() < endsAt ? "hangs" : undefined;
  });
  expect(findStandbyCheck(await world.verify("-b", "us"))).toMatchObject(row.outcome);
  await expectNothingLeft(world, before);
});

test("leaves nothing if the standby's dispatch routes the message after the cleanup", async () => {
  const world = await startVerifyWorld(mutualQueues);
  const before = world.listResources();
  let isSent = false;
  world.aws.interfere((call) => {
    isSent ||= isReplaySend(call);
    const isPoll = call.operation === "PollQueue";
    return isSent && isPoll && JSON.stringify(call.input).includes("eu-sys-ingress")
      ? "hangs"
      : undefined;
  });
  expect(findStandbyCheck(await world.verify("-b", "us"))).toMatchObject({
    result: "failed",
    message: expect.stringContaining("did not arrive"),
  });
  await expectNothingLeft(world, before);
});

test("stops its job after Ctrl-C, before it deletes a queue", async () => {
  const world = await startVerifyWorld(mutualQueues, 60);
  const before = world.listResources();
  const running = world.verify("-b", "us");
  while ((await listJobs(world)).length === 0) await sleep(500);
  world.pressCtrlC();
  await sleep(1_000);
  expect(await listJobs(world)).toMatchObject([{ phase: "done" }]);
  expect(await running).toMatchObject({ code: 130, result: "interrupted" });
  await expectNothingLeft(world, before);
  expect(world.calls.filter(isReplaySend)).toEqual([]);
});

test.runIf(runsReleaseTests)(
  "keeps the standby's queue and reports the job while it cannot stop it",
  async () => {
    const world = await startVerifyWorld(ordersOnly);
    const before = world.listResources();
    const busy = createAwsError("InternalServerError", "try again");
    world.aws.interfere((call) => {
      const isStop = JSON.stringify(call.input).includes("stopped the replay");
      return isStop ? busy : isReplaySend(call) ? denial : undefined;
    });
    const report = await world.verify("-b", "us");
    expect(listChecks(report, "failed")).toEqual(["standby us -> eu", "cleanup eu"]);
    expect(report.checks.at(-1)?.message).toMatch(/^The replay job \S+ has not stopped: try again/);
    expect(report.checks.at(-1)?.remedy).toContain(
      `spanmq-verify.${report.run} in their names may`,
    );
    await sleep(deletionMs);
    const remaining = world.listResources().filter((arn) => !before.includes(arn));
    expect(remaining).toContainEqual(expect.stringContaining("eu-q-orders-"));
    expect(remaining).not.toContainEqual(expect.stringContaining("us-q-"));
  },
);

test.runIf(runsReleaseTests)("is skipped if no test name is protected", async () => {
  const world = await startVerifyWorld(protecting("queue://orders"));
  const report = await world.verify("-b", "us");
  expect(report).toMatchObject({ code: 0, result: "passed" });
  expect(findStandbyCheck(report)).toMatchObject({
    result: "skipped",
    message: expect.stringContaining("protects no name"),
  });
});

test("the standby ends a failing job that the command could not stop", async () => {
  const world = await startVerifyWorld(ordersOnly);
  world.aws.interfere((call) =>
    isReplaySend(call) || JSON.stringify(call.input).includes("stopped the replay")
      ? denial
      : undefined,
  );
  await world.verify("-b", "us");
  await sleep(180_000);
  expect(await listJobs(world)).toMatchObject([
    { phase: "done", why: "the test message has expired" },
  ]);
});

test("is skipped if an application's wildcard consumer would get the message", async () => {
  const world = await startVerifyWorld(ordersOnly);
  const user = await world.operator.connect("eu");
  await user.consume("queue://orders.>", () => {});
  await user.ready();
  const report = await world.verify("-b", "us");
  await user.close();
  expect(findStandbyCheck(report)).toMatchObject({
    result: "skipped",
    message: expect.stringContaining("consumer of queue://orders.>"),
  });
});

test.runIf(runsReleaseTests)(
  "is skipped from the request for a promotion until its end",
  async () => {
    const world = await startVerifyWorld(ordersOnly, 60);
    const admin = await world.operator.connectAdmin();
    const promoting = admin.promote(pair);
    await sleep(1_000);
    const whileFlushing = await world.verify("-b", "us");
    await promoting;
    for (const report of [whileFlushing, await world.verify("-b", "us")]) {
      expect(report).toMatchObject({ code: 0, result: "passed" });
      expect(findStandbyCheck(report)).toMatchObject({
        result: "skipped",
        message: "A promotion is active.",
      });
    }
    await admin.endPromotion(pair);
    expect(findStandbyCheck(await world.verify("-b", "us"))).toMatchObject({ result: "passed" });
  },
);

test.for<[string, (call: Call) => boolean]>([
  ["start a job", (call) => sendsTo(call, "standby-tasks")],
  ["stop a job", (call) => call.operation === "PutItem" && call.input.Item.pk.S === "job#"],
])("is skipped if the operator may not %s", async ([action, isDenied], { skip }) => {
  keepInCiIf(action === "stop a job", skip);
  const world = await startVerifyWorld(mutualQueues);
  const before = world.listResources();
  world.aws.interfere((call) =>
    call.caller === world.operator.token && isDenied(call) ? denial : undefined,
  );
  const report = await world.verify("-b", "us");
  expect(report).toMatchObject({ code: 0, result: "passed" });
  expect(findStandbyCheck(report)).toMatchObject({
    result: "skipped",
    message: expect.stringContaining("a policy denies the call"),
  });
  await expectNothingLeft(world, before);
  expect(world.calls.filter(isReplaySend)).toEqual([]);
});

test("is skipped if the role has no grant for the protected name", async () => {
  const world = await startVerifyWorld(ordersOnly);
  const before = world.listResources();
  const patterns = ["queue://spanmq-verify.>", "topic://spanmq-verify.>"];
  await world.grantRole("--send", ...patterns, "--consume", ...patterns);
  const report = await world.verify("-b", "us", "--role", roleArn);
  expect(report).toMatchObject({ code: 0, result: "passed" });
  expect(findStandbyCheck(report)).toMatchObject({
    result: "skipped",
    remedy: expect.stringContaining("spanmq policy -b us --verify"),
  });
  await expectNothingLeft(world, before);
});

test.for([0, 60])(
  "fails if the standby does not read its clients' journal, with counts that lag by %i s",
  async (depthLagSeconds, { skip }) => {
    keepInCiIf(depthLagSeconds === 60, skip);
    const world = await startVerifyWorld(mutualQueues, depthLagSeconds);
    const before = world.listResources();
    world.aws.interfere(({ operation, input }) =>
      operation === "PollQueue" && input.queueArn.endsWith("eu-sys-journal-client-us")
        ? {}
        : undefined,
    );
    const report = await world.verify("-b", "us");
    expect(listChecks(report, "failed")).toEqual(["standby us -> eu"]);
    expect(findStandbyCheck(report)?.message).toMatch(/receipt.*eu-sys-journal-client-us/);
    await expectNothingLeft(world, before);
  },
);

/** Loses `us`, promotes `eu` and hands back. Returns everything that the commands print. */
async function runOutage(world: World): Promise<string> {
  const promote = ["promote", "--from", "us", "--to", "eu"];
  const outputs: string[] = [];
  async function record(...args: string[]): Promise<void> {
    const { stdout, stderr } = await world.run(...args);
    outputs.push(stdout, stderr);
  }
  world.aws.fail(us.region, "error");
  await sleep(120_000);
  await record("status");
  await record("status", "--json");
  await record(...promote, "--dry-run", "--json");
  await record(...promote, "--yes", "--json");
  world.aws.restore(us.region);
  await sleep(120_000);
  await record(...promote, "--end");
  await record(...promote, "--planned", "--dry-run", "--json");
  return outputs.join("");
}

test.runIf(runsReleaseTests)("names no test destination in a later outage", async () => {
  const world = await startVerifyWorld(mutual);
  const user = await world.operator.connect("us");
  await user.consume("queue://webhooks", () => {});
  await user.send("queue://webhooks", "handled");
  await sleep(5_000);
  await user.close();
  expect((await world.verify("-b", "us")).result).toBe("passed");
  const output = await runOutage(world);
  expect(output).toContain("Not covered at us: queue://webhooks: only us has consumers");
  expect(output).toContain("Ended the promotion");
  expect(output).not.toContain("spanmq-verify");
});

test("names no test destination that an interrupted run has left with messages", async () => {
  const world = await startVerifyWorld(mutual);
  const [queue, topic] = ["queue://spanmq-verify.1.0", "topic://spanmq-verify.1.1"];
  const user = await world.operator.connect("us");
  const subscriber = await user.subscribeDurable(topic, "left", () => {});
  await user.ready();
  await subscriber.close();
  await user.send(queue, "left");
  await user.publish(topic, "left");
  await user.close();
  await sleep(70_000);
  const admin = await world.operator.connectAdmin();
  const { standbys } = await admin.status();
  const planned = await admin.promote({ ...pair, planned: true, dryRun: true });
  const counted = await admin.promote({ ...pair, dryRun: true });
  const network = await openNetwork({ network: "shop", ...world.operator.at() });
  const { signal } = new AbortController();
  const request = { ...pair, jobId: "failover", signal, timeoutMs: 180_000, receiptSenders: [] };
  const failover = await promoteWithReceipts(network, request);
  const { outages, problems } = await admin.status();
  const advice = problems.filter(({ command }) => command[0] === "promote");
  const requests = (await listJobs(world)).map((job) => job.request);
  const reports = [standbys, planned, counted, failover, outages, advice, requests];
  expect(JSON.stringify(reports)).not.toContain("spanmq-verify");
});
