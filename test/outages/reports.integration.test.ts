// What `promote` and a client say during an incident must be true.
import { expect, test } from "vitest";
import { openNetwork } from "../../admin/brokers/network.ts";
import { createAdmin } from "../../admin/connect.ts";
import { connect } from "../../client/index.ts";
import { jobRows } from "../../core/broker/state/rows.ts";
import { toFunctionArn } from "../../local/resources/lambda.ts";
import { regions } from "../combinations/network.ts";
import { startVerifyWorld } from "../combinations/verify-world.ts";
import { minuteMs } from "../support/durations.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";

const pair = { from: "us", to: "eu" };
const promote = ["promote", "--from", "us", "--to", "eu"];

async function startWorld() {
  const world = await startVerifyWorld({
    defaults: { queues: ["orders", "idle"], topics: ["news"] },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  });
  await world.run("send", "orders", "waiting", "--broker", "us");
  await sleep(2 * minuteMs);
  const brokers = [world.operator.at("us"), world.operator.at("eu")];
  const network = await openNetwork({ network: "shop", brokers });
  const jobs = jobRows((await network.open("eu")).stateStore);
  return { ...world, admin: createAdmin(network), jobs };
}

type World = Awaited<ReturnType<typeof startWorld>>;

/** Starts the command, and ends the promotion as soon as its job has decided. */
async function promoteAndEnd({ run, admin, jobs }: World, afterMs: number) {
  const promoting = run(...promote, "--all", "--yes");
  while (!(await jobs.list()).some(({ value }) => value.phase === "sending")) await sleep(100);
  await sleep(afterMs);
  await admin.endPromotion(pair);
  return promoting;
}

test("names the paused queues that a promotion fills, and no other", async () => {
  const { aws, run } = await startWorld();
  for (const queue of ["orders", "idle"]) await run("pause", queue, "--reason", "upgrade");
  const warning =
    /warning: queue:\/\/orders has been paused at eu .*upgrade.*: spanmq resume queue:\/\/orders --broker eu --config \S+\n/;
  expect((await run(...promote, "--planned", "--dry-run")).stderr).toMatch(warning);
  aws.fail(regions.us, "error");
  const { stdout, stderr } = await run(...promote, "--all", "--yes");
  expect(stdout).toContain("Recovered 1 message");
  expect(stderr).toMatch(warning);
  expect(stderr).not.toContain("idle has been paused");
  expect(await run("resume", "queue://orders", "--broker", "eu")).toMatchObject({ code: 0 });
});

test("says that --end has ended a promotion only if one was in effect", async () => {
  const { run } = await startWorld();
  expect((await run(...promote, "--end")).stderr).toContain("no promotion from us to eu");
  await run(...promote, "--planned", "--yes");
  expect((await run(...promote, "--end")).stdout).toMatch(/^Ended the promotion\./);
  expect((await run(...promote, "--end")).stdout).toMatch(/^No promotion was in effect\./);
});

test("says that --end has stopped a recovery", async () => {
  const { stdout, stderr } = await promoteAndEnd(await startWorld(), 1_000);
  expect(stdout).toMatch(/^The recovery was stopped after it had sent \d/);
  expect(stderr).not.toContain("To let us serve");
});

test("does not say that a promotion changed nothing once it has decided", async () => {
  const world = await startWorld();
  world.aws.throttledFunctions.add(toFunctionArn("spanmq-shop-eu-control", regions.eu));
  const ending = promoteAndEnd(world, 0);
  while (!(await world.jobs.list()).some(({ value }) => value.state?.isCancelled)) await sleep(100);
  world.aws.throttledFunctions.clear();
  expect((await ending).stderr).toMatch(/cancelled .*Any messages that have moved stay there/);
});

test("does not explain unread copies with a primary that is down", async () => {
  const { aws, run } = await startWorld();
  aws.interfere(({ operation, input }) =>
    operation === "PollQueue" && /journal/.test(input.queueArn) ? "hangs" : undefined,
  );
  await run("send", "orders", "unread", "--broker", "us");
  aws.fail(regions.us, "error");
  const { stderr } = await run(...promote, "--all", "--dry-run");
  expect(stderr).toMatch(/still unread.* even if us is down/);
});

test("warns alike of each unprotected send and publish", async () => {
  const { aws, operator } = await startWorld();
  const problems: string[] = [];
  const onProblem = ({ message }: Error) => void problems.push(message);
  const us = await connect({ network: "shop", ...operator.at("us"), onProblem });
  aws.fail(regions.eu, "error");
  for (const text of ["a", "b"])
    await Promise.all([us.send("orders", text), us.publish("news", text)]);
  await us.close();
  const count = (name: string) => problems.filter((text) => text.includes(`${name} is accepted`));
  expect([count("queue://orders").length, count("topic://news").length]).toEqual([2, 2]);
});
