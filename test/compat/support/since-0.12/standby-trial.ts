import { ScanCommand } from "@aws-sdk/client-dynamodb";
import { expect } from "vitest";
import { physicalName } from "../queues.ts";
import { type Scenario, type SentIds, upgradeBrokers } from "../scenario.ts";
import { failoverScenario, invokeFailover } from "../since-0.10/failover.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

/** Leaves the row of a `RegionFailover` whose standby has just returned from an outage. */
export const standbyTrialScenario: Scenario = {
  name: "standby-trial",
  claim: "a failover remembers when its standby was last down",
  configuration: failoverScenario.configuration,
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  network.advanceClock(600_000);
  await network.tick();
  await invokeFailover(network, "check");
  return {};
}

async function finish(network: SteppedNetwork): Promise<void> {
  const downAt = await readDownTime(network);
  expect(downAt).toBeLessThanOrEqual(Date.now());
  await upgradeBrokers(network);
  expect(await invokeFailover(network, "check")).toMatchObject({ state: "standby" });
  expect(await readDownTime(network)).toBe(downAt);
}

async function readDownTime(network: SteppedNetwork): Promise<number | undefined> {
  const command = new ScanCommand({ TableName: physicalName("eu", "sys-brain") });
  const { Items = [] } = await network.clients("eu").dynamodb.send(command);
  const row = Items.find(({ pk }) => pk?.S?.startsWith("failover#"));
  return JSON.parse(row?.v?.S ?? "{}").standbyDownAt;
}
