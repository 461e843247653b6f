import { writeFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { openNetwork } from "../../admin/brokers/network.ts";
import { runVerify } from "../../admin/verify/verify.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { listChecks, roleArn, roleToken, startVerifyWorld } from "./verify-world.ts";

/** A broker deletes a closed destination within this time. */
const deletionMs = 300_000;
const us = { region: "us-east-1" };
const eu = { region: "eu-west-1" };
const linked = { brokers: { us, eu }, links: ["us <-> eu"] };
const alone = {
  brokers: { us: { ...us, autoCreateDestinations: ["queue://>", "topic://>"] } },
};

test("passes as a role with the printed policy, and leaves nothing", async () => {
  const world = await startVerifyWorld(linked);
  const before = world.listResources();
  await world.grantRole("--verify");
  const startedAt = Date.now();
  const { code, stdout, stderr } = await world.run("verify", "--role", roleArn);
  expect(Date.now() - startedAt).toBeLessThan(deletionMs / 2);
  expect(stdout).toContain("Network shop: 12 passed, 0 failed, 0 skipped.");
  expect(stdout).toMatch(/passed +topic eu -> us +\d+ ms/);
  expect(stderr).toContain("[12/12]");
  expect(code).toBe(0);
  await sleep(deletionMs);
  expect(world.listResources()).toEqual(before);
  expect(await (await world.operator.connectAdmin()).status()).toMatchObject({ problems: [] });
});

test("fails if a broker lacks a permission, without naming the account", async () => {
  const world = await startVerifyWorld(linked);
  world.revoke("spanmq-shop-us-control", "sns:Subscribe");
  const report = await world.verify("-b", "us");
  expect(report).toMatchObject({ code: 1, result: "failed" });
  expect(listChecks(report, "failed")).toEqual([
    "topic us -> eu",
    "selector us",
    "durable us",
    "cleanup us",
  ]);
  expect(report.checks[3]?.remedy).toContain("logs of the functions spanmq-shop-us-*");
  expect(JSON.stringify(report)).toContain("may not sns:Subscribe");
  expect(JSON.stringify(report)).not.toMatch(/\d{12}/);
});

test("fails if dispatch may not send, and removes the destinations", async () => {
  const world = await startVerifyWorld(linked);
  const before = world.listResources();
  const restore = world.revoke("spanmq-shop-eu-dispatch", "sqs:SendMessage");
  const running = world.verify("-b", "us", "--timeout", "25s");
  await sleep(70_000);
  restore();
  const report = await running;
  expect(listChecks(report, "failed")).toEqual(["queue us -> eu", "reply us -> eu"]);
  expect(report.checks[0]?.message).toBe("The message did not arrive within 25 s");
  await sleep(deletionMs);
  // The default policy keeps NON_PERSISTENT dead letters, which would add a queue.
  expect(world.listResources()).toEqual(before);
});

test.for(["sqs:ReceiveMessage", "sqs:DeleteMessage"])(
  "fails if the role lacks %s",
  async (action) => {
    const world = await startVerifyWorld(alone);
    await world.grantRole("--verify");
    world.revoke(roleToken, action);
    const { checks } = await world.verify("--role", roleArn);
    const failure = { result: "failed", remedy: expect.stringContaining("policy -b us --verify") };
    expect(checks).toMatchObject(Array(6).fill(failure));
  },
);

test("reports what the broker cannot delete", async () => {
  const world = await startVerifyWorld(alone);
  const before = world.listResources();
  const restore = world.revoke("spanmq-shop-us-control", "sqs:DeleteQueue");
  const { code, run, checks } = await world.verify("--wait");
  const leftovers = checks.filter(({ kind }) => kind === "cleanup").map(({ message }) => message);
  expect(code).toBe(1);
  for (const text of ["client queue", `queue://spanmq-verify.${run}.0 remains`])
    expect(leftovers).toContainEqual(expect.stringContaining(text));
  restore();
  await sleep(deletionMs);
  expect(world.listResources()).toEqual(before);
});

test("status reports a topic that the broker cannot delete, until it can", async () => {
  const world = await startVerifyWorld(alone);
  const admin = await world.operator.connectAdmin();
  const restore = world.revoke("spanmq-shop-us-control", "sns:DeleteTopic");
  await world.verify();
  // A fault is lasting once the second attempt has failed.
  await sleep(2 * deletionMs);
  const { healthy, problems } = await admin.status();
  expect(healthy).toBe(false);
  expect(JSON.stringify(problems)).toContain("sns:DeleteTopic");
  restore();
  await sleep(deletionMs);
  expect((await admin.status()).healthy).toBe(true);
});

test.for([100, 4_000])("cleans up after Ctrl-C at %i ms", async (afterMs, { skip }) => {
  keepInCiIf(afterMs === 4_000, skip);
  const world = await startVerifyWorld(linked);
  const before = world.listResources();
  const running = world.verify("-b", "us");
  while (world.listResources().length === before.length) await sleep(20);
  await sleep(afterMs);
  world.pressCtrlC();
  expect(await running).toMatchObject({ code: 130, result: "interrupted" });
  await sleep(deletionMs);
  expect(world.listResources()).toEqual(before);
});

test("leaves an overlapping run alone", async () => {
  const world = await startVerifyWorld(alone);
  const network = await openNetwork({ network: "shop", ...world.operator.at() });
  const runs = [0, 15_000].map((ms) => sleep(ms).then(() => runVerify(network)));
  for (const report of await Promise.all(runs))
    expect(report.checks.map(({ result }) => result)).toEqual(Array(6).fill("passed"));
});

test("avoids a user's wildcard consumers, even an offline one at another broker", async () => {
  const world = await startVerifyWorld(linked);
  const user = await world.operator.connect("eu");
  onTestFinished(() => user.close());
  await user.consume("queue://>", () => {});
  const subscriber = await user.subscribeDurable("topic://>", "all", () => {});
  await user.ready();
  await subscriber.close();
  await sleep(5_000);
  const report = await world.verify();
  expect(report).toMatchObject({ code: 1, result: "untested" });
  for (const { message } of report.checks) expect(message).toMatch(/consumer of \w+:\/\/> could/);
});

test("finds names that the filters permit, and skips a stopped link", async () => {
  const include = (...dynamicallyIncludedDestinations: string[]) => ({
    link: "us -> eu",
    dynamicallyIncludedDestinations,
  });
  const world = await startVerifyWorld({
    ...linked,
    links: [
      { ...include("queue://bulk.>", "queue://*.orders.>", "topic://prices.*"), name: "a" },
      { ...include("queue://bulk.>"), name: "b" },
      { ...include("queue://bulk.>"), name: "c", autoStart: false },
    ],
  });
  await world.grantRole("--verify");
  const report = await world.verify("-b", "us", "--role", roleArn);
  expect(listChecks(report, "passed")).toEqual([
    "queue us -> eu (a)",
    "queue us -> eu",
    "delay us",
  ]);
  expect(report).toMatchObject({ code: 0, result: "passed" });
  expect(report.checks[0]?.destination).toBe(`queue://any.orders.spanmq-verify.${report.run}.0`);
  expect(report.checks[6]?.message).toBe("The link is stopped.");
});

test("removes destinations that have a standby in a mesh, and cleans up third brokers", async () => {
  const destinationPolicies = ["queue://>", "topic://>"].map((destination) => ({
    destination,
    standby: { broker: "eu", mode: "sync", onFailure: "fail" },
  }));
  const world = await startVerifyWorld({
    brokers: {
      us: { ...us, destinationPolicies },
      eu,
      ap: {
        region: "ap-south-1",
        destinationPolicies: [{ destination: "queue://>", standby: false as const }],
      },
    },
    links: ["us <-> eu", "eu <-> ap", "us <-> ap"].map((link) => ({ link, networkTTL: 2 })),
  });
  const before = world.listResources();
  await world.grantRole("--verify");
  const { checks } = await world.verify("-b", "us", "--role", roleArn, "--wait");
  expect(checks).toMatchObject(Array(10).fill({ result: "passed" }));
  const admin = await world.operator.connectAdmin();
  expect(await admin.promote({ from: "us", to: "eu" })).toMatchObject({ sent: 0 });
  expect(world.listResources()).toEqual(before);
});

test("does not pass if the configuration excludes every check", async () => {
  const virtualDestinations = [{ compositeTopic: ">", forwardTo: ["queue://audit"] }];
  const world = await startVerifyWorld({
    brokers: { us: { ...us, virtualDestinations }, eu: { ...eu, autoCreateDestinations: [] } },
    links: [
      { link: "us -> eu", staticBridge: true, staticallyIncludedDestinations: ["queue://>"] },
    ],
  });
  const { code, stdout, stderr } = await world.run("verify");
  expect(code).toBe(1);
  expect(stderr).toContain("was not tested: every check was skipped");
  for (const reason of ["on demand", "virtual destination", "static include", "may not create"])
    expect(stdout).toContain(reason);
  expect(await world.run("policy", "-b", "eu", "--verify")).toMatchObject({ code: 2 });
});

test("creates nothing at a broker that its profile cannot manage", async () => {
  const world = await startVerifyWorld(linked);
  const { token } = world.grant("stranger", {});
  const keys = `aws_access_key_id=a\naws_secret_access_key=b\naws_session_token=${token}`;
  writeFileSync(world.credentialsFile, `[other]\n${keys}`);
  const report = await world.verify("--profile", "eu=other");
  expect(listChecks(report, "failed")).toEqual(["connect eu"]);
  expect(listChecks(report, "skipped")).toHaveLength(6);
  expect(report.checks[0]?.message).toContain("role/stranger may not");
});

test("refuses invalid arguments", async () => {
  const world = await startVerifyWorld(linked);
  const errors = {
    "-b mars": "mars",
    "--role shop": "Broker us needs a role's ARN",
    [`--role us=${roleArn}`]: "Broker eu needs a role's ARN",
    [`--role ${roleArn} --local`]: "cannot be used with",
    "--profile mars=x": "each of: us, eu",
  };
  for (const [args, text] of Object.entries(errors))
    expect(await world.run("verify", ...args.split(" "))).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(text),
    });
});
