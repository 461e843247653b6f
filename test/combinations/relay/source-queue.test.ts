// Two brokers whose relays have a `sourceQueue`, or get one in the upgrade from 0.12.
import { Stack } from "aws-cdk-lib";
import type { CfnFunction } from "aws-cdk-lib/aws-lambda";
import { expect, test } from "vitest";
import { relayVariables } from "../../../core/config/relay.ts";
import { FunctionRelay } from "../../../infra/index.ts";
import { parseNetworkOrThrow } from "../../../infra/network/read-network.ts";
import { buildNetwork } from "../../../infra/stack/build-network.ts";
import { accountId } from "../../../local/resources/resource-type.ts";
import { readStack } from "../../../local/template/template.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { anApp } from "../../support/template/networks.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { addFunction } from "../cdk-app.ts";
import { getAddresses, regions } from "../network.ts";
import type { Broker } from "../plan.ts";
import { numbered, startRelays, targetArn } from "./world.ts";

/**
 * Returns the brokers' stacks, and then those of the functions.
 *
 * @param hasSourceQueue If false, a relay has the settings that 0.12 deployed without that prop.
 */
function synthesise(name: string, hasSourceQueue: boolean) {
  const app = anApp();
  const input = {
    network: "shop",
    defaults: {
      queues: [{ name, entry: true }],
      ...(name.endsWith(".fifo") && { destinationPolicies: [{ destination: name, home: "us" }] }),
    },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  for (const broker of buildNetwork(app, parseNetworkOrThrow(input, accountId))) {
    const env = { account: accountId, region: broker.region };
    const stack = new Stack(app, `web-shop-${broker.broker}`, { env });
    const queue = broker.queue(name);
    const relay = new FunctionRelay(stack, "Relay", {
      target: addFunction(stack, "bill"),
      sourceQueue: queue.entryIn(stack),
    });
    const batchSize = !hasSourceQueue && name.endsWith(".fifo") ? 1 : 10;
    queue.addConsumer(relay, {
      batchSize,
      maxConcurrency: 4,
      ...(!hasSourceQueue && { count: 1 }),
    });
    if (hasSourceQueue) continue;
    const resource = relay.lambda.node.defaultChild as CfnFunction;
    resource.addPropertyDeletionOverride(`Environment.Variables.${relayVariables.sourceArn}`);
  }
  const stacks = app.synth().stacks.toSorted((a, b) => a.stackName.localeCompare(b.stackName));
  return stacks.map((each) => readStack(each.stackName, each.environment.region, each.template));
}

const withSource = {
  orders: synthesise("orders", true),
  "steps.fifo": synthesise("steps.fifo", true),
};
const without = {
  orders: synthesise("orders", false),
  "steps.fifo": synthesise("steps.fifo", false),
};

function getEntryArn(broker: Broker, name: string): string {
  return getAddresses(broker).queueArn(getAddresses(broker).entryQueue(name));
}

test("each record names its relay's sourceQueue, also after a recovery", async () => {
  const { aws, admin, send, listRecords } = await startRelays(withSource.orders);
  await send("orders", "finished");
  await sleep(minuteMs);
  aws.concurrencyLimits.set(targetArn, 0);
  await send("orders", "waiting");
  await sleep(minuteMs);
  aws.fail(regions.us, "error");
  await admin.promote({ from: "us", to: "eu" });
  await sleep(5 * minuteMs);
  expect(listRecords()).toMatchObject([
    { body: "finished", eventSourceARN: getEntryArn("us", "orders") },
    { body: "waiting", eventSourceARN: getEntryArn("eu", "orders") },
  ]);
});

test.for([
  ["stays in its region", withSource.orders, [regions.us]],
  ["can move with a count of 1", without.orders, [regions.us, regions.eu]],
] as const)("a backlog of over 1,000 messages %s", async ([, stacks, expected], { skip }) => {
  keepInCiIf(expected.length === 1, skip);
  const { target, calls, send, sendTo } = await startRelays(stacks);
  target.respond = () => sleep(20_000);
  await Promise.all(
    numbered(1_300).map((body) => sendTo(getAddresses("us").queue("orders"), body)),
  );
  await sleep(70_000);
  for (const body of numbered(20)) await send("orders", body);
  await sleep(20_000);
  expect([...new Set(calls.map(({ region }) => region))]).toEqual(expected);
});

test.for([
  ["orders", "brokers"],
  ["orders", "functions"],
  ["steps.fifo", "brokers"],
  ["steps.fifo", "functions"],
] as const)(
  "a busy relay of %s gets its sourceQueue, starting with the %s",
  async ([name, first], { skip }) => {
    keepInCiIf((name === "orders") === (first === "functions"), skip);
    const { aws, calls, target, send, listBodies, listRecords } = await startRelays(without[name]);
    target.respond = () => sleep(3_000);
    const bodies = numbered(150);
    const traffic = (async () => {
      for (const body of bodies) await Promise.all([send(name, body), sleep(2_000)]);
    })();
    const stacks = first === "brokers" ? withSource[name] : withSource[name].toReversed();
    // Each stack is followed by 70 seconds of traffic.
    await sleep(20_000);
    for (const stack of stacks) await aws.deployNetwork([stack]);
    await traffic;
    await sleep(minuteMs);
    expect(listBodies()).toEqual(bodies);
    expect(calls.filter(({ region }) => region !== regions.us)).toEqual([]);
    expect([...new Set(listRecords().map(({ eventSourceARN }) => eventSourceARN))]).toEqual([
      getAddresses("us").queueArn(getAddresses("us").queue(name)),
      getEntryArn("us", name),
    ]);
  },
);
