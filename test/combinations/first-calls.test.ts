// What a new program does first: it sends to a name without a scheme, or subscribes and publishes.

import { describe, expect, onTestFinished, test } from "vitest";
import { connect, transact } from "../../client/index.ts";
import { numbered } from "../client/fake-broker.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { regions } from "./network.ts";

const prepared = prepareNetwork({
  defaults: { queues: ["jobs.mark"], topics: ["prices", "news"] },
  brokers: {
    us: {
      region: regions.us,
      virtualDestinations: [{ compositeQueue: "news", forwardTo: ["topic://news"] }],
    },
    eu: { region: regions.eu },
  },
  links: ["us <-> eu"],
});

async function start(stacks = prepared.stacks) {
  const aws = await startVirtualNetwork(stacks, { tables: ["once"] });
  const texts: string[] = [];
  const collect = ({ text }: { text: string }) => void texts.push(text);
  return { aws, us: await aws.connect("us"), texts, collect };
}

describe("a name that is declared only as the other kind", () => {
  const refusal = (remedy: string) => ({
    code: "DESTINATION_NOT_FOUND",
    message: expect.stringContaining(remedy),
  });

  test("is refused by each way of sending, and creates nothing", async () => {
    const { aws, us } = await start();
    const queues = aws.cloud.queues.arns();
    const asQueue = refusal("call publish(), or write queue://prices");
    await expect(us.send("prices", "m")).rejects.toMatchObject(asQueue);
    await expect(us.send("jobs.mark, prices", "m")).rejects.toMatchObject(asQueue);
    await expect(us.request("prices", "m")).rejects.toMatchObject(asQueue);
    await expect(
      transact((tx) => tx.send("prices", "m"), { table: "once", connection: us }),
    ).rejects.toMatchObject(asQueue);
    await expect(us.publish("jobs.mark", "m", { deduplicationId: "d" })).rejects.toMatchObject(
      refusal("call send(), or write topic://jobs.mark"),
    );
    await sleep(10_000);
    const added = aws.cloud.queues.arns().filter((arn) => !queues.includes(arn));
    expect(added.filter((arn) => arn.includes("prices"))).toEqual([]);
  });

  test("is refused with only the grant to send", async () => {
    const { grant } = await startEnforcedAccount(prepared);
    const client = await grant("app", { send: ["topic://prices"] }).connect();
    onTestFinished(() => client.close());
    await expect(client.send("prices", "m")).rejects.toMatchObject(refusal("call publish()"));
  });

  test("is accepted once a consumer in the other region has created it", async () => {
    const { aws, us, texts, collect } = await start();
    await expect(us.send("prices", "early")).rejects.toThrow("call publish()");
    const eu = await aws.connect("eu");
    await eu.consume("prices", collect);
    await eu.ready();
    const body = Buffer.from("m0");
    const sending = us.send("prices", body);
    body.fill(0);
    await sending;
    await sleep(10_000);
    expect(texts).toEqual(["m0"]);
  });

  test("is accepted at the standby after a promotion", async () => {
    const { stacks } = prepareNetwork({
      defaults: { topics: ["prices"] },
      brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
      links: [{ link: "us <-> eu", standby: "sync" }],
    });
    const { aws, us, texts, collect } = await start(stacks);
    await us.consume("prices", () => {});
    await us.ready();
    await (await aws.connectAdmin()).promote({ from: "us", to: "eu", all: true });
    const eu = await aws.connect("eu");
    await eu.send("prices", "m");
    await eu.consume("prices", collect);
    await sleep(60_000);
    expect(texts).toEqual(["m"]);
  });

  test.for(["hangs", "is denied"])("is accepted if the look-up %s", async (fault) => {
    const { aws, us, texts, collect } = await start();
    const interference = fault === "hangs" ? "hangs" : new Error("AccessDenied");
    aws.interfere(({ operation, input }) =>
      operation === "GetItem" && /view.*prices/.test(JSON.stringify(input))
        ? interference
        : undefined,
    );
    await us.send("prices", "m");
    aws.interfere();
    await us.consume("prices", collect);
    await sleep(90_000);
    expect(texts).toEqual(["m"]);
  });

  test("is accepted with a scheme, or if a virtual destination forwards it", async () => {
    const { us, texts, collect } = await start();
    await us.subscribe("news", collect);
    await us.ready();
    await us.send("news", "forwarded");
    await us.send("queue://prices", "with a scheme");
    await us.consume("prices", collect);
    await sleep(10_000);
    expect(texts.sort()).toEqual(["forwarded", "with a scheme"]);
  });
});

test("a similar name reaches a wildcard, or a consumer that starts later", async () => {
  const { us, texts, collect } = await start();
  await us.send("jobs.mar", "first");
  await us.publish("price", "without subscribers");
  await us.consume("queue://jobs.>", collect);
  await us.ready();
  await us.send("jobs.mary", "second");
  await sleep(20_000);
  expect(texts.sort()).toEqual(["first", "second"]);
});

describe("a new subscriber", () => {
  test.for([
    ["prices", {}],
    ["prices", { selector: "shop = 1" }],
    ["topic://prices.>,topic://prices", {}],
    ["undeclared", {}],
  ] as const)("of %s with %j gets the next event", async ([topic, options]) => {
    const { aws, us, texts, collect } = await start();
    const publisher = await aws.connect("us");
    await us.subscribe(topic, collect, options);
    const name = topic === "undeclared" ? topic : "prices";
    await publisher.publish(name, "m", { properties: { shop: 1 } });
    await sleep(30_000);
    expect(texts).toEqual(["m"]);
  });

  test.for([false, true])(
    "gets it as the fortieth, with failover %s",
    async (hasFailover, { skip }) => {
      keepInCiIf(hasFailover, skip);
      const { aws, us, texts, collect } = await start();
      const { brokers } = aws;
      const client = hasFailover ? await connect({ network: "shop", brokers }) : us;
      onTestFinished(() => client.close());
      for (const _ of numbered(40)) await client.subscribe("prices", collect);
      await client.publish("prices", "m");
      await sleep(30_000);
      expect(texts).toHaveLength(40);
    },
  );

  test("that dispatch feeds gets the next event of a busy topic", async () => {
    const { grant } = await startEnforcedAccount(prepared);
    const topics = ["topic://prices"];
    const client = await grant("app", { send: topics, consume: topics }).connect();
    onTestFinished(() => client.close());
    const selector = "a + b > 1";
    const publish = (text: string) =>
      client.publish("prices", text, { properties: { a: 1, b: 1 } });
    await client.subscribe("prices", () => {}, { selector });
    await client.ready();
    const traffic = setInterval(() => void publish("other"), 100);
    const texts: string[] = [];
    for (const own of numbered(5)) {
      await sleep(1_300);
      await client.subscribe("prices", ({ text }) => void (text === own && texts.push(text)), {
        selector,
      });
      await publish(own);
    }
    clearInterval(traffic);
    await sleep(30_000);
    expect(texts).toEqual(numbered(5));
  });

  test("delays only a publish to its topic, and shares one wait with the others", async () => {
    const { aws, us, texts, collect } = await start();
    let reads = 0;
    aws.interfere(({ caller, operation, input }) => {
      const isRead = operation === "GetItem" && !caller?.endsWith("-control");
      if (isRead && JSON.stringify(input).includes(`"${us.id}"`)) reads += 1;
      return undefined;
    });
    await Promise.all(numbered(50).map(() => us.subscribe("news", () => {})));
    expect(reads).toBeGreaterThan(0);
    expect(reads).toBeLessThan(50);
    for (const _ of numbered(10)) await us.subscribe("prices", collect);
    reads = 0;
    await us.publish("news", "other");
    expect(reads).toBe(0);
    await us.publish("prices", "m");
    await sleep(30_000);
    expect(texts).toHaveLength(10);
  });

  test.for(["control", "the table"])("waits only once while %s is down", async (part, { skip }) => {
    keepInCiIf(part === "control", skip);
    const { aws, us, texts, collect } = await start();
    await us.subscribe("prices", () => {});
    await sleep(60_000);
    aws.interfere(({ caller, operation, input }) => {
      const isRead = operation === "GetItem" && JSON.stringify(input).includes(us.id);
      return (part === "control" ? caller?.endsWith("-control") : isRead) ? "hangs" : undefined;
    });
    const startedAt = Date.now();
    for (const _ of numbered(40)) await us.subscribe("prices", collect);
    expect(Math.floor((Date.now() - startedAt) / 1_000)).toBe(5);

    aws.interfere();
    await sleep(600_000);
    await us.subscribe("prices", collect);
    await us.publish("prices", "m");
    await sleep(30_000);
    expect(texts).toHaveLength(41);
  });
});
