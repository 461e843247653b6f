import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startNetwork } from "../../local/index.ts";
import { createDirectory } from "../cli/run-cli.ts";
import { eventually } from "../support/eventually.ts";
import { resolveResources } from "../support/template/deployed.ts";
import { startExample } from "./start-example.ts";

test("the service scales from zero, and the worker runs with the container's variables", async () => {
  const cwd = createDirectory();
  cpSync("examples/ecs-worker", cwd, { recursive: true });
  const app = startExample("ecs-worker/app.mjs", cwd, {
    CDK_OUTDIR: "cdk.out",
    CDK_CONTEXT_JSON: JSON.stringify({ "aws:cdk:bundling-stacks": [] }),
  });
  expect(await app.exitCode).toBe(0);
  const { Resources } = JSON.parse(
    readFileSync(join(cwd, "cdk.out/Transcoder.template.json"), "utf8"),
  );
  const template = resolveResources("Transcoder", {
    account: "1",
    region: "r",
    resources: Resources,
  });
  const list = (type: string) =>
    template.ofType(`AWS::${type}`).map(({ properties }) => properties);

  const assets = readFileSync(join(cwd, "cdk.out/Transcoder.assets.json"), "utf8");
  expect(assets).toContain('"platform": "linux/amd64"');
  expect(list("ApplicationAutoScaling::ScalableTarget")).toMatchObject([{ MinCapacity: 0 }]);
  const alarms = list("CloudWatch::Alarm");
  expect(alarms).toMatchObject([
    { ComparisonOperator: "LessThanOrEqualToThreshold", Threshold: 0 },
    { ComparisonOperator: "GreaterThanOrEqualToThreshold", Threshold: 1 },
  ]);
  expect(JSON.stringify(alarms[0])).toMatch(
    /(spanmq-media-eu-q-transcode).*MessagesVisible.*\1.*MessagesNotVisible/,
  );
  expect(
    list("ApplicationAutoScaling::ScalingPolicy").map(
      ({ StepScalingPolicyConfiguration: policy }) =>
        policy.StepAdjustments.map(({ ScalingAdjustment }: never) => ScalingAdjustment),
    ),
  ).toEqual([[0], [1, 3, 10]]);

  const network = await startNetwork("examples/ecs-worker/network.jsonc");
  onTestFinished(() => network.stop());
  await (await network.connect("us")).send("transcode", "film");
  const variables = list("ECS::TaskDefinition")[0].ContainerDefinitions[0].Environment;
  const worker = startExample("ecs-worker/worker.mjs", cwd, {
    ...network.environmentFor("us-east-1"),
    ...Object.fromEntries(variables.map(({ Name, Value }: never) => [Name, Value])),
  });
  await eventually(worker.output).toContain("transcoded film");
  worker.child.kill("SIGTERM");
  expect(await worker.exitCode).toBe(0);
});
