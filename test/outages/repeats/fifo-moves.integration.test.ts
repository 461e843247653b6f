// An operator's move keeps a FIFO group's order, or refuses and says how to keep it.

import { expect, test } from "vitest";
import { onFirstUse } from "../../../core/on-first-use.ts";
import { prepareNetwork } from "../../combinations/enforced-account.ts";
import { minuteMs } from "../../support/durations.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { durable, reversed } from "./durable-world.ts";
import { type Broker, regions, startWorld } from "./world.ts";

const network = onFirstUse(() => {
  const input = {
    defaults: { topics: ["steps.fifo"] },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  return { ...prepareNetwork(input, [], 60), functions: [] };
});

/** The subscription at `eu` has a backlog of one group. */
async function start() {
  const world = await startWorld(network(), { depthLag: { depthLagMs: minuteMs } });
  const published: string[] = [];

  async function publish(): Promise<void> {
    published.push(`step ${published.length}`);
    await world.eu.publish("steps.fifo", published.at(-1) as string, { groupId: "a" });
  }

  async function consume(broker: Broker): Promise<void> {
    const client = await world.open(broker, { clientID: durable.clientID });
    await client.subscribeDurable("steps.fifo", durable.subscriptionName, world.handle);
    await sleep(minuteMs);
    await client.close();
    await sleep(10_000);
  }

  const move = () => world.admin.moveDurable({ ...reversed, ...durable });
  await consume("eu");
  for (let count = 0; count < 3; count += 1) await publish();
  await sleep(2 * minuteMs);
  return {
    ...world,
    published,
    publish,
    consume,
    move,
    listSides: async () => (await world.admin.listDurables()).items,

    /** Returns the error of a move during which a producer publishes every half minute. */
    async moveUnderTraffic(): Promise<unknown> {
      const timer = setInterval(publish, 30_000);
      const outcome = await move().catch((error: unknown) => error);
      clearInterval(timer);
      return outcome;
    },
  };
}

test("a move refuses while a FIFO topic has publishers, and keeps the order without them", async () => {
  const world = await start();

  expect(await world.moveUnderTraffic()).toMatchObject({
    code: "MOVE_FAILED",
    message: expect.stringContaining("stop the publishers of topic://steps.fifo, run the move"),
  });
  expect(await world.listSides()).toMatchObject([{ broker: "eu", state: "offline" }]);

  expect(await world.move()).toEqual({ moved: world.published.length });
  await world.publish();
  await world.consume("us");
  expect(world.handled).toEqual(world.published);
});

test("a refused move keeps an older target, and works once the source's backlog is consumed", async () => {
  const world = await start();
  await world.consume("us");

  expect(await world.moveUnderTraffic()).toMatchObject({
    message: expect.stringContaining("let the subscriber consume the events at eu"),
  });
  expect(await world.listSides()).toHaveLength(2);

  await world.consume("eu");
  expect(await world.move()).toEqual({ moved: 0 });
  await world.consume("us");
  expect(world.handled).toEqual([...world.published, ...world.published.slice(3)]);
});

test("a move refuses although a subscriber that starts meanwhile keeps the target empty", async () => {
  const world = await start();

  const outcome = world.moveUnderTraffic();
  while ((await world.listSides()).length < 2) await sleep(2_000);
  const client = await world.open("us", { clientID: durable.clientID });
  await client.subscribeDurable("steps.fifo", durable.subscriptionName, world.handle);

  expect(await outcome).toMatchObject({ message: expect.stringContaining("stop the publishers") });
});

test("a move warns of an event that is published after its check", async () => {
  const world = await start();

  const moving = world.move();
  while (!(await world.listSides()).some(({ state }) => state === "removing")) await sleep(2_000);
  await world.publish();

  expect((await moving).warning).toContain("can be ahead of older ones");
});

test("an event keeps its place if it is published once the move has sent the backlog", async () => {
  const world = await start();
  const sent = Promise.withResolvers<void>();
  const onProgress = ({ moved }: { moved: number }) => moved === 3 && sent.resolve();

  const moving = world.admin.moveDurable({ ...reversed, ...durable, onProgress });
  await sent.promise;
  await world.publish();
  await moving;

  await world.consume("us");
  expect(world.handled).toEqual(world.published);
});
