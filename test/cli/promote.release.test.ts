import { createServer } from "node:http";
import { expect, test } from "vitest";
import { listen } from "../client/stub-aws.ts";
import { orders, sendOrders, startShop } from "../local/standby/shop.ts";
import { createDirectory, runCli } from "./run-cli.ts";

/** Returns the variables of a role profile in us-east-1, where STS fails once `isDown` says so. */
async function createRoleProfile(isDown: () => boolean): Promise<Record<string, string>> {
  const keys = "<AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey>";
  const result = `<AssumeRoleResult><Credentials>${keys}</Credentials></AssumeRoleResult>`;
  const sts = createServer(({ headers }, response) => {
    if (isDown() && headers.authorization?.includes("/us-east-1/")) response.writeHead(503).end();
    else response.end(`<AssumeRoleResponse>${result}</AssumeRoleResponse>`);
  });
  const config =
    "[profile keys]\naws_access_key_id=keys\naws_secret_access_key=s\n[profile role]\n" +
    "source_profile=keys\nrole_arn=arn:aws:iam::000000000000:role/ops\nregion=us-east-1\n";
  return {
    AWS_ACCESS_KEY_ID: "",
    AWS_PROFILE: "role",
    AWS_CONFIG_FILE: `${createDirectory({ config })}/config`,
    AWS_ENDPOINT_URL_STS: `http://127.0.0.1:${await listen(sts)}`,
  };
}

test("promotes and replays without the failed region or a network file", async () => {
  const { network, admin, connectTo, waitForCopies } = await startShop();
  let isDown = false;
  const env = {
    ...network.environmentFor("eu-west-1"),
    ...(await createRoleProfile(() => isDown)),
  };
  const run = (...args: string[]) => runCli([...args, "--network", admin.network], { env });
  const promote = (...args: string[]) => run("promote", "--from", "us", "--to", "eu", ...args);
  await sendOrders(await connectTo("us"), orders, 1, 3);
  await waitForCopies("us", 3);
  expect((await promote()).stderr).toContain(
    "Broker us seems to be running. Did you mean --planned",
  );
  network.fail("us");
  isDown = true;

  const dryRun = await promote("--dry-run");
  expect(dryRun.stdout).toMatch(/queue:\/\/orders\S* +3 .*Found 3 messages of us\. Nothing/s);
  expect(dryRun.stderr).toContain("eu last heard from us at 2");
  expect(dryRun.stderr).not.toContain("Not covered");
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
