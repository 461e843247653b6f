import { paginateListQueues } from "@aws-sdk/client-sqs";
import { expect, onTestFinished, test, vi } from "vitest";
import { buildErrorResponse } from "../support/hostile/errors.ts";
import { createFaultProxy } from "../support/hostile/fault-proxy.ts";
import { startGate } from "./support/gate.ts";
import { createTexts, expectOnce, startPeerNetwork, wait } from "./support/peer.ts";
import { regions } from "./support/two-regions.ts";

const options = { timeout: 1_200_000 };

// The emulators and the 600 pollers share one process, which needs most of a core.
test("600 consumed queues need one SQS queue each, and a cut recreates none", options, async () => {
  const setup = await startPeerNetwork(6, { isOneRegion: true });
  onTestFinished(() => setup.stop());
  const { dc1, network, consume, send, admin, problems } = setup;
  const gateway = await setup.startGateway();
  const gate = await startGate(gateway.openwirePort ?? 0, "no marker");
  onTestFinished(() => gate.close());
  gate.openUntil(Number.POSITIVE_INFINITY);
  async function listQueues(): Promise<string[]> {
    const client = network.clientsFor(regions.us).sqs;
    const urls: string[] = [];
    for await (const page of paginateListQueues({ client, pageSize: 1_000 }, {}))
      urls.push(...(page.QueueUrls ?? []));
    return urls.toSorted();
  }
  const waitForPeerConsumer = (destination: string) =>
    vi.waitFor(async () => {
      const { items } = await admin.listConsumers({ destination });
      expect(items.map(({ name }) => name)).toContain("ActiveMQ peer dc1/main");
    }, wait);
  // These two need a private queue each.
  await consume("us", "queue://shared", undefined, "n < 0");
  await dc1.connect("main", `tcp://127.0.0.1:${gate.port}`);
  const others = await dc1.consume("others", ["queue://shared", "topic://prices"]);
  for (const address of ["queue://shared", "topic://prices"]) await waitForPeerConsumer(address);
  const initial = await listQueues();
  const queues = createTexts("queue://many", 600);
  const many = await dc1.consume("many", queues);
  const hasAll = async () =>
    (await listQueues()).filter((url) => url.includes("many")).length >= queues.length;
  await vi.waitUntil(hasAll, { timeout: 900_000, interval: 5_000 });
  const late = await dc1.consume("late", "topic://late");
  await waitForPeerConsumer("topic://late");
  const sample = queues.filter((_, index) => index % 60 === 59);
  for (const queue of sample) await send("us", queue, [queue]);
  await expectOnce(many.read, sample);
  // A subscription takes effect a moment after it is listed.
  await vi.waitFor(async () => {
    await send("us", "topic://late", ["late"]);
    expect(await late.read()).toContain("late");
  }, wait);
  const before = await listQueues();
  // The three consumers that are no part of the 600 have private queues.
  expect(before.length - initial.length).toBeLessThanOrEqual(queues.length + 3);

  gate.dropConnections();
  for (const address of ["queue://shared", "topic://prices"]) await send("us", address, [address]);
  await send("us", "queue://many-0", ["after"]);

  await expectOnce(others.read, ["queue://shared", "topic://prices"]);
  await expectOnce(many.read, [...sample, "after"]);
  expect(await listQueues()).toEqual(before);
  expect(problems.filter((text) => text.includes("maxLinks"))).toEqual([]);
});

test("a wildcard's other topics continue when IAM denies one", options, async () => {
  const proxy = createFaultProxy({
    seed: 1,
    middleware: async (call, next) =>
      call.action.startsWith("Publish") && String(call.input.TopicArn).includes("unaudited")
        ? buildErrorResponse(
            call,
            "AuthorizationError",
            "not authorized to perform: SNS:Publish",
            403,
          )
        : next(call),
  });
  onTestFinished(() => proxy.stop());
  const setup = await startPeerNetwork(6, { before: proxy.start });
  onTestFinished(() => setup.stop());
  const { dc1, consume, problems } = setup;
  const { openwireUrl = "" } = await setup.startGateway();
  await dc1.connect("main", openwireUrl, { options: { prefetchSize: 5 } });
  const { texts } = await consume("us", "topic://news.>");
  await dc1.waitFor("topic://news.allowed", { subscriptions: 1 });

  await dc1.send("topic://news.unaudited", createTexts("denied", 30));
  await dc1.send("topic://news.allowed", createTexts("allowed", 30));

  await expectOnce(() => texts, createTexts("allowed", 30));
  expect(problems).toContainEqual(
    expect.stringContaining("ActiveMQ discards a message of topic://news.unaudited"),
  );
});
