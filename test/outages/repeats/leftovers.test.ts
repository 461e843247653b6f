// Messages that SQS hides at the old primary while a promotion ends.

import { describe, expect, onTestFinished, test } from "vitest";
import { type Handler, type SendOptions, UnrecoverableError } from "../../../client/index.ts";
import { gatewayFields } from "../../../client/internal.ts";
import { onFirstUse } from "../../../core/on-first-use.ts";
import { createGateway } from "../../../gateway/index.ts";
import { createSqsEndpoint } from "../../../sidecar/endpoint.ts";
import { prepareNetwork } from "../../combinations/enforced-account.ts";
import { getAddresses } from "../../combinations/network.ts";
import { skip as skipTime } from "../../compat/upgrade/account.ts";
import { dayMs, minuteMs } from "../../support/durations.ts";
import { keepInCiIf, runsReleaseTests } from "../../support/release-only.ts";
import { aFunction, aHandlerModule, toModules } from "../../support/virtual-aws/applications.ts";
import { createAwsError } from "../../support/virtual-aws/messaging.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Input } from "../../support/virtual-aws/tables.ts";
import { sessions } from "../jms/sessions.ts";
import { createBodies, pair, regions, startWorld, threeRegions } from "./world.ts";

/** Functions read `orders` and `billing`, and sidecars `polled`. Nothing is FIFO, so an end has no other wait. */
function defineStandardOnly(settings = {}) {
  const functions = ["us", "eu"].flatMap((broker) =>
    ["orders", "billing"].map((queue) => aFunction(broker, `app-${broker}-${queue}`, queue)),
  );
  const consumers = [{ destination: "polled", sqsEndpoint: true }];
  const input = {
    defaults: {
      queues: ["orders", "jobs", "polled"],
      topics: ["events"],
      destinationPolicies: [
        {
          destination: "polled",
          visibilityTimeoutSeconds: 30,
          redeliveryPolicy: { maximumRedeliveries: 2 },
        },
      ],
    },
    subscriptions: { billing: { topic: "topic://events" } },
    brokers: {
      us: { region: regions.us, consumers, ...settings },
      eu: { region: regions.eu, consumers, ...settings },
    },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  return { ...prepareNetwork(input, functions, 60), functions };
}

const standardOnly = onFirstUse(defineStandardOnly);

/** The handlers postpone each body that starts with "postponed" once, until minute 12. */
async function start(network = standardOnly()) {
  const handled: string[] = [];
  const postponed = new Set<string>();
  const handle: Handler = ({ text }) => {
    if (!text.startsWith("postponed") || postponed.has(text)) return void handled.push(text);
    postponed.add(text);
    return { later: 12 * minuteMs };
  };
  const applications = toModules(network.functions, () => aHandlerModule(handle));
  const world = await startWorld(network, { applications });
  const dueAt = Date.now() + 12 * minuteMs;
  return {
    ...world,
    handle,
    listHandled: () => handled.toSorted(),
    waitUntilDue: () => sleep(dueAt + 2 * minuteMs - Date.now()),

    /** Returns the minutes that the command took. */
    async end(command = () => world.admin.endPromotion(pair) as Promise<unknown>) {
      const startedAt = Date.now();
      await command();
      return (Date.now() - startedAt) / minuteMs;
    },

    /** Leaves a postponed message at `us` that `eu` never gets a copy of. */
    async sendUncopied(): Promise<void> {
      world.aws.interfere(({ region, input }) =>
        region === regions.eu && /journal/.test(input.QueueUrl ?? "")
          ? { Successful: [] }
          : undefined,
      );
      await world.us.send("orders", "postponed");
      await sleep(5_000);
      world.aws.interfere();
    },
  };
}

test.for(["end", "planned failback"])(
  "a quick %s repeats no postponed or delayed message, although a producer stays",
  async (command) => {
    const { admin, us, eu, handle, loseAndRestore, end, waitUntilDue, listHandled } = await start();
    for (const connection of [us, eu]) await connection.consume("jobs", handle);
    const sent = [
      "postponed order",
      "postponed job",
      "postponed event",
      "delayed",
      "delayed event",
    ];
    await us.send("orders", "postponed order");
    await us.send("jobs", "postponed job");
    await us.publish("events", "postponed event");
    await us.send("orders", "delayed", { delayMs: 12 * minuteMs });
    await us.publish("events", "delayed event", { delayMs: 12 * minuteMs });
    await loseAndRestore();
    const producing = setInterval(() => {
      const text = `new ${sent.length}`;
      sent.push(text);
      void us.send("orders", text);
    }, 5_000);

    const minutes = await end(
      command === "end" ? undefined : () => admin.promote({ from: "eu", to: "us", planned: true }),
    );

    clearInterval(producing);
    await waitUntilDue();
    expect(listHandled()).toEqual(sent.toSorted());
    expect(minutes).toBeLessThan(command === "end" ? 5 : 7);
  },
);

test("a leftover waits for a link that rejects it, instead of running again", async () => {
  const { aws, us, loseAndRestore, end, waitUntilDue, listHandled } = await start();
  await us.send("orders", "postponed");
  await loseAndRestore();
  await end();
  // Probes still pass, so the link's breaker is closed.
  aws.interfere(({ caller, region, input }) =>
    caller?.endsWith("us-dispatch") &&
    region === regions.eu &&
    JSON.stringify(input).includes('"postponed"')
      ? createAwsError("AccessDenied", "not now")
      : undefined,
  );
  await waitUntilDue();
  aws.interfere();
  await sleep(3 * minuteMs);

  expect(listHandled()).toEqual(["postponed"]);
});

test.runIf(runsReleaseTests)(
  "an unrouted message that SQS hides runs once, whenever it is due",
  async () => {
    const { aws, us, stop, resume, loseAndRestore, end, listHandled } = await start();
    stop("us", ["dispatch"]);
    for (const minutes of [0, 10, 25])
      await us.send("orders", `in ${minutes}`, { delayMs: minutes * minuteMs });
    const { queueUrl, ingressQueue } = getAddresses("us");
    const input = {
      QueueUrl: queueUrl(ingressQueue),
      MaxNumberOfMessages: 10,
      VisibilityTimeout: 480,
    };
    aws.perform({ service: "sqs", operation: "ReceiveMessage", region: regions.us, input });
    resume();
    await loseAndRestore();

    expect(await end()).toBeLessThan(5);

    await sleep(23 * minuteMs);
    expect(listHandled()).toEqual(["in 0", "in 10", "in 25"]);
  },
);

test("a producer's wrong clock makes no leftover repeat, and no new event wait", async () => {
  const { admin, us, loseAndRestore, end, waitUntilDue, listHandled } = await start();
  const stamp = (timestamp: number) => ({ [gatewayFields]: { timestamp } }) as SendOptions;
  const startedAt = Date.now();
  await us.send("orders", "postponed", stamp(startedAt + 10 * minuteMs));
  await loseAndRestore();
  await end();
  await waitUntilDue();
  await skipTime(dayMs);

  await admin.stopLink("us:us-eu");
  await us.publish("events", "stamped", stamp(startedAt));

  await sleep(minuteMs);
  expect(listHandled()).toEqual(["postponed", "stamped"]);
});

test("an end waits for a message that an unknown consumer has hidden", async () => {
  const { aws, loseAndRestore, end } = await start();
  const { queueUrl, prefix } = getAddresses("us");
  const QueueUrl = queueUrl(`${prefix}q-jobs`);
  const call = { service: "sqs", region: regions.us };
  aws.perform({ ...call, operation: "SendMessage", input: { QueueUrl, MessageBody: "job" } });
  aws.perform({
    ...call,
    operation: "ReceiveMessage",
    input: { QueueUrl, VisibilityTimeout: 3_600 },
  });
  await loseAndRestore();

  await expect(end()).rejects.toThrow("1 of queue://jobs (SQS hides 1)");
});

test.for(["us", "eu"] as const)(
  "a scheduled leftover can be cancelled at %s after the end",
  async (broker, { skip }) => {
    keepInCiIf(broker === "us", skip);
    const world = await start();
    const { us, loseAndRestore, end, waitUntilDue, listHandled } = world;
    const delayMs = 12 * minuteMs;
    const id = await us.send("orders", "cancelled", { delayMs });
    await us.send("orders", "kept", { delayMs });
    await loseAndRestore();
    await end();

    await world[broker].cancelScheduled("orders", id);

    await waitUntilDue();
    expect(listHandled()).toEqual(["kept"]);
  },
);

test.runIf(runsReleaseTests)("a leftover with a large body runs once", async () => {
  const { us, loseAndRestore, end, waitUntilDue, listHandled } = await start(
    defineStandardOnly({ largeMessages: true }),
  );
  const padding = " ".repeat(1_200_000);
  await us.send("orders", `postponed${padding}`);
  await us.send("orders", `delayed${padding}`, { delayMs: 12 * minuteMs });
  await loseAndRestore();

  expect(await end()).toBeLessThan(5);

  await waitUntilDue();
  expect(listHandled().map((text) => text.replace(padding, " in full"))).toEqual([
    "delayed in full",
    "postponed in full",
  ]);
});

test("recovered messages reach a third broker after the end", async () => {
  const { us, open, handle, loseAndRestore, end, waitUntilDue, listHandled } = await start(
    threeRegions(),
  );
  await (await open("ap")).consume("jobs", handle);
  const jobs = createBodies("job", 3);
  for (const text of jobs) await us.send("jobs", text, { delayMs: 12 * minuteMs });
  await loseAndRestore();
  await sleep(30_000);
  await us.send("jobs", "sent while demoted", { delayMs: 9 * minuteMs });

  expect(await end()).toBeLessThan(7);

  await waitUntilDue();
  expect(listHandled()).toEqual([...jobs, "sent while demoted"]);
});

test("a sidecar and a gateway return their leftovers", async () => {
  const { aws, us, eu, handle, loseAndRestore, end, waitUntilDue, listHandled } = await start();
  const options = { network: "shop", ...aws.locate("us"), onProblem() {} };
  const sidecar = await createSqsEndpoint({ ...options, origin: "http://127.0.0.1:9324" });
  const gateway = await createGateway({ ...options, port: 0, drainTimeoutMs: 0 });
  onTestFinished(async () => void (await Promise.all([sidecar.close(), gateway.close()])));
  const QueueUrl = "http://127.0.0.1:9324/000000000000/polled";
  const poll = async () =>
    ((await sidecar.call("ReceiveMessage", { QueueUrl, WaitTimeSeconds: 5 })).Messages as
      | Input[]
      | undefined) ?? [];
  await us.send("polled", "polled");
  const ReceiptHandle = (await poll())[0]?.ReceiptHandle;
  await sidecar.call("ChangeMessageVisibility", {
    QueueUrl,
    ReceiptHandle,
    VisibilityTimeout: 720,
  });
  const worker = await us.consume("jobs", handle);
  await us.send("jobs", "postponed job");
  await sleep(5_000);
  await worker.close();
  for (const queue of ["polled", "jobs"]) await eu.consume(queue, handle);
  await loseAndRestore();

  expect(await end()).toBeLessThan(5);

  const session = await sessions.AMQP(gateway.port, "app");
  const listDeliveries = await session.consume("queue://jobs");
  await waitUntilDue();
  expect([await poll(), listDeliveries()]).toEqual([[], []]);
  await sleep(minuteMs);
  expect(listHandled()).toEqual(["polled", "postponed job"]);
});

test.runIf(runsReleaseTests)(
  "a sidecar that starts while the table is down returns a leftover",
  async () => {
    const { aws, eu, handle, loseAndRestore, end, waitUntilDue, listHandled } = await start();
    const origin = "http://127.0.0.1:9324";
    const QueueUrl = `${origin}/000000000000/polled`;
    async function startSidecar() {
      const brokers = ["us", "eu"].map(aws.locate);
      const options = { network: "shop", ...aws.locate("us"), brokers, origin, onProblem() {} };
      const sidecar = await createSqsEndpoint(options);
      onTestFinished(sidecar.close);
      return sidecar;
    }
    const delayed = { QueueUrl, MessageBody: "delayed", DelaySeconds: 720 };
    await (await startSidecar()).call("SendMessage", delayed);
    await eu.consume("polled", handle);
    await loseAndRestore();
    await end();
    await waitUntilDue();
    aws.failService(regions.us, "dynamodb");

    const sidecar = await startSidecar();
    const { Messages = [] } = await sidecar.call("ReceiveMessage", {
      QueueUrl,
      WaitTimeSeconds: 5,
    });

    expect([Messages, listHandled()]).toEqual([[], ["delayed"]]);
  },
);

test("a leftover that no consumer reads is not renewed into a new message", async () => {
  const { us, eu, handle, loseAndRestore, end, waitUntilDue, listHandled } = await start();
  const workers = await Promise.all([us, eu].map((each) => each.consume("jobs", handle)));
  await us.send("jobs", "postponed");
  await loseAndRestore();
  await end();
  await Promise.all(workers.map((worker) => worker.close()));
  await waitUntilDue();

  await skipTime(8 * dayMs);
  await sleep(10 * minuteMs);
  await us.consume("jobs", handle);
  await sleep(2 * minuteMs);

  expect(listHandled()).toEqual(["postponed"]);
});

test("a dead letter from before the promotion runs once after a redrive", async () => {
  const { admin, us, handle, loseAndRestore, end, listHandled } = await start();
  const failing = await us.consume("jobs", () => Promise.reject(new UnrecoverableError("no")));
  await us.send("jobs", "letter");
  await sleep(minuteMs);
  await failing.close();
  await loseAndRestore();
  await end();
  await us.consume("jobs", handle);

  for (const broker of ["us", "eu"]) await admin.redrive({ broker });

  await sleep(2 * minuteMs);
  expect(listHandled()).toEqual(["letter"]);
});

describe("a leftover without a copy", () => {
  test("runs once", async () => {
    const { sendUncopied, loseAndRestore, end, waitUntilDue, listHandled } = await start();
    await sendUncopied();
    await loseAndRestore();
    await end();
    expect(listHandled()).toEqual([]);

    await waitUntilDue();

    expect(listHandled()).toEqual(["postponed"]);
  });

  test.for(["lost standby", "stopped link"])(
    "waits for a %s, and status and why name the command that releases it",
    async (fault, { skip }) => {
      keepInCiIf(fault === "lost standby", skip);
      const { aws, admin, sendUncopied, loseAndRestore, end, waitUntilDue, listHandled } =
        await start();
      await sendUncopied();
      await loseAndRestore();
      await end();
      if (fault === "lost standby") aws.fail(regions.eu, "error");
      else await admin.stopLink("us:us-eu");
      await waitUntilDue();
      await sleep(minuteMs);

      const command =
        fault === "lost standby"
          ? ["promote", "--from", "eu", "--to", "us"]
          : ["link", "start", "us:us-eu"];
      const advice = expect.objectContaining({
        message: expect.stringContaining("from before the end of the promotion"),
        command,
      });
      const { routes } = await admin.why({ destination: "queue://orders", from: "us" });
      expect(routes.flatMap(({ causes }) => causes)).toContainEqual(advice);
      expect((await admin.status()).problems).toContainEqual(advice);
      expect(listHandled()).toEqual([]);
      if (fault === "lost standby") await admin.promote({ from: "eu", to: "us" });
      else await admin.startLink("us:us-eu");
      await sleep(2 * minuteMs);
      expect(listHandled()).toEqual(["postponed"]);
      expect((await admin.status()).problems).not.toContainEqual(advice);
    },
  );
});
