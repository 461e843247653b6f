// Follows docs/guides/container-service.md under traffic.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { connectAdmin } from "../../../admin/index.ts";
import { buildQueueUrl } from "../../../core/destination/location.ts";
import { accountId } from "../../../local/resources/resource-type.ts";
import { minuteMs } from "../../support/durations.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { waitUntil } from "../existing-service/shop.ts";
import { fifoSteps, original, type Project, regions, standardSteps, synthesise } from "./guide.ts";
import { groupCount, startShop } from "./shop.ts";
import { connectToSqs } from "./tasks.ts";

type Shop = ReturnType<typeof startShop>;

/** Longer than the time between two jobs, so that a backlog grows. */
const slowJobMs = 8_000;

test("the example is the guide's app after the move", () => {
  const readStatements = (code: string) => code.replaceAll(/^(import|\/\/) .*\n/gm, "").trim();
  expect(readStatements(readFileSync("examples/container-service/app.ts", "utf8"))).toBe(
    readStatements(standardSteps.moved.code),
  );
});

// A service that created its own queue would delete it, with its jobs, when it is given another.
test("the old poller keeps its queue until the last step", () => {
  const listWorkers = (project: Project) =>
    synthesise(project, "standard")
      .filter(({ stackName }) => stackName === "Shop")
      .flatMap(({ template }) => Object.entries(template.Resources))
      .filter(([, resource]) => JSON.stringify(resource).includes("QUEUE_NAME"));
  const before = listWorkers(original);
  expect(before).toHaveLength(1);
  expect(listWorkers(standardSteps.bridgeStopped)).toEqual(expect.arrayContaining(before));
});

test.runIf(runsReleaseTests)(
  "a standard queue's move leaves nothing behind, and protects its jobs",
  async () => {
    const shop = startShop("standard");
    const { aws, state, deploy } = shop;
    const QueueUrl = buildQueueUrl({ account: accountId, region: regions.virginia }, "jobs");
    const sendToOldQueue = (DelaySeconds: number) =>
      shop.send((input) =>
        connectToSqs(regions.virginia)("SendMessage", { ...input, QueueUrl, DelaySeconds }),
      );

    await deploy(original);
    const traffic = shop.startTraffic();
    await deploy(standardSteps.added);
    await buildBacklog(shop);
    await sendToOldQueue(600);
    await deploy(standardSteps.switched);
    // A producer that has not been switched yet.
    await sendToOldQueue(0);
    state.jobMs = 10;
    await waitUntil("an empty old queue", () => countMessages(shop, "jobs") === 0);
    await deploy(standardSteps.bridgeStopped);
    expect([countMessages(shop, "jobs"), countMessages(shop, "Failed")]).toEqual([0, 0]);
    await deploy(standardSteps.moved);
    expect(aws.cloud.queues.exists(toArn("jobs"))).toBe(false);

    await expectProtection(shop, traffic);
  },
);

test.runIf(runsReleaseTests)("a FIFO queue's move also keeps each group's order", async () => {
  const shop = startShop("FIFO");
  const { state, deploy } = shop;

  await deploy(original);
  const traffic = shop.startTraffic();
  await deploy(fifoSteps.added);
  await buildBacklog(shop);
  await deploy(fifoSteps.producersSwitched);
  expect(countMessages(shop, "jobs.fifo")).toBeGreaterThan(20);
  state.jobMs = 1_000;
  await waitUntil("an empty old queue", () => countMessages(shop, "jobs.fifo") === 0);
  expect(shop.listWaiting().length).toBeGreaterThan(10);
  state.jobMs = 10;
  await deploy(fifoSteps.serviceSwitched);
  expect([countMessages(shop, "jobs.fifo"), countMessages(shop, "Failed.fifo")]).toEqual([0, 0]);
  await deploy(fifoSteps.moved);

  await expectProtection(shop, traffic);
  const jobs = new Set(shop.finished.map(({ job }) => job));
  for (const group of Map.groupBy(jobs, (job) => job % groupCount).values())
    expect(group).toEqual(group.toSorted((a, b) => a - b));
});

test("the construct's grants let both tasks start while DynamoDB is down", async () => {
  const shop = startShop("standard");
  await shop.deploy(standardSteps.moved);
  await sleep(2 * minuteMs);

  shop.aws.failService(regions.virginia, "dynamodb");
  await shop.restartTasks();
  await sleep(15_000);
  await shop.sendFromTask(regions.virginia, "api");
  await sleep(15_000);

  expect(shop.finished).toMatchObject([{ job: 0, region: regions.virginia }]);
});

async function buildBacklog({ state, listWaiting }: Shop): Promise<void> {
  state.jobMs = slowJobMs;
  await waitUntil("a backlog", () => listWaiting().length >= 30);
}

/** Checks that each job has run once, and that the second service takes over a new backlog. */
async function expectProtection(shop: Shop, traffic: Promise<void>): Promise<void> {
  const { aws, state, sent, finished, problems, listWaiting } = shop;
  const listRepeated = () =>
    finished.filter(({ job }, at) => at !== finished.findIndex((each) => each.job === job));
  await buildBacklog(shop);
  state.isOpen = false;
  await traffic;
  await shop.sendFromTask(regions.virginia);
  await sleep(5_000);
  expect(listRepeated()).toEqual([]);
  expect(finished.filter(({ region }) => region !== regions.virginia)).toEqual([]);
  // The sidecar reports an old queue that has the protected name and no bridge.
  expect(problems.filter((problem) => !/has the name of queue/.test(problem.message))).toEqual([]);

  const locate = (broker: "virginia" | "ohio") => ({
    broker,
    region: regions[broker],
    env: aws.environmentFor(regions[broker]),
  });
  const admin = await connectAdmin({
    network: "shop",
    brokers: [locate("virginia"), locate("ohio")],
  });
  aws.fail(regions.virginia, "error");
  state.jobMs = 10;
  expect(listWaiting().length).toBeGreaterThan(20);
  await admin.promote({ from: "virginia", to: "ohio" });
  await shop.sendFromTask(regions.ohio);
  await sleep(2 * minuteMs);

  expect(listWaiting()).toEqual([]);
  // Only the job that was running at the failure may repeat.
  expect(finished.length - sent.length).toBeLessThanOrEqual(1);
  const tenant = { DataType: "String", StringValue: "ada" };
  for (const { attributes } of finished) expect(attributes).toEqual({ tenant });
}

function countMessages({ aws }: Shop, name: string): number {
  const depth = aws.cloud.queues.depth(toArn(name));
  if (!depth) throw new Error(`There is no queue ${name}.`);
  return depth.visible + depth.inFlight + depth.delayed;
}

function toArn(name: string): string {
  return `arn:aws:sqs:${regions.virginia}:${accountId}:${name}`;
}
