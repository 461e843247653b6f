import rhea from "rhea";
import { expect, test } from "vitest";
import { numbered } from "../../client/fake-broker.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { acceptAll, startBroker } from "./virtual-broker.ts";

/** Starts a consumer that settles its first messages as undeliverable here. */
async function decline(source: { readonly address: string }, count: number) {
  const { startGateway } = await startBroker();
  const gateway = await startGateway();
  const client = await gateway.connect();
  const consumer = await client.createConsumer(source, { credit: 100 });
  const producer = await client.createProducer(source.address);
  for (const [index, body] of numbered(count).entries()) {
    await producer.send({ body, message_id: `ID:${body}`.padEnd(200, "x") });
    (await consumer.take(index + 1)).delivery.modified({ undeliverable_here: true });
  }
  return { startGateway, gateway, consumer };
}

test("another gateway gets more declined messages than a selector can exclude", async () => {
  const source = { address: "replies", filter: rhea.filter.selector("n IS NULL") };
  const { startGateway, consumer } = await decline(source, 14);
  await sleep(20_000);
  const other = acceptAll(await (await (await startGateway()).connect()).createConsumer(source));
  await sleep(180_000);
  expect(other.bodies().sort()).toEqual(numbered(14).sort());
  expect(consumer.bodies()).toHaveLength(14);
});

test("the gateway reports declined messages that no other consumer takes, once", async () => {
  const { gateway } = await decline({ address: "replies" }, 2);
  await sleep(120_000);
  expect(gateway.problems).toEqual([
    expect.stringMatching(/queue:\/\/replies.*undeliverable-here/),
  ]);
});
