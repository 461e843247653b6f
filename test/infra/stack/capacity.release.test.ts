import { readFileSync } from "node:fs";
import { App, Stack } from "aws-cdk-lib";
import { Code } from "aws-cdk-lib/aws-lambda";
import { expect, test } from "vitest";
import cdk from "../../../cdk.json" with { type: "json" };
import { BrokerStack, readNetwork, SpanMqFunction } from "../../../infra/index.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { listAnnotations } from "../../support/template/annotations.ts";
import { usAccount } from "../../support/template/networks.ts";

const env = { region: "us-east-1", account: usAccount };
const context = {
  ...cdk.context,
  "aws:cdk:bundling-stacks": [],
};

/** Synthesises one of two linked brokers, with `count` queues that each have a function. */
function synthesise(count: number, deployment: object, place: "broker" | "other stacks") {
  const app = new App({
    outdir: scratchFolder(),
    context,
    analyticsReporting: true,
    builtinCloudFormationValidation: false,
  });
  const brokers = { us: env, eu: { ...env, region: "eu-west-1" } };
  const links = ["us <-> eu"];
  const network = readNetwork({ network: "n", deployment, brokers, links });
  const broker = new BrokerStack(app, "Us", { network, broker: "us" });
  const code = Code.fromInline("exports.handler = () => {};");
  let stack: Stack = broker;
  for (let index = 0; index < count; index++) {
    if (place === "other stacks" && index % 50 === 0)
      stack = new Stack(app, `App${index}`, { env });
    const fn = new SpanMqFunction(stack, `F${index}`, { handler: "index.handler", code });
    broker.queue(`q${index}`).addConsumer(fn);
  }
  const { template } = app.synth().getStackArtifact(broker.artifactId);
  const omitsAlarms = listAnnotations(broker, "warning").some((text) =>
    text.includes("limit of 500"),
  );
  return { resources: Object.keys(template.Resources).length, omitsAlarms };
}

/** Returns the figures of a row in the manual, without and with `alarmTopic`. */
function readRow(title: string): number[] {
  const lines = readFileSync("docs/reference/limits.md", "utf8").split("\n");
  return (
    lines
      .find((line) => line.startsWith(`| ${title} |`))
      ?.match(/\d+/g)
      ?.map(Number) ?? []
  );
}

const alarms = { alarmTopic: "on-call" };
const [own = 0, ownWithAlarms = 0, withEveryAlarm = 0] = readRow("The broker's stack");
const [other = 0, otherWithAlarms = 0] = readRow("Other stacks");

test.for([
  [own, "broker", {}],
  [ownWithAlarms, "broker", alarms],
  [other, "other stacks", {}],
  [otherWithAlarms, "other stacks", alarms],
] as const)(
  "exactly %i consumers fit, with functions in %s and %j",
  ([count, place, deployment]) => {
    expect(synthesise(count, deployment, place).resources).toBeLessThanOrEqual(500);
    expect(() => synthesise(count + 1, deployment, place)).toThrow(
      "move your functions to another",
    );
  },
);

test("the manual says how many consumers keep every alarm", () => {
  expect(synthesise(withEveryAlarm, alarms, "broker").omitsAlarms).toBe(false);
  expect(synthesise(withEveryAlarm + 1, alarms, "broker").omitsAlarms).toBe(true);
});
