// What a new wildcard consumer waits for before the gateway confirms it.

import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../../client/index.ts";
import { createGateway } from "../../../gateway/index.ts";
import { connectOpenWire } from "../../support/openwire-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "../enforced-account.ts";

const { stacks } = prepareNetwork({
  brokers: {
    us: { region: "us-east-1", queues: ["jobs.small"] },
    eu: { region: "eu-west-1" },
  },
  links: ["us <-> eu"],
});

async function start() {
  const aws = await startVirtualNetwork(stacks);
  const options = { network: "shop", ...aws.locate("us"), drainTimeoutMs: 0, onProblem() {} };
  const gateway = await createGateway({ ...options, port: 0, openwirePort: 0 });
  onTestFinished(gateway.close);
  return { aws, client: await connectOpenWire(Number(gateway.openwirePort)) };
}

test("only a consumer that could miss messages waits for a peer that is down", async () => {
  const { aws, client } = await start();
  aws.fail("eu-west-1", "error");
  const startedAt = Date.now();
  async function countSeconds(address: string): Promise<number> {
    await client.consume(address);
    return Math.floor((Date.now() - startedAt) / 1_000);
  }

  const [unmatched, matched, ...subscribers] = await Promise.all(
    ["shops.>", "jobs.>", "topic://shops.>", "Consumer.A.VirtualTopic.>"].map(countSeconds),
  );

  expect(unmatched).toBe(0);
  // Its own broker routes to it by then, so a short `receive` finds the queue's messages.
  expect(matched).toBeGreaterThanOrEqual(2);
  expect(matched).toBeLessThan(10);
  for (const seconds of subscribers) expect(seconds).toBeGreaterThanOrEqual(30);
});

test("a queue wildcard gets what either broker accepts as soon as it is open", async () => {
  const { aws, client } = await start();
  const remote = await connect({ network: "shop", ...aws.locate("eu") });
  onTestFinished(() => remote.close());

  const consumer = await client.consume("shops.>");
  await Promise.all([client.send("shops.a", "local"), remote.send("shops.b", "remote")]);
  await sleep(20_000);

  expect(consumer.received.map(({ text }) => text).toSorted()).toEqual(["local", "remote"]);
});
