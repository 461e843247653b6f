import { expect, test } from "vitest";
import { minuteMs } from "../support/durations.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork } from "./enforced-account.ts";
import { ap, eu, startRegions, us } from "./mesh-world.ts";

const base = { defaults: { queues: ["jobs"] } };
const pair = prepareNetwork({ ...base, brokers: { us, eu }, links: ["us <-> eu"] });
const mesh = prepareNetwork({
  ...base,
  brokers: { us, eu, ap },
  links: ["us <-> eu", "eu <-> ap", "ap <-> us"].map((link) => ({ link, networkTTL: 2 })),
});

test("both regions go on working after their workers restart in turn", async () => {
  const { open } = await startRegions(pair);
  const handled: string[] = [];
  async function startWorker(broker: "us" | "eu") {
    const worker = await open(broker);
    await worker.consume(
      "jobs",
      async ({ id }) => {
        await sleep(5_000);
        handled.push(id);
      },
      { concurrency: 1 },
    );
    return worker;
  }
  const workers = { us: await startWorker("us"), eu: await startWorker("eu") };
  await sleep(minuteMs);
  const sent = await Promise.all(Array.from({ length: 240 }, () => workers.us.send("jobs", "job")));
  // Two workers need ten minutes for these jobs, and one needs twenty.
  const deadline = sleep(14 * minuteMs);
  for (const broker of ["us", "eu"] as const) {
    await sleep(minuteMs);
    await workers[broker].close();
    await sleep(20_000);
    await startWorker(broker);
  }
  await deadline;
  expect(handled.toSorted()).toEqual(sent.toSorted());
});

test("messages do not bounce while the region of their only consumer is down", async () => {
  const { aws, open } = await startRegions(mesh);
  const [producer, consumer] = [await open("us"), await open("ap")];
  const crossings: number[] = [];
  await consumer.consume("jobs", ({ brokerPath }) => void crossings.push(brokerPath.length));
  await sleep(minuteMs);
  aws.fail(ap.region, "error");
  for (let sent = 0; sent < 10; sent += 1) {
    await producer.send("jobs", "job");
    await sleep(10_000);
  }
  await sleep(10 * minuteMs);
  aws.restore(ap.region);
  await sleep(6 * minuteMs);
  expect(crossings).toHaveLength(10);
  // One detour and its return, and then a route of up to two links.
  expect(Math.max(...crossings)).toBeLessThanOrEqual(4);
});
