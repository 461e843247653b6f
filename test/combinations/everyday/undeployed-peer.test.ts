// A peer can forward to a new destination before the stack that declares it is deployed.
import { beforeEach, expect, test, vi } from "vitest";
import { connectAdmin } from "../../../admin/index.ts";
import { toFunctionArn } from "../../../local/resources/lambda.ts";
import type { Stack } from "../../../local/template/template.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "../enforced-account.ts";
import { regions } from "../network.ts";

interface Version {
  readonly link?: object;
  readonly us?: object;
  readonly eu?: object;
}

/** `old.fifo` gives the link its FIFO lane from the start. */
function describePair({ link, us, eu }: Version): readonly [Stack, Stack] {
  const { stacks } = prepareNetwork({
    defaults: { topics: ["old.fifo"] },
    bestEffortFifoQueues: ["news.a.fifo"],
    brokers: { us: { region: regions.us, ...us }, eu: { region: regions.eu, ...eu } },
    links: [{ link: "us <-> eu", ...link }],
  });
  const find = (region: string) => stacks.find((stack) => stack.region === region) as Stack;
  return [find(regions.us), find(regions.eu)];
}

function include(destination: string): object {
  return { staticallyIncludedDestinations: [destination] };
}

async function start(version: Version) {
  const aws = await startVirtualNetwork(describePair(version), { instantCalls: true });
  const brokers = [{ broker: "eu", region: regions.eu, env: aws.environmentFor(regions.eu) }];
  const admin = await connectAdmin({ network: "shop", brokers });
  async function listDeadLetters(): Promise<unknown[]> {
    return (await admin.listDeadLetters({ broker: "eu" })).map(({ reason }) => reason);
  }
  async function sendTwo(destination: string): Promise<void> {
    const us = await aws.connect("us");
    const options = destination.endsWith(".fifo") ? { groupId: "group" } : {};
    for (const text of ["first", "second"])
      await us[destination.startsWith("topic") ? "publish" : "send"](destination, text, options);
  }
  return { aws, listDeadLetters, sendTwo };
}

// Synthesis warns about each static wildcard.
beforeEach(() => void vi.spyOn(console, "error").mockImplementation(() => {}));

const fifoTopic = { topics: ["news.a.fifo"] };
const noAutoCreate = { autoCreateDestinations: [] };

test("a wildcard subscriber gets a new FIFO topic's first events in order", async () => {
  const { aws, listDeadLetters, sendTwo } = await start({});
  const received: string[] = [];
  await (await aws.connect("eu")).subscribe("news.>", ({ text }) => void received.push(text));
  const [us, eu] = describePair({ us: fifoTopic, eu: fifoTopic });

  await aws.deployNetwork([us]);
  await sendTwo("topic://news.a.fifo");
  await sleep(20 * minuteMs);
  await aws.deployNetwork([eu]);
  await sleep(3 * minuteMs);

  expect(await listDeadLetters()).toEqual([]);
  expect(received).toEqual(["first", "second"]);
});

test.for([
  ["a FIFO queue", "queue://news.a.fifo", {}],
  ["a queue that only the sender may create", "queue://news.a", noAutoCreate],
] as const)(
  "the messages of %s wait behind a static wildcard",
  async ([, queue, broker], { skip }) => {
    keepInCiIf(broker === noAutoCreate, skip);
    const link = include("queue://news.>");
    const { aws, listDeadLetters, sendTwo } = await start({ link, eu: broker });
    const queues = [queue.replace("queue://", "")];
    const [us, eu] = describePair({ link, us: { queues }, eu: { ...broker, queues } });

    await aws.deployNetwork([us]);
    await sendTwo(queue);
    await sleep(5 * minuteMs);
    await aws.deployNetwork([eu]);
    const received: string[] = [];
    await (await aws.connect("eu")).consume(queue, ({ text }) => void received.push(text));
    await sleep(3 * minuteMs);

    expect(await listDeadLetters()).toEqual([]);
    expect(received.toSorted()).toEqual(["first", "second"]);
  },
);

test("a large body waits with its message", async () => {
  const large = { largeMessages: true };
  const { aws, listDeadLetters } = await start({ us: large, eu: large });
  const lengths: number[] = [];
  await (await aws.connect("eu")).subscribe("news.>", ({ text }) => void lengths.push(text.length));
  const next = { ...large, ...fifoTopic };
  const [us, eu] = describePair({ us: next, eu: next });

  await aws.deployNetwork([us]);
  const publisher = await aws.connect("us");
  await publisher.publish("news.a.fifo", "x".repeat(2_000_000), { groupId: "group" });
  await sleep(5 * minuteMs);
  expect(lengths).toEqual([]);
  await aws.deployNetwork([eu]);
  await sleep(3 * minuteMs);

  expect(await listDeadLetters()).toEqual([]);
  expect(lengths).toEqual([2_000_000]);
});

test("a promotion that moves a home does not wait for the standby's deployment", async () => {
  const link = { standby: "sync" };
  const homed = {
    queues: ["homed.fifo"],
    destinationPolicies: [{ destination: "queue://homed.fifo", home: "us" }],
  };
  const { aws, listDeadLetters, sendTwo } = await start({ link, us: homed, eu: homed });
  const [admin, standby] = [await aws.connectAdmin(), await aws.connect("eu")];
  const received: string[] = [];
  const events: string[] = [];
  await standby.subscribe("news.>", ({ text }) => void events.push(text));
  await standby.consume("homed.fifo", ({ text }) => void received.push(text));
  const next = { ...homed, ...fifoTopic };
  const [us, eu] = describePair({ link, us: next, eu: next });
  await aws.deployNetwork([us]);
  await sendTwo("topic://news.a.fifo");
  await sleep(3 * minuteMs);

  aws.fail(regions.us, "error");
  await admin.promote({ from: "us", to: "eu", all: true, timeoutMs: 4 * minuteMs });
  await standby.send("homed.fifo", "new", { groupId: "group" });
  await sleep(minuteMs);

  expect(received).toEqual(["new"]);
  expect(await listDeadLetters()).toEqual(["not-creatable", "not-creatable"]);

  await aws.deployNetwork([eu]);
  await admin.redrive({ broker: "eu" });
  await sleep(minuteMs);
  expect(events.toSorted()).toEqual(["first", "second"]);
});

test("a message waits while its broker has stored only probes that are older", async () => {
  const link = include("topic://news.>");
  const { aws, listDeadLetters, sendTwo } = await start({ link });
  const [us] = describePair({ link, us: fifoTopic, eu: fifoTopic });

  aws.concurrencyLimits.set(toFunctionArn("spanmq-shop-eu-control", regions.eu), 0);
  await aws.deployNetwork([us]);
  await sendTwo("topic://news.a.fifo");
  await sleep(3 * minuteMs);

  expect(await listDeadLetters()).toEqual([]);
});

test("a FIFO topic's events become dead letters at a broker that will not declare it", async () => {
  const { listDeadLetters, sendTwo } = await start({
    link: include("topic://news.>"),
    us: fifoTopic,
  });

  await sendTwo("topic://news.a.fifo");
  await sleep(3 * minuteMs);

  expect(await listDeadLetters()).toEqual(["not-creatable", "not-creatable"]);
});
