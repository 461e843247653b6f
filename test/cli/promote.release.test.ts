import { expect, test } from "vitest";
import { orders, sendOrders, startShop } from "../local/standby/shop.ts";
import { runCli } from "./run-cli.ts";

test("promotes and replays without the failed region or a network file", async () => {
  const { network, admin, connectTo, waitForCopies } = await startShop();
  const env = network.environmentFor("eu-west-1");
  const run = (...args: string[]) => runCli([...args, "--network", admin.network], { env });
  const promote = (...args: string[]) => run("promote", "--from", "us", "--to", "eu", ...args);
  await sendOrders(await connectTo("us"), orders, 1, 3);
  await waitForCopies("us", 3);
  expect((await promote()).stderr).toContain(
    "Broker us seems to be running. Did you mean --planned",
  );
  network.fail("us");

  const dryRun = await promote("--dry-run");
  expect(dryRun.stdout).toMatch(/queue:\/\/orders\S* +3 .*Found 3 messages of us\. Nothing/s);
  expect(dryRun.stderr).toMatch(/Not covered at us: .* dead letters.*eu last heard from us at 2/s);
  expect(dryRun.stderr).not.toContain("--planned");
  expect(await promote()).toMatchObject({ code: 2, stderr: expect.stringContaining("--yes") });

  expect(await promote("--yes")).toMatchObject({
    code: 0,
    stdout: "Recovered 3 messages from us to eu.\n",
    stderr: expect.stringContaining("Ctrl-C does not stop the promotion"),
  });
  expect((await promote("--yes")).stdout).toContain("No messages were left");
  expect(await admin.getDepth({ broker: "eu", destination: orders })).toMatchObject({ waiting: 3 });

  const selection = ["--from", "us", "--since", "1h", "--selector", "number = 2"];
  const replayed = await run("replay", orders, ...selection, "--broker", "eu", "--yes", "--json");
  expect(JSON.parse(replayed.stdout)).toMatchObject({ broker: "eu", total: 1, sent: 1 });
  expect((await run("replay", orders, ...selection, "--broker", "eu", "--yes")).stdout).toContain(
    "Sent 1 message of us to",
  );
});
