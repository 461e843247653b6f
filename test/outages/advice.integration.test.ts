// Causes a problem, and runs the command that `spanmq status` prints for it, as an operator would.
import { expect, test } from "vitest";
import type { NetworkStatus } from "../../admin/index.ts";
import { UnrecoverableError } from "../../client/index.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { accountId } from "../../local/resources/resource-type.ts";
import { getAddresses, regions } from "../combinations/network.ts";
import { startVerifyWorld } from "../combinations/verify-world.ts";
import { listAdvisedCommands, nameCommand } from "../support/advised-commands.ts";
import { minuteMs } from "../support/durations.ts";
import { aFunction } from "../support/virtual-aws/applications.ts";
import { createAwsError } from "../support/virtual-aws/messaging.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";

const history = { clientID: "billing", subscriptionName: "history", countsFailures: true };
const bridge = { name: "archive", qualityOfServiceMode: "DUPLICATES_OK" };
const atUs = (destination: string) => ({ broker: "us", destination });
const protectedNetwork = {
  defaults: {
    queues: ["orders", "jobs", "homed.fifo"],
    topics: ["prices", "news"],
    destinationPolicies: [{ destination: "queue://homed.fifo", home: "us" }],
  },
  brokers: {
    us: { region: regions.us, consumers: [{ destination: "topic://prices", ...history }] },
    eu: { region: regions.eu },
  },
  links: [{ link: "us <-> eu", standby: "sync" }],
};
const plainNetwork = {
  bestEffortFifoQueues: ["steps.fifo"],
  defaults: { queues: ["orders", "jobs", "steps.fifo"], topics: ["news"] },
  brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
  links: ["us <-> eu"],
  jmsBridges: [
    { ...bridge, source: atUs("done"), target: { broker: "eu", destination: "archive" } },
  ],
};
const foreignTopic = `arn:aws:sns:${regions.us}:${accountId.replaceAll(/\d/g, "9")}:source`;
const partnerNetwork = {
  brokers: { us: { region: regions.us } },
  jmsBridges: [{ ...bridge, source: { arn: foreignTopic }, target: atUs("archive") }],
};
const billing = [aFunction("us", "bill", "orders")];
const everything = ["queue://>", "topic://>"];
const pair = ["--from", "us", "--to", "eu"];

async function start(network: object) {
  const world = await startVerifyWorld(network, 0, network === plainNetwork ? billing : []);
  const app = world.grant("app", { send: everything, consume: everything });
  async function run(...args: string[]): Promise<void> {
    const { code, stderr } = await world.run(...args);
    expect(code, stderr).toBe(0);
  }
  async function send(
    destination: string,
    broker: "us" | "eu" = "us",
    options = {},
  ): Promise<void> {
    const client = await app.connect(broker);
    await client[destination.startsWith("topic:") ? "publish" : "send"](destination, "m", options);
    await client.close();
  }
  async function subscribe(broker: "us" | "eu") {
    const client = await app.connect(broker);
    await client.subscribeDurable("topic://news", "daily", () => {});
    await client.ready();
    return client;
  }
  async function abandonSubscription(): Promise<void> {
    await (await subscribe("us")).close();
    await send("topic://news");
  }
  async function promoteAndRestore(): Promise<void> {
    await sleep(2 * minuteMs);
    world.aws.fail(regions.us, "error");
    await run("promote", ...pair, "--yes");
    await send("topic://prices", "eu");
    world.aws.restore(regions.us);
    await sleep(3 * minuteMs);
  }
  return { ...world, app, spanmq: run, send, subscribe, abandonSubscription, promoteAndRestore };
}

type World = Awaited<ReturnType<typeof start>>;

interface Case {
  readonly command: string;
  /** Matches the line above the command. */
  readonly problem: RegExp;
  readonly network?: object;
  arrange(world: World): unknown;
  /** Set for a command that only reads. It must show this, and any other must end the problem. */
  readonly shows?: RegExp;
  /** How long the remedy takes. */
  readonly minutes?: number;
}

const cases: readonly Case[] = [
  {
    command: "durable delete",
    problem: /billing:history to topic:\/\/prices at eu is offline/,
    network: protectedNetwork,
    async arrange({ promoteAndRestore, send, spanmq, aws }) {
      await promoteAndRestore();
      // The end deletes the subscription itself, unless somebody has opened it.
      const reader = await aws.connect("eu", { clientID: "billing" });
      await reader.subscribeDurable("topic://prices", "history", () => {});
      await reader.ready();
      await reader.close();
      await send("topic://prices", "eu");
      await spanmq("promote", "--end", ...pair);
    },
  },
  {
    command: "durable move",
    problem: /Its subscriber is now at eu/,
    async arrange({ abandonSubscription, subscribe }) {
      await abandonSubscription();
      await subscribe("eu");
    },
  },
  {
    command: "promote --end",
    problem: /end the promotion when you are ready/,
    network: protectedNetwork,
    arrange: ({ promoteAndRestore }) => promoteAndRestore(),
  },
  {
    command: "promote --dry-run",
    problem: /count the messages/,
    network: protectedNetwork,
    async arrange({ send, aws }) {
      await send("jobs");
      aws.fail(regions.us, "error");
    },
    shows: /Found 1 message of us/,
  },
  {
    command: "promote",
    problem: /Promote again to recover/,
    network: protectedNetwork,
    async arrange({ promoteAndRestore, aws }) {
      await promoteAndRestore();
      aws.fail(regions.us, "error");
    },
  },
  {
    command: "link start",
    problem: /Link eu -> us is stopped, and its FIFO undelivered queue holds 1/,
    network: protectedNetwork,
    async arrange({ spanmq, send }) {
      await spanmq("link", "stop", "eu -> us", "--yes");
      await send("homed.fifo", "eu", { groupId: "g" });
    },
  },
  {
    command: "link stop",
    problem: /The groups of queue:\/\/steps.fifo that use link us -> eu wait/,
    async arrange({ app, aws, send }) {
      for (const broker of ["us", "eu"] as const) {
        const client = await app.connect(broker);
        await client.consume("steps.fifo", () => sleep(5 * minuteMs));
        await client.ready();
      }
      await sleep(2 * minuteMs);
      aws.fail(regions.eu, "error");
      for (const groupId of "abcdefgh".repeat(4)) await send("steps.fifo", "us", { groupId });
    },
    minutes: 12,
  },
  {
    command: "link list",
    problem: /has not confirmed that yet/,
    network: protectedNetwork,
    async arrange({ aws, spanmq }) {
      aws.failService(regions.us, "lambda-polling");
      await spanmq("promote", ...pair, "--yes");
    },
    shows: /us -> eu/,
  },
  {
    command: "bridge start",
    problem: /Bridge archive is stopped/,
    arrange: ({ spanmq }) => spanmq("bridge", "stop", "archive"),
  },
  {
    command: "bridge resume",
    problem: /Bridge archive is paused/,
    arrange: ({ spanmq }) => spanmq("bridge", "pause", "archive"),
  },
  {
    command: "bridge status",
    problem: /Bridge archive is retrying/,
    async arrange({ aws, send }) {
      aws.fail(regions.eu, "error");
      await send("done");
    },
    shows: /lastError/,
  },
  {
    command: "bridge list",
    problem: /The check is incomplete/,
    network: partnerNetwork,
    async arrange({ aws, principals }) {
      // SNS has its own name for a denial.
      principals.delete("spanmq-shop-us-control");
      aws.beforeCall(({ operation, input }) => {
        if (operation === "ListSubscriptionsByTopic" && input.TopicArn === foreignTopic)
          throw createAwsError(
            "AuthorizationErrorException",
            "the topic's owner does not allow it",
          );
      });
      await sleep(5 * minuteMs);
    },
    shows: /archive/,
  },
  {
    command: "resume",
    problem: /queue:\/\/orders has been paused/,
    arrange: ({ spanmq }) => spanmq("pause", "orders"),
  },
  {
    command: "pause",
    problem: /Function bill still receives/,
    async arrange({ spanmq, aws, calls }) {
      await spanmq("pause", "orders");
      const call = calls.findLast(({ operation }) => operation === "UpdateEventSourceMapping");
      if (call) aws.perform({ ...call, input: { ...call.input, Enabled: true } });
    },
  },
  {
    command: "status",
    problem: /Broker eu \(eu-west-1\) is unreachable/,
    arrange: ({ aws }) => aws.fail(regions.eu, "error"),
    shows: /eu-west-1 +unreachable/,
  },
  {
    command: "doctor",
    problem: /Broker us cannot call/,
    arrange: ({ aws }) => aws.fail(regions.eu, "error"),
    shows: /eu-west-1 is down/,
  },
  {
    command: "why",
    problem: /queue:\/\/jobs holds 1 message at us, where it has no consumer/,
    arrange: ({ send }) => send("jobs"),
    shows: /consumer/,
  },
  {
    command: "destinations",
    problem: /undeclared queues at us were not measured/,
    arrange: ({ send }) => send("extra"),
    shows: /queue:\/\/extra/,
  },
  {
    command: "consumers",
    problem: /queue:\/\/jobs holds 1 message at us, where every consumer is paused/,
    async arrange({ app, send }) {
      const consumer = await (await app.connect()).consume("jobs", () => {});
      await consumer.pause();
      await sleep(minuteMs);
      await send("jobs");
    },
    shows: /paused/,
  },
  {
    command: "durables",
    problem: /It grows until its subscriber returns/,
    arrange: ({ abandonSubscription }) => abandonSubscription(),
    shows: /daily.*offline/,
  },
  {
    command: "dlq show",
    problem: /ActiveMQ.DLQ at us holds 1 message/,
    async arrange({ app, send }) {
      await (await app.connect()).consume("jobs", () =>
        Promise.reject(new UnrecoverableError("bad job")),
      );
      await send("jobs");
    },
    shows: /^(?!.*originalExpiration).*bad job.*Showing 1 dead letter in/s,
  },
  {
    command: "scheduled list",
    problem: /overdue scheduled messages/,
    async arrange({ send, aws }) {
      await send("jobs", "us", { delayMs: 40 * minuteMs });
      await sleep(minuteMs);
      aws.beforeCall(({ caller }) => {
        if (caller === "spanmq-shop-us-control")
          throw createAwsError("AccessDeniedException", "denied");
      });
      await sleep(40 * minuteMs);
    },
    shows: /queue:\/\/jobs/,
  },
  {
    command: "browse",
    problem: /at eu holds 1, but its home is us/,
    network: protectedNetwork,
    arrange({ aws }) {
      aws.failService(regions.eu, "lambda-polling");
      const queue = getAddresses("eu").destinationArn(toDestination("queue://homed.fifo"));
      const order = { group: "g", deduplicationId: "1" };
      aws.cloud.queues.send(queue, { body: "stray", attributes: {} }, { order });
    },
    shows: /stray/,
  },
];

test("has a case for each command that status can print", () => {
  expect([...new Set(cases.map(({ command }) => command))].toSorted()).toEqual(
    listAdvisedCommands(),
  );
});

test.for(cases)(
  "$command answers $problem",
  async ({ command, problem, network = plainNetwork, arrange, shows, minutes = 2 }) => {
    const world = await start(network);
    await arrange(world);
    await sleep(2 * minuteMs);

    const before = (
      await world.run("status", "--max-queues", command === "destinations" ? "0" : "100")
    ).stdout;
    const printed = new RegExp(`${problem.source}.*\\n +(?:Next|Command): spanmq (.*)`).exec(
      before,
    );
    // Below an outage's summary, only --json has a problem's own command.
    const { problems }: NetworkStatus = JSON.parse((await world.run("status", "--json")).stdout);
    const words = printed?.[1]
      ? splitWords(printed[1])
      : (problems.find(({ message }) => problem.test(message))?.command ?? []);
    expect(nameCommand(words), before).toBe(command);
    const needsConsent = /^(durable |link stop|promote$)/.test(command);
    const { code, stdout, stderr } = await world.run(...words, ...(needsConsent ? ["--yes"] : []));
    if (shows) {
      // A check exits with 1 because of the problem that it shows.
      expect(code, stderr).toBeLessThanOrEqual(1);
      expect(stdout + stderr).toMatch(shows);
      return;
    }
    expect(code, stderr).toBe(0);
    await sleep(minutes * minuteMs);
    expect((await world.run("status", "--json")).stdout).not.toMatch(problem);
  },
);

function splitWords(line: string): string[] {
  return [...line.matchAll(/(["'])(.*?)\1|\S+/g)].map(([word, , quoted]) => quoted ?? word);
}
