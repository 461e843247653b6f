import { expect, onTestFinished, test } from "vitest";
import { connect, createHandler } from "../../client/index.ts";
import { buildArn, type HandlerModule } from "../../local/resources/resource-type.ts";
import type { Stack } from "../../local/template/template.ts";
import { minuteMs } from "../support/durations.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { addFunction, synthesiseBroker } from "./cdk-app.ts";
import { getAddresses, regions } from "./network.ts";

const stackName = "spanmq-shop-us";

interface App {
  readonly queues: readonly (string | object)[];
  /** The queue to which the function `checkout` sends. */
  readonly sendsTo?: string;
  /** The queues of the function `bill`. */
  readonly consumes?: readonly string[];
}

/** A broker without links creates no queue on first use, so it dead-letters their messages. */
function describeApp({ queues, sendsTo, consumes = [] }: App) {
  return synthesiseBroker({ queues }, (stack) => {
    if (sendsTo) stack.queue(sendsTo).addProducer(addFunction(stack, "checkout", { TO: sendsTo }));
    const bill = consumes.length > 0 && addFunction(stack, "bill");
    for (const name of consumes)
      if (bill) stack.queue(name).addConsumer(bill, { countsFailures: true });
  });
}

const queues = ["orders", "purchases"];
const original = describeApp({ queues: ["orders"], sendsTo: "orders" });
const added = describeApp({ queues, sendsTo: "purchases" });

/** Invokes `checkout` every five seconds. Storing the configuration takes 20 seconds longer. */
async function start(first: Stack) {
  const accepted: string[] = [];
  const handled: string[] = [];
  const handle = ({ text }: { text: string }) => void handled.push(text);
  const modules: Record<string, HandlerModule> = {
    bill: { create: (env) => createHandler(handle, { env }) as never },
    checkout: {
      async create(env) {
        const connection = await connect({ env });
        return (text) => connection.send(String(env.TO), text as string);
      },
    },
  };
  const checkout = buildArn("lambda", regions.us, "function:checkout");
  let count = 0;
  let isSending = true;
  async function order(): Promise<void> {
    const text = `order-${count++}`;
    if (isSending)
      await aws.invoke(checkout, text).then(
        () => accepted.push(text),
        () => {},
      );
  }

  /** Sends an order before each step, too. `failsAt` gets each step's logical id. */
  function deploy(stack: Stack, failsAt: (id: string) => boolean = () => false): Promise<void> {
    return aws.deploy(stack, modules, async (id) => {
      if (stack.template.Resources[id]?.Type === "Custom::SpanMQBroker") await sleep(20_000);
      await order();
      await sleep(100);
      if (failsAt(id)) throw new Error(`${id} has failed`);
    });
  }

  async function stopProducer(): Promise<void> {
    isSending = false;
    await sleep(10_000);
  }

  /** Consumes what waits in the queues that exist. */
  async function consume(...names: string[]): Promise<void> {
    const connection = await connect({ network: "shop", ...aws.locate("us") });
    for (const name of names.filter(hasQueue)) await connection.consume(name, handle);
    await sleep(30_000);
    await connection.close();
  }

  function hasQueue(name: string): boolean {
    const addresses = getAddresses("us");
    return aws.cloud.queues.exists(addresses.queueArn(addresses.queue(name)));
  }

  async function expectEachOrderOnce({ allowsDeadLetters = false } = {}): Promise<void> {
    const admin = await aws.connectAdmin();
    const letters = await admin.listDeadLetters({ broker: "us", limit: 100 });
    const dead = letters.map(({ message }) => message?.text);
    if (!allowsDeadLetters) expect(dead).toEqual([]);
    expect(accepted.length).toBeGreaterThan(0);
    expect([...handled, ...dead].toSorted()).toEqual(accepted.toSorted());
  }

  const options = { depthLag: { depthLagMs: minuteMs }, instantCalls: true, settleMs: 0 };
  const aws = await startVirtualNetwork([first], { ...options, applications: modules });
  const timer = setInterval(order, 5_000);
  onTestFinished(() => clearInterval(timer));
  await sleep(20_000);
  return { aws, deploy, stopProducer, consume, hasQueue, expectEachOrderOnce };
}

test("adding a queue and its producer dead-letters nothing", async () => {
  const world = await start(original);
  await world.deploy(added);
  await sleep(10_000);
  await world.stopProducer();
  await world.consume(...queues);
  await world.expectEachOrderOnce();
});

test("a refused rename in one step never starts the new producer", async () => {
  const world = await start(original);
  const renamed = describeApp({ queues: ["purchases"], sendsTo: "purchases" });
  await expect(world.deploy(renamed)).rejects.toThrow(/^this deployment .* not drained.*q-orders/);
  expect(world.hasQueue("purchases")).toBe(false);
  await world.stopProducer();
  await world.consume("orders");
  await world.expectEachOrderOnce();
});

/** The resources that the deployment of `added` changes. */
const steps = Object.entries(added.template.Resources)
  .filter(([id, now]) => JSON.stringify(now) !== JSON.stringify(original.template.Resources[id]))
  .map(([id]) => id);
const lastStep = "SpanMQGuard";

test.for(steps.filter((id) => id !== lastStep))(
  "a rollback from %s loses nothing",
  async (step, { skip }) => {
    keepInCiIf(
      step === steps.at(-2) || added.template.Resources[step]?.Type === "Custom::SpanMQBroker",
      skip,
    );
    const world = await start(original);
    await expect(world.deploy(added, (id) => id === step)).rejects.toThrow(`${step} has failed`);
    expect(world.hasQueue("purchases")).toBe(false);
    await world.stopProducer();
    await world.consume("orders");
    await world.expectEachOrderOnce();
  },
);

test("a rollback is refused once the producer has sent, and the manual's steps finish it", async () => {
  const world = await start(original);
  await expect(world.deploy(added, (id) => id === lastStep)).rejects.toThrow(
    /UPDATE_ROLLBACK_FAILED.*q-purchases/,
  );
  await expect(world.deploy(original)).rejects.toThrow("is in UPDATE_ROLLBACK_FAILED");
  await expect(world.aws.continueRollback(stackName)).rejects.toThrow(/q-purchases/);

  await world.stopProducer();
  await world.consume(...queues);
  await sleep(minuteMs);
  await world.aws.continueRollback(stackName);
  expect(world.hasQueue("purchases")).toBe(false);
  await world.expectEachOrderOnce();
  await world.deploy(added);
});

test("a rollback removes a queue whose consumer keeps up, and keeps the later orders", async () => {
  const world = await start(original);
  const withConsumer = describeApp({ queues, sendsTo: "purchases", consumes: ["purchases"] });
  await expect(world.deploy(withConsumer, (id) => id === lastStep)).rejects.toThrow(
    `${lastStep} has failed`,
  );
  expect(world.hasQueue("purchases")).toBe(false);
  await world.stopProducer();
  await world.consume("orders");
  await world.expectEachOrderOnce({ allowsDeadLetters: true });
});

test("a queue is renamed under traffic with the manual's steps", async () => {
  const world = await start(
    describeApp({ queues: ["orders"], sendsTo: "orders", consumes: ["orders"] }),
  );
  const sendsTo = "purchases";
  await world.deploy(describeApp({ queues, sendsTo: "orders", consumes: queues }));
  await world.deploy(describeApp({ queues, sendsTo, consumes: queues }));
  await world.deploy(
    describeApp({
      queues: [{ name: "orders", removed: true }, sendsTo],
      sendsTo,
      consumes: queues,
    }),
  );
  await sleep(minuteMs);
  await world.deploy(describeApp({ queues: [sendsTo], sendsTo, consumes: [sendsTo] }));
  expect(world.hasQueue("orders")).toBe(false);
  await world.stopProducer();
  await world.expectEachOrderOnce();
});

test("a deployment refuses a name that was created on first use, until it adopts it", async () => {
  const autoCreateDestinations = ["queue://>"];
  const declare = (broker: object) =>
    synthesiseBroker({ queues, autoCreateDestinations, ...broker }, (stack) =>
      stack.queue("purchases").addProducer(addFunction(stack, "checkout", { TO: "purchases" })),
    );
  const world = await start(
    synthesiseBroker({ queues: ["orders"], autoCreateDestinations }, (stack) =>
      stack.queue("orders").addProducer(addFunction(stack, "checkout", { TO: "purchases" })),
    ),
  );
  await expect(world.deploy(declare({}))).rejects.toThrow(
    '"adoptedDestinations": ["queue://purchases"]',
  );
  await world.deploy(declare({ adoptedDestinations: ["queue://purchases"] }));
  await world.stopProducer();
  await world.consume("purchases");
  await world.expectEachOrderOnce();
});
