import { expect, test } from "vitest";
import { errorCodes } from "../../../infra/gateway/alarms.ts";
import { brokers, regions } from "../../combinations/network.ts";
import type { Broker } from "../../combinations/plan.ts";
import { minuteMs } from "../../support/durations.ts";
import { connectOpenWire } from "../../support/openwire-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { waitFor } from "../unattended/constructs.ts";
import { type Delivery, type Protocol, protocols } from "./sessions.ts";
import { startGateways } from "./world.ts";

type World = Awaited<ReturnType<typeof startGateways>>;

const orderCount = 30;
const numbered = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, index) => `${prefix}-${index}`);
const forEachProtocol = <T>(run: (protocol: Protocol) => Promise<T>) =>
  Promise.all(protocols.map(run));

/** A topic takes a commit's output while SQS is down, so only its delete fails. */
const relays = protocols.flatMap((protocol) => [
  { protocol, name: `invoice-${protocol}`, output: "queue://invoices" },
  { protocol, name: `audit-${protocol}`, output: "topic://audit" },
]);

test("JMS applications follow a region's loss, its return and the hand-back", async () => {
  const world = await startGateways();
  const { aws, functions, warnings, consume } = world;
  let isOver = false;

  // Each kind of consumer works at `us`.
  const outputs: string[] = [];
  const eu = await world.open("eu");
  await eu.consume("invoices", ({ text }) => void outputs.push(text));
  const committed: string[] = [];
  const gate = Promise.withResolvers<void>();
  const relaying = relays.map(({ protocol, name, output }) =>
    consume(protocol, name, {
      address: `queue://${name}`,
      async handle({ text, commitTo }) {
        if (text.endsWith("-5")) await gate.promise;
        await commitTo(output);
        committed.push(text);
      },
      isDone: () => isOver,
    }),
  );
  const prices = { AMQP: [], OpenWire: [], STOMP: [] } as Record<Protocol, string[]>;
  const subscribe = (isDone: (silentMs: number) => boolean) =>
    forEachProtocol((protocol) =>
      consume(protocol, "pricing", {
        address: "topic://prices",
        subscriptionName: "all",
        handle: collectIn(prices[protocol]),
        isDone,
      }),
    );
  let isRestarting = false;
  const subscribing = subscribe(() => isRestarting);
  const runJobs = () =>
    forEachProtocol(async (protocol) => {
      const texts: string[] = [];
      await consume(protocol, "job", {
        address: `queue://exports-${protocol}`,
        handle: collectIn(texts),
        isDone: (silentMs) => silentMs >= 1_000,
      });
      return texts.toSorted();
    });
  await runJobs();
  const red = await select(world, "us", "red");
  await sleep(minuteMs);
  await send(world, "us", "topic://prices", ["before"]);
  await send(world, "us", "queue://work", ["red-first"], "red");
  await sleep(10_000);
  await red.close();
  await send(world, "us", "queue://work", numbered("red-recovered", 3), "red");
  for (const { name } of relays) await send(world, "us", name, numbered(name, orderCount));
  await sleep(minuteMs);

  // SQS fails while the listeners have prefetched their orders, and then the whole region.
  expect(committed.length).toBeLessThan(relays.length * orderCount);
  aws.failService(regions.us, "sqs");
  gate.resolve();
  await sleep(2 * minuteMs);
  aws.fail(regions.us, "error");
  await waitFor("the promotion", () => functions.listSteps().includes("eu promoted"));
  const blue = await select(world, "eu", "blue");
  await send(world, "eu", "topic://prices", ["during"]);

  // The primary returns, demoted. Producers and short-lived consumers connect to it again.
  aws.restore(regions.us);
  await sleep(2 * minuteMs);
  await send(world, "us", "queue://work", numbered("red-forwarded", 3), "red");
  for (const protocol of protocols)
    await send(world, "us", `exports-${protocol}`, numbered("export", 3));
  await sleep(20_000);
  expect.soft(await runJobs()).toEqual(protocols.map(() => numbered("export", 3)));

  // After the hand-back, the durable subscribers restart, and the absent consumer returns.
  await waitFor("the hand-back", () => functions.listSteps().includes("eu standby"));
  isRestarting = true;
  await subscribing;
  warnings.length = 0;
  await send(world, "us", "topic://prices", numbered("after", 3));
  await sleep(minuteMs);
  expect.soft(await subscribe((silentMs) => silentMs >= 10_000)).toEqual(["eu", "eu", "eu"]);
  for (const texts of Object.values(prices))
    expect.soft(texts.toSorted()).toEqual([...numbered("after", 3), "before", "during"]);
  const returned = await select(world, "us", "red");
  await sleep(3 * minuteMs);
  expect
    .soft(returned.texts.toSorted())
    .toEqual([...numbered("red-forwarded", 3), ...numbered("red-recovered", 3)]);

  // No confirmed commit runs again. The one in doubt can have sent its invoice too.
  const orders = relays.flatMap(({ name }) => numbered(name, orderCount));
  expect.soft(committed.toSorted()).toEqual(orders.toSorted());
  for (const protocol of protocols) {
    const invoices = outputs.filter((text) => text.includes(protocol));
    expect.soft(new Set(invoices).size).toBe(orderCount);
    expect.soft(invoices.length).toBeLessThanOrEqual(orderCount + 1);
  }
  expect.soft(warnings.filter(({ code }) => errorCodes.includes(code))).toEqual([]);
  for (const broker of brokers)
    expect.soft(await world.admin.listDeadLetters({ broker })).toEqual([]);
  isOver = true;
  await Promise.all([...relaying, blue.close(), returned.close(), eu.close()]);
});

function collectIn(texts: string[]) {
  return ({ text, acknowledge }: Delivery): unknown => {
    texts.push(text);
    return acknowledge();
  };
}

async function send(world: World, broker: Broker, address: string, texts: string[], colour = "") {
  const client = await connectOpenWire(world.getPort(broker));
  const properties = { colour: { type: "string", value: colour } } as const;
  for (const text of texts) await client.send(address, text, { properties });
  await client.close();
}

async function select(world: World, broker: Broker, colour: string) {
  const client = await connectOpenWire(world.getPort(broker));
  const texts: string[] = [];
  await client.consume("queue://work", {
    selector: `colour = '${colour}'`,
    onMessage(received, consumer) {
      texts.push(received.text ?? "");
      consumer.ack(received);
    },
  });
  return { texts, close: () => client.close() };
}
