import { expect } from "vitest";
import { configurePair } from "../pair.ts";
import { type Scenario, type SentIds, takeBodies, upgradeBrokers } from "../scenario.ts";
import type { SteppedNetwork } from "../stepped-network.ts";
import { sendPlain } from "../write-scenario.ts";

const queues = ["jobs"];
const consumers = [{ destination: "queue://jobs", sqsEndpoint: true }];
const destinationPolicies = [
  {
    destination: "queue://jobs",
    visibilityTimeoutSeconds: 60,
    redeliveryPolicy: { maximumRedeliveries: 3 },
  },
];

/** Leaves the backlog of a queue with `sqsEndpoint`, and a message in the entry queue that it implies. */
export const sqsEndpointScenario: Scenario = {
  name: "sqs-endpoint",
  claim: "the SQS endpoint's queue keeps its backlog, and attracts the peer's messages",
  configuration: configurePair(
    { queues, consumers, destinationPolicies },
    { queues, destinationPolicies },
  ),
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  await sendPlain(network, "us", "in-jobs", "routed");
  await network.runFor(4);
  await sendPlain(network, "us", "in-jobs", "waiting");
  return {};
}

async function finish(network: SteppedNetwork): Promise<void> {
  await upgradeBrokers(network);
  await (await network.connect("eu")).send("jobs", "from the peer");
  await network.tick();
  const bodies = await takeBodies(network, "us", "q-jobs");
  expect(bodies.sort()).toEqual(["from the peer", "routed", "waiting"]);
}
