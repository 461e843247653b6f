/** Installs the package, and deploys what `spanmq init --template service` writes. */
import { join } from "node:path";
import { FilterLogEventsCommand } from "@aws-sdk/client-cloudwatch-logs";
import { InvokeCommand, ListFunctionsCommand } from "@aws-sdk/client-lambda";
import { ListTagsForResourceCommand } from "@aws-sdk/client-ssm";
import { expect, onTestFinished, test } from "vitest";
import { synth } from "../package/support/fixtures.ts";
import { Project } from "../package/support/project.ts";
import { createRelease } from "../package/support/release.ts";
import { regions } from "../support/e2e/account.ts";
import { type Cloud, startMiniStackCloud } from "../support/e2e/cloud.ts";
import { prepareMiniStack } from "../support/e2e/may-run.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

async function createService(): Promise<Project> {
  const workspace = scratchFolder();
  const { tarball, source } = await createRelease(join(workspace, "source"));
  const project = new Project(join(workspace, "service"));
  await project.run(["node", source.path("dist/esm/spanmq.js"), "init", "--template", "service"]);
  await project.install(tarball);
  return project;
}

async function findFunction(cloud: Cloud, region: string, id: string) {
  const { Functions } = await cloud.clientsFor(region).lambda.send(new ListFunctionsCommand());
  return (
    Functions?.find(({ FunctionName }) => FunctionName?.includes(id)) ??
    expect.fail(`no function ${id}`)
  );
}

test("the service template bills an order in its own region, with IAM enforced", {
  timeout: 1_200_000,
}, async ({ skip }) => {
  const prepared = await prepareMiniStack(process.env);
  if ("why" in prepared) return skip(prepared.why);
  const project = await createService();
  await project.run(["npm", "run", "build"]);
  expect(await project.run(["npm", "test"])).toMatch(/pass 1\b/);
  const tags = '{ "deployment": { "tags": { "team": "orders" } },';
  project.write("network.jsonc", project.read("network.jsonc").replace("{", tags));

  const cloud = await startMiniStackCloud(prepared.command);
  onTestFinished(() => cloud.stop());
  await project.run([...synth, "--strict", "--no-version-reporting"], {
    CDK_DEFAULT_ACCOUNT: cloud.account,
  });
  await cloud.bootstrap([regions.us, regions.eu]);
  for (const stack of ["Us", "Eu"]) await cloud.deployStack(project.path("cdk.out"), stack);

  const { lambda, ssm } = cloud.clientsFor(regions.us);
  const { FunctionName } = await findFunction(cloud, regions.us, "Api");
  async function post(body: string): Promise<unknown> {
    const { Payload } = await lambda.send(
      new InvokeCommand({ FunctionName, Payload: JSON.stringify({ body }) }),
    );
    return JSON.parse(Payload?.transformToString() ?? "");
  }
  expect(await post("{")).toMatchObject({ statusCode: 400 });
  expect(await post('{"id":"o-1","amount":25}')).toEqual({
    statusCode: 202,
    body: "accepted o-1\n",
  });

  const bill = await findFunction(cloud, regions.us, "Bill");
  const readLog = new FilterLogEventsCommand({ logGroupName: `/aws/lambda/${bill.FunctionName}` });
  const { logs } = cloud.clientsFor(regions.us);
  await expect
    .poll(async () => JSON.stringify(await logs.send(readLog)), {
      timeout: 180_000,
      interval: 1_000,
    })
    .toContain("billed 25 for o-1");

  const key = { ResourceType: "Parameter", ResourceId: "/spanmq/orders/us/signing-key" } as const;
  const { TagList } = await ssm.send(new ListTagsForResourceCommand(key));
  expect(TagList).toEqual([{ Key: "team", Value: "orders" }]);
  expect(cloud.takeDenials()).toEqual([]);
});
