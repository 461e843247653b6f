// What `promote` and a client say during an incident must be true.
import { expect, test } from "vitest";
import { jobRows } from "../../core/broker/state/rows.ts";
import { openNetwork } from "../../admin/brokers/network.ts";
import { createAdmin } from "../../admin/connect.ts";
import { connect } from "../../client/index.ts";
import { regions } from "../combinations/network.ts";
import { startVerifyWorld } from "../combinations/verify-world.ts";
import { minuteMs } from "../support/durations.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";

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

test("names the paused queues that a promotion fills, and no other", async () => {
  const { aws, run } = await startWorld();
  for (const queue of ["orders", "idle"]) await run("pause", queue, "--reason", "upgrade");
  const warning =
    /warning: queue:\/\/orders has been paused at eu .*upgrade.*: spanmq resume queue:\/\/orders\n/;
  expect((await run(...promote, "--planned", "--dry-run")).stderr).toMatch(warning);
  aws.fail(regions.us, "error");
  const { stdout, stderr } = await run(...promote, "--all", "--yes");
  expect(stdout).toContain("Recovered 1 message");
  expect(stderr).toMatch(warning);
  expect(stderr).not.toContain("idle has been paused");
});

test("says that --end has ended a promotion only if one was in effect", async () => {
  const { run } = await startWorld();
  expect((await run(...promote, "--end")).stderr).toContain("no promotion from us to eu");
  await run(...promote, "--planned", "--yes");
  expect((await run(...promote, "--end")).stdout).toMatch(/^Ended the promotion\./);
  expect((await run(...promote, "--end")).stdout).toMatch(/^No promotion was in effect\./);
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
