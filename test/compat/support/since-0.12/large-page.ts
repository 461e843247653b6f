import { SendMessageCommand } from "@aws-sdk/client-sqs";
import { expect } from "vitest";
import { createPagePadding } from "../../../support/large-page.ts";
import { configurePair } from "../pair.ts";
import { queueUrl } from "../queues.ts";
import { listTexts, type Scenario, type SentIds, upgradeBrokers } from "../scenario.ts";
import { readSubscriptions } from "../since-0.11/history.ts";
import type { SteppedNetwork } from "../stepped-network.ts";

const prices = "topic://prices";
const subscriptions = ["history", "ticker"];

/**
 * Leaves a large page whose scheduled event has been delivered, and then read by `ticker`. The
 * receipt is beside the page. From 0.13, so is the copy of the delivery.
 */
export const largePageScenario: Scenario = {
  name: "large-page",
  claim: "a promotion reads what a fold has stored beside a large page",
  configuration: configurePair(
    {
      topics: ["prices"],
      destinationPolicies: [
        { destination: prices, standby: { broker: "eu", mode: "async", onFailure: "fail" } },
      ],
    },
    { topics: ["prices"] },
  ),
  start,
  finish,
};

async function start(network: SteppedNetwork): Promise<SentIds> {
  async function fold(): Promise<void> {
    await network.runFor(10);
    await network.invoke("eu", "standby", { task: "maintain" });
  }
  await readSubscriptions(network, "us", subscriptions);
  const producer = await network.connect("us");
  const due = await producer.publish("prices", "due", { delayMs: 240_000 });
  const { sqs } = network.clients("eu");
  const MessageBody = createPagePadding(prices, Date.now());
  await sqs.send(
    new SendMessageCommand({ QueueUrl: queueUrl("eu", "sys-journal-client-us"), MessageBody }),
  );
  await fold();
  await network.tickFor(5);
  await fold();
  await readSubscriptions(network, "us", ["ticker"]);
  await fold();
  return { due };
}

async function finish(network: SteppedNetwork): Promise<void> {
  await upgradeBrokers(network);
  network.pausedQueues = /^us /;
  const admin = await network.connectAdmin("eu");
  await network.runDuring(admin.promote({ from: "us", to: "eu" }), 4_000);
  const { history, ticker = [] } = listTexts(await readSubscriptions(network, "eu", subscriptions));
  expect({ history, ticker }).toEqual({ history: ["due: promoted"], ticker: [] });
}
