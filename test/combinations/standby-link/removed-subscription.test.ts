// Follows "Removing a subscription" in docs/operations/changing.md, while a client publishes.
import { expect, onTestFinished, test } from "vitest";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { prepareNetwork } from "../enforced-account.ts";
import { regions } from "../network.ts";
import type { Broker } from "../plan.ts";
import { pair, startNetwork } from "./new-standby.ts";

function describeNetwork(mail?: object) {
  const topic = "payments";
  return prepareNetwork({
    defaults: { topics: [topic] },
    subscriptions: { ledger: { topic }, ...(mail && { mail: { topic, ...mail } }) },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  });
}

const whole = describeNetwork({});
const removed = describeNetwork({ removed: true });
const narrowed = describeNetwork({ selector: "kind = 'refund'" });
const deleted = describeNetwork();

/** Deploys `next` while a client at `us` publishes every two seconds. */
async function changeUnderTraffic(next: typeof whole) {
  const world = await startNetwork(whole);
  async function collect(broker: Broker, queue: string) {
    const texts: string[] = [];
    const connection = await world.connect(broker);
    await connection.consume(queue, ({ text }) => void texts.push(text));
    return { texts, close: () => connection.close() };
  }
  const [ledger, mail] = [await collect("us", "ledger"), await collect("us", "mail")];
  const publisher = await world.connect("us");
  const sent: string[] = [];
  const timer = setInterval(() => {
    sent.push(`m${sent.length}`);
    void publisher.publish("payments", sent.at(-1) as string);
  }, 2_000);
  onTestFinished(() => clearInterval(timer));
  // The publisher has just read its configuration, and reads it again in half a minute.
  await sleep(32_000);
  await world.deploy(next);
  clearInterval(timer);
  await sleep(10_000);
  for (const client of [publisher, ledger, mail]) await client.close();
  expect(ledger.texts).toEqual(sent);
  expect(mail.texts.length).toBeLessThan(sent.length);

  return {
    ...world,
    collect,
    async promote() {
      const admin = await world.openAdmin();
      world.aws.fail(regions.us, "error");
      return admin.promote(pair);
    },
  };
}

test.for([
  ["a removal", removed],
  ["a narrowed selector", narrowed],
] as const)(
  "a promotion after %s sends nothing that the subscription left out",
  async ([, next], { skip }) => {
    keepInCiIf(next === narrowed, skip);
    const { promote, collect } = await changeUnderTraffic(next);
    const mail = await collect("eu", "mail");
    expect(await promote()).toMatchObject({ total: 0 });
    await sleep(minuteMs);
    expect(mail.texts).toEqual([]);
  },
);

test("a promotion just after the deletion does not wait for the queue", async () => {
  const { deploy, promote } = await changeUnderTraffic(removed);
  await deploy(deleted);
  const result = await promote();
  expect([result.total, result.warning]).toEqual([0, undefined]);
});

test("doctor stays quiet after the deletion, and a later promotion creates no queue", async () => {
  const { aws, deploy, openAdmin, promote } = await changeUnderTraffic(removed);
  await deploy(deleted);
  await sleep(15 * minuteMs);
  const { checks } = await (await openAdmin()).doctor({ timeoutMs: 5_000 });
  const standbys = checks.filter(({ kind }) => kind === "standby");
  expect(standbys.map(({ result }) => result)).toEqual(["ok", "ok"]);

  await promote();
  await sleep(minuteMs);
  expect([...aws.cloud.queues.arns()].filter((arn) => arn.includes("mail"))).toEqual([]);
});
