// Follows docs/guides/existing-service.md under traffic.
import { expect, test } from "vitest";
import { toFunctionArn } from "../../../local/resources/lambda.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { regions } from "../network.ts";
import { listDeployments, listHandlerDeployments, listTopicDeployments } from "./guide.ts";
import { groupCount, startShop, waitUntil } from "./shop.ts";

const billArn = toFunctionArn("ShopBill", regions.us);
/** The settings of the guide's app. */
const billTimeoutMs = 30_000;
const batchSize = 5;

test.for(["standard", "FIFO"] as const)(
  "a %s queue loses nothing in the move, a region's loss and return, and the way out",
  async (kind, { skip }) => {
    keepInCiIf(kind === "FIFO", skip);
    const shop = startShop(kind);
    const { aws, state, sent, billed, deploy, listWaiting } = shop;
    const steps = listDeployments(kind);

    /** Runs `change` while the consumer has a backlog, which then drains. */
    async function withBacklog(change: () => Promise<unknown>): Promise<void> {
      state.billMs = 5_500;
      aws.concurrencyLimits.set(billArn, 1);
      await waitUntil("a backlog", () => listWaiting().length >= 20);
      await change();
    }
    function speedUp(): void {
      state.billMs = 10;
      aws.concurrencyLimits.clear();
    }
    async function switchProducer(code: string): Promise<void> {
      const oldUrl = state.queueUrl;
      await withBacklog(async () => {
        // A consumer of the new queue could now overtake the backlog.
        aws.concurrencyLimits.clear();
        await deploy(code);
      });
      await sleep(minuteMs / 2);
      speedUp();
      expect(state.queueUrl).not.toBe(oldUrl);
      const isOld = (order: number) => shop.queueUrls.get(order) === oldUrl;
      await waitUntil("the queue to drain", () => !listWaiting().some(isOld));
      await sleep(5_000);
    }

    await deploy(steps.before);
    const traffic = shop.startCheckouts();
    await deploy(steps.added);
    await switchProducer(steps.switched);
    await deploy(steps.moved);
    await sleep(3 * minuteMs);

    // The last message is routed, and so has its copy, before the region fails.
    await withBacklog(async () => {
      const count = sent.length;
      await waitUntil("a send", () => sent.length > count);
      await sleep(2_000);
    });
    const stranded = listWaiting();
    const failedAt = Date.now();
    aws.fail(regions.us, "error");
    speedUp();
    await waitUntil("the promotion", () => shop.failovers.listSteps().includes("eu promoted"));
    state.sendsAt = "eu";
    await sleep(3 * minuteMs);
    expect(listWaiting().filter((order) => stranded.includes(order))).toEqual([]);
    expect(billed.filter(({ region }) => region === regions.eu).length).toBeGreaterThan(40);
    aws.restore(regions.us);
    await waitUntil("the end", () => shop.failovers.listSteps().includes("eu standby"));
    await sleep(minuteMs);
    state.sendsAt = "us";

    await deploy(steps.queueRestored);
    await switchProducer(steps.switchedBack);
    await deploy(steps.left);
    await sleep(minuteMs);
    state.isOpen = false;
    await traffic;
    await sleep(minuteMs);

    expect(listWaiting()).toEqual([]);
    // A broker with messages would refuse the last step, which destroys it.
    const filled = [...aws.cloud.queues.listWithVisible()];
    expect(filled.filter((arn) => /-(q|in)-|dead|Failed/.test(arn))).toEqual([]);
    const orders = billed.map(({ order }) => order);
    const repeated = billed.filter(({ order }, index) => orders.lastIndexOf(order) > index);
    // Only the call that was running at the failure may repeat.
    expect(repeated.filter(({ at }) => Math.abs(at - failedAt) > billTimeoutMs)).toEqual([]);
    expect(repeated.length).toBeLessThanOrEqual(batchSize);
    const relayed = billed.filter(({ region }) => region === regions.eu);
    const largest = Math.max(...relayed.map((each) => each.batchSize));
    if (kind === "standard") expect(largest).toBe(batchSize);
    if (kind !== "FIFO") return;
    const groups = Map.groupBy(new Set(orders), (order) => order % groupCount);
    for (const group of groups.values()) expect(group).toEqual(group.toSorted((a, b) => a - b));
  },
);

test.for(["standard", "FIFO"] as const)(
  "a function that sends a job to its record's %s queue gets it again, in either region",
  async (kind, { skip }) => {
    keepInCiIf(kind === "standard", skip);
    const shop = startShop(kind);
    await shop.deploy(listDeployments(kind).moved);
    await sleep(minuteMs);

    async function postponeOrder(order: number, broker: "us" | "eu"): Promise<void> {
      shop.postponed.add(order);
      const checkout = broker === "us" ? "ShopCheckout" : "ShopEuCheckout";
      await shop.aws.invoke(toFunctionArn(checkout, regions[broker]), order);
      await sleep(3 * minuteMs);
    }
    await postponeOrder(1, "us");
    shop.aws.fail(regions.us, "error");
    await waitUntil("the promotion", () => shop.failovers.listSteps().includes("eu promoted"));
    await postponeOrder(2, "eu");
    expect([...shop.postponed]).toEqual([]);
    expect(shop.billed).toMatchObject([
      { order: 1, region: regions.us },
      { order: 2, region: regions.eu },
    ]);
  },
);

test("a topic's subscription moves to the entry queue without a gap", async () => {
  const shop = startShop("standard");
  const steps = listTopicDeployments();
  await shop.deploy(steps.before);
  const traffic = shop.startPublishing();
  await shop.deploy(steps.added);
  await shop.deploy(steps.switched);
  // From here, only the relay can deliver.
  shop.aws.cloud.queues.delete(`arn:aws:sqs:${regions.us}:000000000000:Orders`);
  const count = shop.sent.length;
  await sleep(2 * minuteMs);
  shop.state.isOpen = false;
  await traffic;
  await sleep(minuteMs);
  expect(shop.sent.length).toBeGreaterThan(count + 20);
  expect(shop.listWaiting()).toEqual([]);
});

test("a handler replaces the relay under traffic", async () => {
  const shop = startShop("standard");
  const steps = listHandlerDeployments();
  await shop.deploy(steps.relayed);
  shop.state.billMs = 5_500;
  const traffic = shop.startCheckouts();
  await sleep(minuteMs);
  await shop.deploy(steps.replaced);
  await sleep(minuteMs);
  shop.state.isOpen = false;
  await traffic;
  await sleep(minuteMs);
  const relayed = shop.billed.map(({ order }) => order);
  expect(relayed.length).toBeGreaterThan(10);
  expect(shop.rewritten.length).toBeGreaterThan(10);
  expect([...relayed, ...shop.rewritten].toSorted((a, b) => a - b)).toEqual(shop.sent);
});
