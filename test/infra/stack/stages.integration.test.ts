import { type App, Stack, Stage } from "aws-cdk-lib";
import { Role, ServicePrincipal } from "aws-cdk-lib/aws-iam";
import {
  CodePipeline,
  CodePipelineSource,
  type IFileSetProducer,
  ShellStep,
} from "aws-cdk-lib/pipelines";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { BrokerStack, buildNetwork, readNetwork } from "../../../infra/index.ts";
import { type DeployedResource, resolveTemplate } from "../../support/template/deployed.ts";
import { anApp } from "../../support/template/networks.ts";

const [tools, dev, prod] = ["999999999999", "111111111111", "222222222222"];
const us = { region: "us-east-1" };
const eu = { region: "eu-west-1" };
const single = { network: "orders", brokers: { us } };
const linked = { network: "orders", brokers: { us, eu }, links: ["us <-> eu"] };

beforeEach(() => vi.stubEnv("CDK_DEFAULT_ACCOUNT", tools));
afterEach(() => vi.unstubAllEnvs());

function aStage(app: App, id: string, account?: string) {
  return new Stage(app, id, { env: { region: "us-east-1", ...(account && { account }) } });
}

function listWarnings(stacks: readonly Stack[]) {
  return stacks
    .flatMap(({ node }) => node.metadata)
    .filter(({ type }) => type === "aws:cdk:warning")
    .map(({ data }) => data);
}

test("a pipeline deploys each stage's brokers and grants to that stage's account", () => {
  const app = anApp();
  const network = readNetwork(linked);
  const home = new Stack(app, "Pipeline", { env: { account: tools, ...us } });
  const input = CodePipelineSource.connection("shop/orders", "main", {
    connectionArn: `arn:aws:codeconnections:us-east-1:${tools}:connection/1`,
  }) as IFileSetProducer;
  const pipeline = new CodePipeline(home, "Pipeline", {
    crossAccountKeys: true,
    synth: new ShellStep("Synth", { input, commands: ["npx cdk synth"] }) as IFileSetProducer,
  });
  const stages = Object.entries({ Dev: dev, Prod: prod }).map(([id, account]) => {
    const stage = aStage(app, id, account);
    const brokers = buildNetwork(stage, network);
    const shop = new Stack(stage, "Shop");
    const role = new Role(shop, "Role", {
      assumedBy: new ServicePrincipal("lambda.amazonaws.com"),
    });
    brokers[0]?.queue("orders.new").grantSend(role);
    pipeline.addStage(stage);
    return { account, stage };
  });
  const assembly = app.synth();

  const [{ properties } = expect.fail()] = resolveTemplate(home).ofType(
    "AWS::CodePipeline::Pipeline",
  );
  const deployments = properties.Stages.flatMap(
    ({ Name, Actions }: DeployedResource["properties"]) =>
      Actions.filter(
        ({ Configuration }: DeployedResource["properties"]) =>
          Configuration.ActionMode === "CHANGE_SET_EXECUTE",
      )
        .filter(({ Configuration }: DeployedResource["properties"]) =>
          Configuration.StackName.startsWith("spanmq-"),
        )
        .map(({ Configuration, RoleArn }: DeployedResource["properties"]) =>
          [Name, Configuration.StackName, RoleArn.split(":")[4]].join(" "),
        ),
  );
  expect(deployments.toSorted()).toEqual([
    `Dev spanmq-orders-eu ${dev}`,
    `Dev spanmq-orders-us ${dev}`,
    `Prod spanmq-orders-eu ${prod}`,
    `Prod spanmq-orders-us ${prod}`,
  ]);
  for (const { account, stage } of stages)
    for (const { template } of assembly.getNestedAssembly(stage.artifactId).stacks)
      expect(new Set(JSON.stringify(template).match(/\b(\d)\1{11}\b/g))).toEqual(
        new Set([account]),
      );
});

test.for([tools, undefined])("a stage's account replaces %s", (credentials) => {
  vi.stubEnv("CDK_DEFAULT_ACCOUNT", credentials);
  const stage = aStage(anApp(), "Prod", prod);
  const stacks = buildNetwork(stage, readNetwork(linked));
  expect(stacks.map(({ account }) => account)).toEqual([prod, prod]);
  expect(listWarnings(stacks)).toEqual([]);
});

test.for([
  { rule: "names its account", broker: { ...us, account: tools }, stageAccount: prod },
  { rule: "is in a stage without an account", broker: us, stageAccount: undefined },
  { rule: "is in a stage of the credentials' account", broker: us, stageAccount: tools },
])("a broker that $rule stays where it is, without a warning", ({ broker, stageAccount }) => {
  const network = readNetwork({ network: "orders", brokers: { us: broker } });
  const stacks = buildNetwork(aStage(anApp(), "Prod", stageAccount), network);
  expect([stacks[0]?.account, listWarnings(stacks)]).toEqual([tools, []]);
});

test("keeps an account that the app has set on a loaded network", () => {
  const loaded = readNetwork(single);
  const network = { ...loaded, brokers: loaded.brokers.map((each) => ({ ...each, account: dev })) };
  expect(buildNetwork(aStage(anApp(), "Prod", prod), network)[0]?.account).toBe(dev);
});

test.for([
  { rule: "share an account", account: prod, credentials: tools },
  { rule: "name no account", account: undefined, credentials: tools },
  { rule: "have no known account", account: undefined, credentials: undefined },
])("refuses one network in two stages that $rule", ({ account, credentials }) => {
  vi.stubEnv("CDK_DEFAULT_ACCOUNT", credentials);
  const app = anApp();
  buildNetwork(aStage(app, "Dev", account), readNetwork(single));
  const second = aStage(app, "Prod", account);
  expect(() => buildNetwork(second, readNetwork(single))).toThrow(
    /Dev\/spanmq-orders-us and Prod\/spanmq-orders-us .* own network name/,
  );
});

test("accepts two stages in one account if their networks have different names", () => {
  const app = anApp();
  const names = ["dev", "prod"].map((network) => {
    const [stack] = buildNetwork(aStage(app, network, prod), readNetwork({ ...single, network }));
    return stack?.stackName;
  });
  expect(names).toEqual(["spanmq-dev-us", "spanmq-prod-us"]);
});

test.for([
  { placed: { us: [dev], eu: [prod] }, errors: [expect.stringMatching(/set "account"/)] },
  { placed: { us: [dev, prod], eu: [prod, dev] }, errors: [] },
  { placed: { us: [dev, prod], eu: [dev] }, errors: [] },
])("checks that brokers in separate stages find each other: $placed", ({ placed, errors }) => {
  const app = anApp();
  const network = readNetwork(linked);
  for (const [broker, accounts] of Object.entries(placed))
    for (const account of accounts)
      new BrokerStack(aStage(app, `${broker}-${account}`, account), "Broker", { network, broker });
  expect(app.node.validate().slice(0, 1)).toEqual(errors);
});
