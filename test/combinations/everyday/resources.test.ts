// Keeps docs/reference/resources.md true.
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { Stack } from "../../../local/template/template.ts";
import { brokers } from "../network.ts";
import { createReadmeApp, synthesiseApp } from "./app.ts";

const page = readFileSync("docs/reference/resources.md", "utf8");
const stacks = synthesiseApp(createReadmeApp());
const prefix = "spanmq-orders-us-";

function listResources({ template }: Stack, type: string) {
  return Object.values(template.Resources).filter(({ Type }) => Type === type);
}

function readCount(label: string): number {
  const row = page.split("\n").find((line) => line.includes(`| ${label} |`));
  return Number(/(\d+)\W*$/.exec(row ?? "")?.[1]);
}

describe.for(brokers)("the page counts the resources of %s", (broker) => {
  const types: string[] = page.match(/(?<=`)AWS::[\w:]+/g) ?? [];
  const all = Object.values(stacks[broker].template.Resources);

  test.for(types)("%s", (type) => {
    expect(readCount(`\`${type}\``)).toBe(listResources(stacks[broker], type).length);
  });

  test("the others, and the total", () => {
    expect(readCount("Others")).toBe(all.filter(({ Type }) => !types.includes(Type)).length);
    expect(readCount("**Total**")).toBe(all.length);
  });
});

test.for([
  ["Queue", "AWS::SQS::Queue", "QueueName"],
  ["Function", "AWS::Lambda::Function", "FunctionName"],
  ["Table", "AWS::DynamoDB::Table", "TableName"],
] as const)("the page names each %s of the broker", ([column, type, property]) => {
  const table = page.split("\n\n").find((block) => block.startsWith(`| ${column} |`)) ?? "";
  const listed = [...table.matchAll(/^\| `(.+?)`/gm)].map(([, name]) => prefix + name);
  const deployed = listResources(stacks.us, type)
    .map(({ Properties }) => String(Properties[property]))
    .filter((name) => name.startsWith(prefix));
  expect(listed.toSorted()).toEqual(deployed.toSorted());
});

test("the page counts the alarms that alarmTopic adds", () => {
  const { us } = synthesiseApp({ ...createReadmeApp(), alarmTopic: "on-call" });
  expect(page).toContain(`adds ${listResources(us, "AWS::CloudWatch::Alarm").length} alarms`);
});

test("the page names each service in which CloudFormation creates a resource", () => {
  const { us } = synthesiseApp({ ...createReadmeApp(), alarmTopic: "on-call" });
  const services = Object.values(us.template.Resources).flatMap(
    ({ Type }) => /^AWS::(?!CDK|CloudFormation)(\w+)/.exec(Type)?.[1]?.toLowerCase() ?? [],
  );
  const [, section = ""] = page.split("## The role that deploys");
  const listed = section.match(/(?<=`)\w+(?=`)/g) ?? [];
  expect(listed.toSorted()).toEqual([...new Set(services)].toSorted());
});
