import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { type Client, connect } from "../../../client/index.ts";
import { type LocalHandler, type LocalNetwork, startNetwork } from "../../../local/index.ts";
import { longWait } from "../../support/eventually.ts";
import { bundleGuideHandler } from "./guide-bundles.ts";

const plain = "test/local/handlers/plain.mjs";
const lines: string[] = [];
let network: LocalNetwork;
let us: Client;
let brokerOutput: ReturnType<typeof vi.spyOn>;

beforeAll(async () => {
  vi.stubEnv("AWS_PROFILE", "production");
  vi.stubEnv("AWS_ENDPOINT_URL", undefined);
  brokerOutput = vi.spyOn(process.stdout, "write");
  const at = (destination: string, options: Partial<LocalHandler>) => ({
    broker: "eu",
    destination,
    module: plain,
    ...options,
  });
  const [billing, checkout, checkoutModule] = await Promise.all([
    bundleGuideHandler("bill", "cjs"),
    bundleGuideHandler("checkout", "cjs"),
    bundleGuideHandler("checkout", "esm"),
  ]);
  network = await startNetwork(
    {
      network: "shop",
      bestEffortFifoQueues: ["jobs.fifo"],
      brokers: {
        us: { region: "us-east-1", queues: ["jobs.fifo"], topics: ["news", "prices"] },
        eu: {
          region: "eu-west-1",
          queues: ["jobs.fifo"],
          consumers: [{ destination: "topic://prices", clientID: "app", subscriptionName: "all" }],
          destinationPolicies: [
            { destination: "queue://>", visibilityTimeoutSeconds: 6 },
            {
              destination: "queue://videos",
              redeliveryPolicy: { maximumRedeliveries: 1, initialRedeliveryDelay: 0 },
            },
          ],
        },
      },
      links: ["us <-> eu"],
    },
    {
      subscriptionGraceSeconds: 0,
      onHandlerOutput: (line) => lines.push(line),
      handlers: [
        at("jobs", { timeoutSeconds: 4 }),
        at("crashes", { timeoutSeconds: 4, batchSize: 1 }),
        at("jobs.fifo", { timeoutSeconds: 4 }),
        at("slow", { timeoutSeconds: 900 }),
        at("environment", { export: "describeEnvironment", environment: { STAGE: "test" } }),
        at("orders.new", { module: billing }),
        at("checkout.commonjs", { module: checkout }),
        at("checkout.esm", { module: checkoutModule }),
        at("videos", { module: "test/local/handlers/middleware.mjs", export: "transcode" }),
        at("subscription://app:all", {
          module: "test/local/handlers/middleware.mjs",
          export: "archive",
          timeoutSeconds: 60,
          batchSize: 50,
          maxBatchingWindowSeconds: 2,
        }),
        at("topic://news", { module: "test/local/handlers/middleware.mjs", timeoutSeconds: 60 }),
      ],
    },
  );
  vi.unstubAllEnvs();
  expect(await network.waitForRouting(120_000)).toEqual([]);
  us = await connect({ network: "shop", broker: "us", env: network.environmentFor("us-east-1") });
});

afterAll(async () => {
  await us?.close();
  await network?.stop();
});

const waitForLine = (line: string) => vi.waitUntil(() => lines.includes(line), longWait);

describe.concurrent("a handler", () => {
  test("gets only its failed messages again", async () => {
    await Promise.all(["good", "fail"].map((body) => us.send("jobs", body)));
    await waitForLine("fail 2");
    expect(lines.filter((line) => line.startsWith("good"))).toEqual(["good 1"]);
  });

  test("gets a message again after an error, an exit and a timeout", async () => {
    const bodies = ["throw", "exit", "spin"];
    for (const body of bodies) await us.send("crashes", body);
    for (const body of bodies) await waitForLine(`${body} 2`);
    expect(network.failures().map(({ error }) => String(error))).toEqual(
      expect.arrayContaining([
        "Error: out of stock",
        "Error: the handler exited with code 3",
        expect.stringContaining("timed out after 4 seconds"),
      ]),
    );
    expect(lines).toContain(`${plain}#handler failed: out of stock`);
  });

  test("keeps a FIFO group in order across a failure", async () => {
    for (const body of ["#1", "#2 fail", "#3"]) await us.send("jobs.fifo", body, { groupId: "a" });
    await waitForLine("#3 1");
    expect(lines.filter((line) => line.startsWith("#"))).toEqual([
      "#1 1",
      "#2 fail 1",
      "#2 fail 2",
      "#3 1",
    ]);
  });

  test("has its broker's environment, and no way to AWS", async () => {
    await us.send("environment", "?");
    const line = await vi.waitUntil(() => lines.find((each) => each.startsWith("{")), longWait);
    expect(JSON.parse(line)).toEqual({
      SPANMQ_BROKER: "eu",
      AWS_REGION: "eu-west-1",
      AWS_ENDPOINT_URL: network.endpoints.lambda,
      STAGE: "test",
    });
  });

  test.for(["commonjs", "esm"])("from the Lambda guide runs as a bundle in %s", async (format) => {
    await us.send(`checkout.${format}`, JSON.stringify({ id: format, amount: 25 }));
    await vi.waitUntil(() => lines.includes(`billed 25 for ${format}`), longWait);
  });

  test("with the middleware leaves the reason in its dead letters", async () => {
    const env = network.environmentFor("eu-west-1");
    const eu = await connect({ network: "shop", broker: "eu", env });
    const causes: Record<string, unknown> = {};
    await eu.consume("ActiveMQ.DLQ", ({ text, properties }) => {
      causes[text] = properties.dlqDeliveryFailureCause;
    });
    for (const body of ["crash", "later"]) await eu.send("videos", body);
    await vi.waitUntil(() => causes.crash && causes.later, longWait).finally(() => eu.close());
    expect(causes).toEqual({
      crash: expect.stringContaining("delivery 2 failed with Error: ffmpeg exited with 137"),
      later: expect.stringContaining("delivery 2 was postponed"),
    });
  });

  test("on a durable subscription gets another broker's messages in batches", async () => {
    const batches: string[][] = [];
    await us.consume("archived", (message) => void batches.push(message.json()));
    const prices = Array.from({ length: 30 }, (_, index) => `price ${index}`);
    await Promise.all(prices.map((price) => us.publish("prices", price)));
    await vi.waitUntil(() => batches.flat().length >= prices.length, longWait);
    expect(batches.flat().sort()).toEqual(prices.sort());
    expect(batches.length).toBeLessThan(prices.length);
  });

  test("on a topic uses connect, the middleware and once without arguments", async () => {
    const results: unknown[] = [];
    await us.consume("results", (message) => void results.push(message.json()));
    await us.publish("news", "sale", { subject: "Today" });
    await vi.waitUntil(() => results.length > 0, longWait);
    expect(results).toEqual([{ text: "sale", subject: "Today", brokerPath: ["us"] }]);
  });
});

test("a drill ends a running handler, which gets its message again after the restore", async () => {
  await us.send("slow", "hang");
  await waitForLine("hang 1");
  network.fail("eu");
  await waitForLine(`${plain}#handler failed: a drill has stopped the functions in eu-west-1`);
  network.restore("eu");
  await waitForLine("hang 2");
  expect(lines.filter((line) => line.startsWith("hang"))).toHaveLength(2);
});

test("the brokers have printed no logs or metrics", () => {
  expect(
    brokerOutput.mock.calls.filter(([chunk]: unknown[]) => String(chunk).startsWith('{"')),
  ).toEqual([]);
});
