// Two brokers whose relays have a `sourceQueue`, or were deployed by 0.12 without one.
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
function synthesise(hasSourceQueue: boolean) {
  const app = anApp();
  const input = {
    network: "shop",
    defaults: { queues: [{ name: "orders", entry: true }] },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  for (const broker of buildNetwork(app, parseNetworkOrThrow(input, accountId))) {
    const env = { account: accountId, region: broker.region };
    const stack = new Stack(app, `web-shop-${broker.broker}`, { env });
    const queue = broker.queue("orders");
    const relay = new FunctionRelay(stack, "Relay", {
      target: addFunction(stack, "bill"),
      sourceQueue: queue.entryIn(stack),
    });
    queue.addConsumer(relay, {
      batchSize: 10,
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

const withSource = synthesise(true);
const without = synthesise(false);

function getEntryArn(broker: Broker, name: string): string {
  return getAddresses(broker).queueArn(getAddresses(broker).entryQueue(name));
}

test("each record names its relay's sourceQueue, also after a recovery", async () => {
  const { aws, admin, send, listRecords } = await startRelays(withSource);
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
  ["stays in its region", withSource, [regions.us]],
  ["can move with a count of 1", without, [regions.us, regions.eu]],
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
