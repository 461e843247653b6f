import { describe, expect, onTestFinished, test } from "vitest";
import { connect, type SendOptions, UnrecoverableError } from "../../client/index.ts";
import { createGateway } from "../../gateway/index.ts";
import { connectJms } from "../gateway/jms/jms-client.ts";
import { minuteMs } from "../support/durations.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import type { Call } from "../support/virtual-aws/sdk.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "./enforced-account.ts";
import { brokers, regions } from "./network.ts";
import type { Broker } from "./plan.ts";

const largeBody = "x".repeat(1_100_000);
const protectedNames = ["queue://sync", "queue://async", "topic://sync", "topic://async"];
const linked = prepare([{ destination: "queue://fast", direct: true }]);
const withStandby = prepare(
  [],
  protectedNames.map((destination) => ({
    destination,
    standby: { broker: "eu", mode: destination.split("//")[1] },
  })),
);

function prepare(sharedPolicies: object[], primaryPolicies: object[] = []) {
  return prepareNetwork({
    bestEffortFifoQueues: ["ledger.fifo"],
    defaults: {
      queues: ["jobs", "other", "fast", "ledger.fifo", "sync", "async", "ActiveMQ.DLQ"],
      topics: ["news", "news.fifo", "sync", "async"],
      destinationPolicies: sharedPolicies,
    },
    brokers: {
      us: { region: regions.us, largeMessages: true, destinationPolicies: primaryPolicies },
      eu: { region: regions.eu, largeMessages: true },
    },
    links: ["us <-> eu"],
  });
}

function isClientSend({ caller, operation, input }: Call): boolean {
  if (caller || !/^(SendMessage|Publish)/.test(operation)) return false;
  return /ingress|-q-|-t-/.test(input.QueueUrl ?? input.TopicArn);
}

function throwTimeout(): never {
  throw Object.assign(new Error("the response was lost"), { name: "TimeoutError" });
}

/** `onSend` runs before each send of a client. `apply` makes AWS accept one more copy of it. */
async function start({ stacks }: typeof linked, onSend: (apply: () => void, call: Call) => void) {
  function observe(call: Call): void {
    if (isClientSend(call)) onSend(() => void aws.perform(call), call);
  }
  const aws = await startVirtualNetwork(stacks, { observe });
  const problems: string[] = [];
  const common = {
    network: "shop",
    onProblem: ({ message }: Error) => void problems.push(message),
  };
  const us = await aws.connect("us", { ...common, clientID: "app" });
  const eu = await aws.connect("eu", { ...common, clientID: "app" });
  const admin = await aws.connectAdmin();

  /** Returns a list that grows with the ids that a broker's consumers receive. */
  async function collect(broker: Broker, names: string[]): Promise<string[]> {
    const connection = { us, eu }[broker];
    const ids: string[] = [];
    const handler = ({ id }: { id: string }): void => void ids.push(id);
    for (const name of names) {
      if (name.startsWith("topic://"))
        await connection.subscribeDurable(name, name.slice(8), handler);
      else await connection.consume(name, handler);
    }
    await connection.ready();
    await sleep(10_000);
    return ids;
  }

  function send(
    name: string,
    body: string | Uint8Array = "m",
    options: SendOptions = {},
  ): Promise<string> {
    return us[name.startsWith("topic://") ? "publish" : "send"](name, body, options);
  }
  return { aws, us, eu, admin, common, problems, locate: aws.locate, collect, send };
}

describe.for<[string, (apply: () => void) => void]>([
  ["before", (apply) => apply()],
  ["after", (apply) => void setTimeout(apply, 6_000)],
])("when a lost attempt arrives %s its retry", ([order, repeat]) => {
  test("each kind of send crosses a link once, with the id that the call returned", async ({
    skip,
  }) => {
    keepInCiIf(order === "after", skip);
    const { us, admin, collect, send } = await start(linked, repeat);
    const received = await collect("eu", [
      "jobs",
      "other",
      "ledger.fifo",
      "topic://news",
      "topic://news.fifo",
    ]);
    const id = await send("jobs");
    await sleep(10_000);
    const composite = await send("jobs,other");
    const batched = await Promise.all([
      send("jobs"),
      send("jobs"),
      send("jobs", ""),
      send("jobs", Uint8Array.of(0, 255)),
      send("jobs", largeBody),
      send("jobs", "m", { delayMs: minuteMs }),
      send("jobs", "m", { delayMs: 16 * minuteMs }),
      send("jobs", "m", { deduplicationId: "order-7" }),
      send("ledger.fifo"),
      send("topic://news"),
      send("topic://news", largeBody),
      send("topic://news", "m", { delayMs: minuteMs }),
      send("topic://news.fifo"),
    ]);
    for (const delayMs of [minuteMs, 16 * minuteMs])
      await us.cancelScheduled("queue://jobs", await send("jobs", "m", { delayMs }));
    await sleep(18 * minuteMs);
    expect(received.toSorted()).toEqual([id, composite, composite, ...batched].sort());
    const history = await admin.whyMessage({ id, destination: "queue://jobs" });
    expect(history.brokers.map(({ findings }) => findings.length > 0)).toEqual([true, true]);
  });

  test("a local queue gets one copy, and a local subscriber two with one id", async () => {
    const { collect, send } = await start(linked, repeat);
    const received = await collect("us", ["jobs", "topic://news"]);
    const [sent, published] = [await send("jobs"), await send("topic://news")];
    await sleep(2 * minuteMs);
    expect(received.toSorted()).toEqual([sent, published, published].sort());
  });

  test("a request and a gateway's send are each handled once", async () => {
    const { us, eu, common, locate } = await start(linked, repeat);
    const handled: string[] = [];
    let replyId: string | undefined;
    await eu.consume("jobs", async (message) => {
      handled.push(message.text);
      if (message.replyTo) replyId = await eu.reply(message, "done");
    });
    await eu.ready();
    const reply = await us.request("jobs", "request");
    const gateway = await createGateway({ ...common, ...locate("us"), port: 0 });
    onTestFinished(gateway.close);
    const client = await connectJms(gateway.port);
    const producer = await client.createProducer("queue://jobs");
    await producer.send({ body: "AMQP", durable: true });
    await client.close();
    await sleep(2 * minuteMs);
    expect([handled, reply.id]).toEqual([["request", "AMQP"], replyId]);
  });

  test("a promotion recovers each waiting message once, and no consumed one", async ({ skip }) => {
    keepInCiIf(order === "after", skip);
    const { aws, us, admin, common, locate, collect, send } = await start(withStandby, repeat);
    const consumed = await collect("us", protectedNames);
    await sleep(2 * minuteMs);
    const early = await Promise.all(protectedNames.map((name) => send(name)));
    await sleep(2 * minuteMs);
    expect(new Set(consumed)).toEqual(new Set(early));
    await us.close();
    const producer = await connect({ ...common, ...locate("us") });
    const waiting = await Promise.all(
      ["sync", "async"].flatMap((name) => [producer.send(name, "m"), producer.publish(name, "m")]),
    );
    await producer.close();
    await sleep(2 * minuteMs);
    aws.fail(regions.us, "error");
    await admin.promote({ from: "us", to: "eu" });
    const recovered = await collect("eu", protectedNames);
    await sleep(3 * minuteMs);
    expect(recovered.toSorted()).toEqual(waiting.toSorted());
  });
});

test("a direct send and its fallback have the id that the call returned", async () => {
  let losesResponses = false;
  const { collect, send } = await start(linked, (apply, { input }) => {
    if (!losesResponses || !input.QueueUrl.endsWith("fast")) return;
    apply();
    throwTimeout();
  });
  const received = await collect("eu", ["fast"]);
  const confirmed = await send("fast");
  losesResponses = true;
  const inDoubt = await send("fast");
  await sleep(minuteMs);
  expect(received).toEqual([confirmed, inDoubt, inDoubt]);
});

test("a failover keeps the id, even if it uploads the body again", async () => {
  const { common, locate, problems, collect } = await start(linked, (apply, { region }) => {
    if (region !== regions.us) return;
    apply();
    throwTimeout();
  });
  const received = await collect("eu", ["jobs", "topic://news"]);
  for (const [method, name, body] of [
    ["send", "jobs", "m"],
    ["send", "jobs", largeBody],
    ["publish", "news", "m"],
  ] as const) {
    const connection = await connect({ ...common, brokers: brokers.map(locate), randomize: false });
    const id = await connection[method](name, body);
    await connection.close();
    await sleep(10_000);
    expect(received.splice(0)).toEqual([id, id]);
    expect(problems.splice(0)).toContainEqual(expect.stringContaining("a copy with the same id"));
  }
});

test("each subscriber that fails on one publish gets its own dead letter", async () => {
  const { us, collect, send } = await start(linked, () => {});
  for (const name of ["a", "b"])
    await us.subscribeDurable("news", name, () => {
      throw new UnrecoverableError("invalid");
    });
  const deadLetters = await collect("us", ["ActiveMQ.DLQ"]);
  await send("topic://news");
  await sleep(minuteMs);
  expect(deadLetters).toHaveLength(2);
});
