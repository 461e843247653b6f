import { expect, test } from "vitest";
import { createAddressResolver } from "../../../aws/addresses.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import { Budget } from "../../../gateway/budget.ts";
import { DeliveryCounts } from "../../../gateway/jms/consuming/delivery-counts.ts";
import type { Reader } from "../../../gateway/jms/consuming/held-message.ts";
import { Prefetchers } from "../../../gateway/jms/consuming/prefetchers.ts";
import { advance, FakeBroker, useFakeClock } from "../../client/fake-broker.ts";
import { sha256 } from "../../support/hash.ts";

useFakeClock();

function startPrefetchers() {
  const broker = new FakeBroker();
  const { context, connection } = broker;
  context.watch.onDeployment(() =>
    Object.assign(context.addresses, createAddressResolver(context.config, sha256)),
  );
  const polledUrls = new Set<string | undefined>();
  const send = broker.send.bind(broker);
  broker.send = (command, options) => {
    if (command.input.WaitTimeSeconds) polledUrls.add(command.input.QueueUrl);
    return send(command, options);
  };
  const prefetchers = new Prefetchers(context, connection, new DeliveryCounts(), new Budget(1e9));

  function openConsumer() {
    const { prefetcher } = prefetchers.open({
      destination: toDestination("queue://jobs"),
      selector: undefined,
      noLocal: false,
      exclusive: false,
      priority: 0,
      durable: undefined,
      isShared: false,
    });
    const reader: Reader = {
      credit: 1,
      connection: { clientID: "app", client: { address: "::1" }, hasEnded: () => false },
      accepts: () => true,
      deliver() {},
      fail() {},
    };
    prefetcher.add(reader);
    return { prefetcher, close: () => prefetcher.remove(reader) };
  }

  return { broker, polledUrls, openConsumer };
}

test("a consumer that restarts after RESTART_NEEDED reads the newly deployed queue", async () => {
  const { broker, polledUrls, openConsumer } = startPrefetchers();
  const consumer = openConsumer();
  const arn = "arn:aws:sqs:us-east-1:111111111111:adopted";
  const existing = [{ destination: "queue://jobs", arn }] as const;
  broker.deploy({ brokers: broker.context.config.brokers.map((each) => ({ ...each, existing })) });
  await advance(60_000);
  expect(broker.problemCodes).toEqual(["RESTART_NEEDED"]);
  consumer.close();
  openConsumer();
  await advance(5_000);
  polledUrls.clear();
  await advance(30_000);
  expect([...polledUrls]).toEqual([expect.stringMatching(/\/adopted$/)]);
});

test("consumers share a prefetcher across a deployment that keeps their queue", async () => {
  const { broker, openConsumer } = startPrefetchers();
  const { prefetcher } = openConsumer();
  broker.deploy({ topics: ["added"] });
  await advance(60_000);
  expect(openConsumer().prefetcher).toBe(prefetcher);
});
