import { expect, onTestFinished, test, vi } from "vitest";
import recorded from "./joram/results.json" with { type: "json" };
import { activeMqPolicy } from "./support/activemq-policy.ts";
import { runJoram } from "./support/joram.ts";
import {
  startActiveMq,
  startOneRegion,
  startOpenWireGateway,
  startScenarioRunner,
} from "./support/openwire.ts";

const options = { timeout: 420_000 };

async function startGateway(onProblem = (_problem: Error) => {}) {
  const network = await startOneRegion({}, activeMqPolicy);
  onTestFinished(() => network.stop());
  const gateway = await startOpenWireGateway(network, { onProblem });
  onTestFinished(() => gateway.close());
  return gateway.openwireUrl ?? "";
}

test("ActiveMQ fails the joram tests that are listed for it", options, async () => {
  const activeMq = await startActiveMq();
  onTestFinished(activeMq.stop);

  const { failures } = await runJoram(activeMq.url);

  expect(Object.keys(failures)).toEqual(recorded.activeMqFailures);
});

test("refuses a real broker's network connector without a peer's login", options, async () => {
  const problems: string[] = [];
  const activeMq = await startActiveMq(await startGateway(({ message }) => problems.push(message)));
  onTestFinished(activeMq.stop);

  await vi.waitUntil(() => problems.length > 0, { timeout: 60_000 });

  expect(problems[0]).toContain('needs a login with "peer": true');
});

test("keeps delivering to a subscriber in DUPS_OK_ACKNOWLEDGE", options, async () => {
  const [url, client] = await Promise.all([startGateway(), startScenarioRunner(6)]);
  onTestFinished(() => client.stop());

  expect(await client.run("lazySubscriber", url)).toEqual([160]);
});

test.for(["ActiveMQ", "the gateway"])(
  "%s redelivers a topic message when a slow listener throws with a backlog",
  options,
  async (target) => {
    const activeMq = target === "ActiveMQ" ? await startActiveMq() : undefined;
    onTestFinished(() => activeMq?.stop());
    const client = await startScenarioRunner(6);
    onTestFinished(() => client.stop());

    const url = activeMq?.url ?? (await startGateway());
    expect(await client.run("slowSubscriberThrows", url)).toEqual(["first#1", "first#2"]);
  },
);
