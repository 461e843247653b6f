// A pair of brokers of an earlier release under traffic, whose primary `us` fails and returns.

import { expect, onTestFinished } from "vitest";
import type { Client, SpanMqError, SpanMqMessage } from "../../../client/index.ts";
import { hourMs, minuteMs } from "../../support/durations.ts";
import { aFunction, toModules } from "../../support/virtual-aws/applications.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { importFrom } from "../support/checkout.ts";
import { type Broker, brokers, regions } from "../support/queues.ts";
import type { ReleasedInput } from "../support/released-input.ts";
import { deployRelease, type StackFunctions, skip } from "./account.ts";
import { connectClient } from "./applications.ts";

export type PromotedNetwork = Awaited<ReturnType<typeof startPromotedNetwork>>;

export interface Workload {
  /** Added to the environment of the brokers' functions. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Functions read the queues in place of workers. Returns their library, after a deployment. */
  readonly getFunctionLibrary?: (deployed: string) => string;
  /** These consumers fail every fourth message until its retry is due. */
  readonly failing?: readonly Consumer[];
}

/** A retry outlasts the four hours in which an upgrade settles. */
const retryDelayMs = 8 * hourMs;
const longRetries = { maximumRedeliveries: 5, initialRedeliveryDelay: retryDelayMs };

const input: ReleasedInput = {
  network: "shop",
  defaults: {
    queues: ["orders", "books.fifo", "reminders", "renewals"],
    topics: ["prices"],
    destinationPolicies: [{ destination: "queue://books.fifo", home: "us" }],
  },
  subscriptions: { ledger: { topic: "prices" } },
  brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
  links: [{ link: "us <-> eu", standby: "sync" }],
};

const inputWithLongRetries: ReleasedInput = {
  ...input,
  defaults: { ...input.defaults, policy: { redeliveryPolicy: longRetries } },
};

const queues = ["orders", "books.fifo", "reminders", "renewals", "ledger"] as const;
type Consumer = (typeof queues)[number] | "durable";
const destinations = [...queues.map((name) => `queue://${name}`), "topic://prices"];
export const pair = { from: "us", to: "eu" };
const intervalMs = 15_000;
/** SQS delays a reminder, and the broker's table holds a renewal. */
const delaysMs = { reminders: minuteMs, renewals: 16 * minuteMs };

/** Deploys `checkout`, whose producers then send each consumer a number every 15 seconds. */
export async function startPromotedNetwork(checkout: string, workload: Workload = {}) {
  const { variables, getFunctionLibrary, failing = [] } = workload;
  const received = new Map([...queues, "durable" as const].map((name) => [name, [] as number[]]));
  const failedRuns = new Map<Consumer, number[]>();
  const sentAt: number[] = [];
  let repairedAt = Number.POSITIVE_INFINITY;
  const functions = getFunctionLibrary && declareFunctions(getFunctionLibrary, collect);
  const network = failing.length > 0 ? inputWithLongRetries : input;
  const account = await deployRelease(checkout, network, variables, functions);
  const { aws, grant } = account;
  const role = await grant(checkout, "app", { send: destinations, consume: destinations });
  const producers = {
    us: await connectClient(checkout, role, "us", "producer"),
    eu: await connectClient(checkout, role, "eu", "producer"),
  };
  const failures: unknown[] = [];
  let consumers: Client[] = [];
  let producersAt: Broker = "us";
  let subscriberAt: Broker = "us";

  function isTroubled(name: Consumer, number: number): boolean {
    return failing.includes(name) && number % 4 === 0;
  }

  function collect(name: Consumer): (message: SpanMqMessage) => void {
    return ({ text }) => {
      const number = Number(text);
      const worksAt = Math.min(repairedAt, (sentAt[number] ?? 0) + retryDelayMs);
      if (!isTroubled(name, number) || Date.now() >= worksAt)
        return void received.get(name)?.push(number);
      failedRuns.set(name, [...(failedRuns.get(name) ?? []), number]);
      throw new Error("planned failure");
    };
  }

  /** Only troubled messages share a FIFO group with a troubled one. */
  function getGroup(number: number): string {
    return isTroubled("books.fifo", number) ? `troubled-${number % 8}` : "group";
  }

  /** No handler fails any more, and the time passes in which every retry becomes due. */
  async function repair(): Promise<void> {
    repairedAt = Math.min(repairedAt, Date.now());
    await round;
    await skip(retryDelayMs);
  }

  async function startConsumers(broker: Broker): Promise<void> {
    const client = await connectClient(checkout, role, broker);
    consumers.push(client);
    for (const queue of functions ? [] : queues) await client.consume(queue, collect(queue));
    if (broker === subscriberAt)
      await client.subscribeDurable("prices", "history", collect("durable"));
  }

  async function sendRound(): Promise<void> {
    const client = producers[producersAt];
    const text = String(sentAt.push(Date.now()) - 1);
    await Promise.all([
      client.send("orders", text),
      client.send("books.fifo", text, { groupId: getGroup(Number(text)) }),
      client.send("reminders", text, { delayMs: delaysMs.reminders }),
      client.send("renewals", text, { delayMs: delaysMs.renewals }),
      client.publish("prices", text),
    ]);
  }

  await startConsumers("us");
  await consumers[0]?.ready();
  // The standby learns of a durable subscription within a minute.
  await sleep(minuteMs);
  let round = Promise.resolve();
  const timer = setInterval(() => {
    round = round.then(sendRound).catch((error) => void failures.push(error));
  }, intervalMs);
  onTestFinished(() => clearInterval(timer));
  await sleep(minuteMs);

  async function connectAdmin(release: string) {
    const admin = await importFrom(release, "admin/index.ts");
    const operator = await grant(release, "operator", { operate: true });
    return admin.connectAdmin({ network: input.network, brokers: brokers.map(operator.at) });
  }

  /** Lets a backlog grow at `us`, fails its region, and moves the producers. */
  async function losePrimary(): Promise<void> {
    for (const client of consumers) await client.close();
    consumers = [];
    await sleep(2 * minuteMs);
    await round;
    // A function that has handled a message, and is cut off before its deletion, runs it again.
    if (functions) await sleep(intervalMs / 3);
    aws.fail(regions.us, "error");
    producersAt = "eu";
    subscriberAt = "eu";
  }

  /** Asserts that `eu` alone delivers whatever is due, and then lets `us` return. */
  async function expectRecovery(): Promise<void> {
    const recoveredAt = Date.now();
    await startConsumers("eu");
    await sleep(minuteMs);
    for (const [name, numbers] of received) {
      const delayMs = delaysMs[name as keyof typeof delaysMs] ?? 0;
      const due = [...sentAt.keys()].filter((at) => (sentAt[at] ?? 0) + delayMs < recoveredAt);
      const missing = due.filter(
        (number) => !numbers.includes(number) && !isTroubled(name, number),
      );
      expect(missing, `missing from ${name} while us is down`).toEqual([]);
    }
    aws.restore(regions.us);
    await startConsumers("us");
  }

  return {
    ...account,
    received,
    connectAdmin,
    losePrimary,
    expectRecovery,
    repair,

    /** Follows the runbook with the admin API of `release`, until `us` has returned demoted. */
    async promote(release: string): Promise<void> {
      await losePrimary();
      await (await connectAdmin(release)).promote(pair);
      await expectRecovery();
    },

    async end(release: string): Promise<void> {
      await (await connectAdmin(release)).endPromotion(pair);
      producersAt = "us";
      await sleep(minuteMs);
    },

    /** Upgrades a broker, runs `meanwhile`, and then has CloudFormation roll the stack back. */
    async rollBack(broker: Broker, meanwhile: () => Promise<unknown>): Promise<void> {
      const failure = new Error("planned failure");
      const afterGuard = () => meanwhile().then(() => Promise.reject(failure));
      const thrown = await account.upgrade(broker, { afterGuard }).catch((error) => error);
      if (thrown !== failure) throw thrown ?? new Error("the deployment has succeeded");
    },

    /**
     * Stops, and asserts that each message arrived once, in order where promised, and none is dead.
     *
     * @param repeating This consumer may get its troubled messages twice.
     */
    async finish(repeating?: Consumer): Promise<void> {
      clearInterval(timer);
      await round;
      await sleep(2 * minuteMs);
      await (failing.length > 0 ? repair() : skip(delaysMs.renewals));
      const sent = [...sentAt.keys()];
      expect.soft(failures).toEqual([]);
      // A message that waits for hours fails once at each broker.
      for (const name of failing) {
        const counts = [...Map.groupBy(failedRuns.get(name) ?? [], Number).values()];
        const most = Math.max(...counts.map(({ length }) => length));
        expect.soft(most, `the failures of one message in ${name}`).toBe(2);
      }
      const books = Map.groupBy(received.get("books.fifo") ?? [], getGroup);
      expect.soft(books, "the FIFO order").toEqual(Map.groupBy(sent, getGroup));
      for (const [name, numbers] of received) {
        const sorted = numbers.toSorted((a, b) => a - b);
        const isAllowedRepeat = (number: number, index: number) =>
          name === repeating && isTroubled(name, number) && sorted.indexOf(number) === index - 1;
        const counted = sorted.filter((number, index) => !isAllowedRepeat(number, index));
        expect.soft(counted, name).toEqual(sent);
      }
      const { items } = await (await aws.connectAdmin()).listDeadLetterQueues();
      expect.soft(items.filter(({ messages }) => messages > 0)).toEqual([]);
      const codes = role.problems.map((problem) => (problem as SpanMqError).code);
      expect.soft(codes).not.toContain("ACCESS_DENIED");
    },
  };
}

/** Gives each queue a function at each broker. */
function declareFunctions(
  getLibrary: (deployed: string) => string,
  collect: (name: Consumer) => (message: SpanMqMessage) => void,
): StackFunctions {
  const declared = brokers.flatMap((broker) =>
    queues.map((queue, index) => aFunction(broker, `${broker}-${index}`, `queue://${queue}`)),
  );
  async function load(deployed: string): ReturnType<StackFunctions["load"]> {
    const { createHandler } = await importFrom(getLibrary(deployed), "client/index.ts");
    return toModules(declared, ({ destination }) => ({
      create: (env) =>
        createHandler(collect(destination.name as Consumer), { env, onProblem() {} }) as never,
    }));
  }
  return { declared, load };
}
