// Ends a forced promotion with one command, with AWS's timing and an operator's permissions.
import { describe, expect, onTestFinished, test } from "vitest";
import { connectAdmin, type RecoveryResult } from "../../admin/index.ts";
import { accountId } from "../../local/resources/resource-type.ts";
import { numbered } from "../client/fake-broker.ts";
import { minuteMs } from "../support/durations.ts";
import type { Principal } from "../support/iam/resources.ts";
import { keepInCiIf, runsReleaseTests } from "../support/release-only.ts";
import { aFunction, aHandlerModule, toModules } from "../support/virtual-aws/applications.ts";
import { createAwsError } from "../support/virtual-aws/messaging.ts";
import type { Interference } from "../support/virtual-aws/outages.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import type { Call } from "../support/virtual-aws/sdk.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { getAddresses, regions } from "./network.ts";

const pair = { from: "us", to: "eu" };
const dispatchArn = `arn:aws:lambda:${regions.us}:${accountId}:function:spanmq-shop-us-dispatch`;
const fifoQueues = ["steps.fifo", "homed.fifo"];

/** Each promotion takes minutes longer with `homed.fifo`, because it moves that queue's home. */
function prepare(queues: readonly string[]) {
  const homed = queues.filter((queue) => queue === "homed.fifo");
  const protect = (broker: string) =>
    [
      { destination: "queue://>" },
      ...homed.map((destination) => ({ destination, home: "us" })),
    ].map((policy) => ({ ...policy, standby: { broker, mode: "async" } }));
  // The queue's visibility timeout is then twice the command's timeout.
  const functions = ["us", "eu"].flatMap((broker) =>
    queues.map((queue) =>
      aFunction(broker, `${broker}-${queue.replace(".fifo", "")}`, queue, { timeoutSeconds: 60 }),
    ),
  );
  const file = {
    bestEffortFifoQueues: ["steps.fifo"],
    defaults: { queues: ["orders", "polled", ...queues] },
    brokers: {
      us: {
        region: regions.us,
        consumers: [{ destination: "polled" }],
        destinationPolicies: [
          ...protect("eu"),
          { ...protect("eu")[0], destination: "polled", visibilityTimeoutSeconds: 600 },
        ],
      },
      eu: { region: regions.eu, destinationPolicies: protect("us") },
    },
    links: [{ link: "us <-> eu", decreaseNetworkConsumerPriority: true }],
  };
  return { functions, network: prepareNetwork(file, functions) };
}

async function start(declared = ["steps.fifo"], handlerMs = 200) {
  const { functions, network } = prepare(declared);
  const received: string[] = [];
  const record = async ({ text }: { text: string }) => {
    await sleep(handlerMs);
    received.push(text);
  };
  const modules = toModules(functions, () => aHandlerModule(record));
  const account = await startEnforcedAccount(network, {}, modules);
  const { aws, calls, grant } = account;
  const operator = grant("operator", { operate: true });
  const brokers = [operator.at("us"), operator.at("eu")];
  const openAdmin = (env = {}) =>
    connectAdmin({
      network: "shop",
      brokers: brokers.map((each) => ({ ...each, env: { ...each.env, ...env } })),
    });
  const admin = await openAdmin();
  const app = grant("app", { send: [">"], consume: [">"] });
  const [us, eu] = [await app.connect("us"), await app.connect("eu")];
  onTestFinished(async () => void (await Promise.all([us.close(), eu.close()])));
  const listMappings = () => {
    const call = { service: "lambda", operation: "ListEventSourceMappings", input: {} };
    const listing = aws.perform({ ...call, region: regions.us });
    return (listing as { EventSourceMappings: Record<string, string>[] }).EventSourceMappings;
  };

  return {
    ...account,
    admin,
    openAdmin,
    operator,
    us,
    eu,
    received,
    record,
    listMappings,

    /** A plain poller at `us` receives a message, and hides it. */
    hidePolled(minutes: number): void {
      const { queueUrl, prefix } = getAddresses("us");
      const call = { service: "sqs", region: regions.us };
      const QueueUrl = queueUrl(`${prefix}q-polled`);
      const receive = { QueueUrl, VisibilityTimeout: minutes * 60 };
      aws.perform({ ...call, operation: "SendMessage", input: { QueueUrl, MessageBody: "job" } });
      aws.perform({ ...call, operation: "ReceiveMessage", input: receive });
    },

    listDisabled: () =>
      listMappings()
        .filter(({ State }) => State === "Disabled")
        .map(({ FunctionArn }) => FunctionArn?.split(":").at(-1)),
    countSwitches: () =>
      calls.filter(({ operation }) => operation === "UpdateEventSourceMapping").length,

    /** Fails `us` with three messages in each of these queues, promotes `eu`, and restores `us`. */
    async loseAndRestore(queues: readonly string[]): Promise<void> {
      const held = listMappings().filter(({ FunctionArn }) => FunctionArn?.includes(":us-"));
      for (const { FunctionArn = "" } of held) aws.throttledFunctions.add(FunctionArn);
      for (const queue of queues)
        for (const number of numbered(3))
          await us.send(queue, `${queue} ${number}`, { groupId: "all" });
      await sleep(20_000);
      aws.fail(regions.us, "error");
      await admin.promote(pair);
      // The functions learn of the promotion, and take their messages before dispatch moves them.
      aws.throttledFunctions.add(dispatchArn);
      aws.restore(regions.us);
      await sleep(20_000);
      for (const { FunctionArn = "" } of held) aws.throttledFunctions.delete(FunctionArn);
      // They fail to shorten the hold, so SQS hides the messages for the whole visibility timeout.
      aws.interfere(({ operation }) =>
        operation.startsWith("ChangeMessageVisibility")
          ? createAwsError("AccessDenied", "not now")
          : undefined,
      );
      await sleep(5_000);
      aws.interfere();
      aws.throttledFunctions.clear();
    },
  };
}

const listSent = (queue: string) => numbered(3).map((number) => `${queue} ${number}`);

test("disables the old primary's FIFO functions until their messages have moved", async () => {
  const { admin, us, received, loseAndRestore, listDisabled } = await start(fifoQueues);
  await loseAndRestore(fifoQueues);
  const disabled = new Set<unknown>();
  const pauses: unknown[] = [];
  const watching = setInterval(async () => {
    for (const name of listDisabled()) disabled.add(name);
    pauses.push(...((await admin.status({ broker: "us" })).pauses ?? []));
  }, minuteMs);

  await admin.endPromotion(pair);

  clearInterval(watching);
  expect([[...disabled].toSorted(), pauses]).toEqual([["us-homed", "us-steps"], []]);
  expect(listDisabled()).toEqual([]);
  for (const queue of fifoQueues) await us.send(queue, `${queue} 4`, { groupId: "all" });
  await sleep(minuteMs);
  for (const queue of fifoQueues)
    expect(received.filter((text) => text.startsWith(queue))).toEqual([
      ...listSent(queue),
      `${queue} 4`,
    ]);
});

test("status says that a plain producer's FIFO messages wait for the command", async () => {
  const { aws, admin, loseAndRestore } = await start();
  await loseAndRestore(["steps.fifo"]);
  // The function receives each message again before dispatch can.
  aws.throttledFunctions.add(dispatchArn);
  // The function passes on a message of the demotion's first seconds.
  await sleep(minuteMs);
  const { queueUrl, prefix } = getAddresses("us");
  const fields = { MessageBody: "new", MessageGroupId: "all", MessageDeduplicationId: "new" };
  const input = { QueueUrl: queueUrl(`${prefix}q-steps.fifo`), ...fields };
  aws.perform({ service: "sqs", operation: "SendMessage", region: regions.us, input });
  await sleep(20 * minuteMs);

  const { problems, notices = [] } = await admin.status();

  const findings = [...problems, ...notices].filter(({ kind }) => kind === "handler");
  expect(findings.map(({ message }) => message)).toEqual([
    expect.stringMatching(/us is demoted.* wait for "spanmq promote --end --from us --to eu"/),
  ]);
});

test.for(["repeat", "promotion back", "planned promotion there and back"])(
  "reports the functions that an interrupted command has disabled, and a %s enables them",
  async (next, { skip }) => {
    keepInCiIf(!next.startsWith("planned"), skip);
    const { aws, admin, openAdmin, loseAndRestore, listDisabled } = await start();
    await loseAndRestore(["steps.fifo"]);
    // The process dies before it learns that Lambda has accepted the change.
    aws.interfere(({ operation, caller }) => {
      if (operation === "UpdateEventSourceMapping") aws.killedCallers.add(caller);
      return undefined;
    });
    void (await openAdmin({ AWS_SESSION_TOKEN: "interrupted" })).endPromotion(pair);
    await sleep(minuteMs);
    aws.interfere();
    const report = expect.objectContaining({
      message: expect.stringMatching(/has disabled function us-steps at us/),
      command: ["promote", "--end", "--from", "us", "--to", "eu"],
    });
    expect(listDisabled()).toEqual(["us-steps"]);
    expect((await admin.status()).problems).toContainEqual(report);

    const planned = next.startsWith("planned");
    if (planned) await admin.promote({ ...pair, planned, timeoutMs: 10 * minuteMs });
    await (next === "repeat"
      ? admin.endPromotion(pair)
      : admin.promote({ from: "eu", to: "us", planned }));

    expect(listDisabled()).toEqual([]);
    expect((await admin.status()).problems).not.toContainEqual(report);
  },
);

test.for(["before", "during"])(
  "leaves a function off that is paused %s the command",
  async (time, { skip }) => {
    keepInCiIf(time === "during", skip);
    const { admin, loseAndRestore, listDisabled } = await start();
    const target = { destination: "steps.fifo", broker: "us" };
    await loseAndRestore([target.destination]);
    if (time === "before") await admin.pauseQueue(target);
    const ending = admin.endPromotion(pair);
    await sleep(30_000);
    if (time === "during") await admin.pauseQueue(target);
    await ending;
    expect(listDisabled()).toEqual(["us-steps"]);

    await admin.resumeQueue(target);
    expect(listDisabled()).toEqual([]);
  },
);

test("names the function that the operator may not disable, and changes nothing", async () => {
  const { admin, operator, principals, loseAndRestore } = await start();
  const principal = principals.get(operator.token) as Principal;
  const statements = principal.statements.filter(
    (each) => !JSON.stringify(each).includes("lambda:UpdateEventSourceMapping"),
  );
  principals.set(operator.token, { ...principal, statements });
  await loseAndRestore(["steps.fifo"]);

  await expect(admin.endPromotion(pair)).rejects.toMatchObject({
    code: "RECOVERY_REFUSED",
    message: expect.stringMatching(/3 of queue:\/\/steps.fifo.*us-steps.*UpdateEventSourceMapping/),
  });
  expect((await admin.status()).standbys[1]?.promotion).toMatchObject(pair);
});

test("keeps the promotion while a function cannot be enabled again", async () => {
  const { aws, admin, loseAndRestore, listDisabled } = await start();
  await loseAndRestore(["steps.fifo"]);
  aws.interfere(({ operation, input }) =>
    operation === "UpdateEventSourceMapping" && input.Enabled
      ? createAwsError("ResourceInUseException", "the mapping is in use")
      : undefined,
  );
  await expect(admin.endPromotion(pair)).rejects.toThrow(/could not enable function us-steps/);
  expect((await admin.status()).standbys[1]?.promotion).toMatchObject(pair);

  aws.interfere();
  await admin.endPromotion(pair);
  expect(listDisabled()).toEqual([]);
});

test.runIf(runsReleaseTests)(
  "waits only for stored scheduled messages, and shows what it waits for",
  async () => {
    const { aws, admin, us, eu, record, received, countSwitches } = await start();
    for (const connection of [us, eu]) await connection.consume("orders", record);
    for (const minutes of [12, 40])
      await us.send("orders", `in ${minutes}`, { delayMs: minutes * minuteMs });
    await sleep(20_000);
    aws.fail(regions.us, "error");
    await admin.promote(pair);
    aws.restore(regions.us);
    const waits: unknown[] = [];

    await admin.endPromotion({ ...pair, onProgress: ({ waitingFor }) => waits.push(waitingFor) });

    expect(waits).toContain("broker us to confirm the promotion");
    expect(waits).toContain("broker us to move 1 of its scheduled messages or retries");
    expect(received).toEqual([]);
    await sleep(40 * minuteMs);
    expect([received, countSwitches()]).toEqual([["in 12", "in 40"], 0]);
  },
);

test("gives a backlog that appears again its whole timeout", async () => {
  const { aws, admin, hidePolled, loseAndRestore } = await start();
  hidePolled(10);
  await loseAndRestore([]);
  const { queueUrl, prefix } = getAddresses("us");
  const call = { service: "sqs", operation: "SendMessage", region: regions.us };
  const waits: unknown[] = [];
  const ending = admin.endPromotion({ ...pair, onProgress: (each) => waits.push(each.waitingFor) });
  // A plain producer still sends to the old primary.
  for (const MessageBody of ["first", "second"]) {
    aws.throttledFunctions.add(dispatchArn);
    aws.perform({ ...call, input: { QueueUrl: queueUrl(`${prefix}q-orders`), MessageBody } });
    await sleep(20_000);
    aws.throttledFunctions.clear();
    await sleep(4 * minuteMs);
  }

  await ending;
  expect(waits.filter((text) => `${text}`.includes("1 of queue://orders"))).toHaveLength(2);
});

describe("if the returning primary loses drains", () => {
  async function end(lostCount: number): Promise<void> {
    const { aws, admin, us } = await start();
    await us.send("orders", "waiting");
    await sleep(20_000);
    aws.fail(regions.us, "error");
    await admin.promote(pair);
    const drainTimes: number[] = [];
    aws.interfere(({ operation, region, input }) => {
      if (operation === "Invoke" && region === regions.us && input.Payload.includes("orders")) {
        drainTimes.push(Date.now());
        return drainTimes.length <= lostCount ? { StatusCode: 202 } : undefined;
      }
      // SQS still counts the message for a minute after it has moved.
      const isCount = operation === "GetQueueAttributes" && input.QueueUrl.endsWith("us-q-orders");
      const isLagging = Date.now() < (drainTimes[lostCount] ?? 0) + minuteMs;
      return isCount && isLagging
        ? { Attributes: { ApproximateNumberOfMessages: "1" } }
        : undefined;
    });
    aws.restore(regions.us);
    await admin.endPromotion(pair);
  }

  test("waits for the first one's lease", async () => {
    await expect(end(1)).resolves.toBeUndefined();
  });

  test.runIf(runsReleaseTests)("times out after further ones", async () => {
    await expect(end(3)).rejects.toThrow("waited 180 s for broker us to move 1 of queue://orders");
  });
});

describe("while it reads the old primary", () => {
  const throttled = createAwsError("RequestThrottled", "slow down");
  const toCount = (messages: number) => ({
    Attributes: { ApproximateNumberOfMessages: String(Math.max(0, messages)) },
  });

  /** Starts the command. `answer` can replace the answers that it gets from `us`. */
  async function end(
    answer: (call: Call, elapsedMs: number) => ReturnType<Interference>,
    prepare?: (scene: Awaited<ReturnType<typeof start>>) => Promise<unknown>,
  ) {
    const scene = await start();
    await (prepare ? prepare(scene) : scene.loseAndRestore([]));
    const admin = await scene.openAdmin({ AWS_SESSION_TOKEN: "ending" });
    const startedAt = Date.now();
    scene.aws.interfere((call) =>
      call.caller === "ending" && call.region === regions.us
        ? answer(call, Date.now() - startedAt)
        : undefined,
    );
    const warnings: string[] = [];
    const error = await admin
      .endPromotion({ ...pair, onProgress: ({ warning }) => warning && warnings.push(warning) })
      .catch((thrown) => thrown);
    return { ...scene, error, warnings, minutes: (Date.now() - startedAt) / minuteMs };
  }
  const countsOrders = ({ input }: Call) => input.QueueUrl?.endsWith("us-q-orders");

  test("waits for a shrinking backlog whose first count was too low", async () => {
    const { error, minutes } = await end((call, ms) =>
      countsOrders(call) ? toCount(ms < 20_000 ? 10 : 100_000 - Math.floor(ms / 3)) : undefined,
    );
    expect(error).toBeUndefined();
    expect(minutes).toBeGreaterThan(5);
  });

  test.for([
    ["grows", (ms: number) => 1 + ms],
    ["only varies", (ms: number) => 5 + (Math.floor(ms / 10_000) % 2)],
  ] as const)("times out on a backlog that %s", async ([kind, count], { skip }) => {
    keepInCiIf(kind === "only varies", skip);
    const { error } = await end((call, ms) =>
      countsOrders(call) && ms < 5 * minuteMs ? toCount(count(ms)) : undefined,
    );
    expect(error?.message).toMatch(/waited 180 s .* of queue:\/\/orders\. .*Check the link/);
  });

  test.for([
    ["throttles", "sqs", throttled],
    ["does not answer", "dynamodb", "hangs"],
  ] as const)("continues each wait if AWS %s at times", async ([, service, failure], { skip }) => {
    keepInCiIf(failure === "hangs", skip);
    const { error, warnings } = await end((call, ms) => {
      if (call.service === service && ms % minuteMs > 40_000) return failure;
      // The backlog lasts for two minutes, and an unrouted message for four.
      if (countsOrders(call)) return toCount(ms < 2 * minuteMs ? 1 : 0);
      const isUnrouted = call.input.QueueUrl?.endsWith("us-sys-ingress") && ms < 4 * minuteMs;
      return isUnrouted ? toCount(1) : undefined;
    });
    expect(error).toBeUndefined();
    expect(warnings).toContainEqual(expect.stringContaining("a read failed"));
  });

  test.for([
    ["a denial at once", createAwsError("AccessDenied", "not allowed"), 0],
    ["a lasting failure after its timeout", throttled, 3],
  ] as const)("reports %s", async ([, failure, expectedMinutes]) => {
    const { admin, error, minutes } = await end((call) =>
      countsOrders(call) ? failure : undefined,
    );
    expect([error, Math.floor(minutes)]).toEqual([failure, expectedMinutes]);
    expect((await admin.status()).standbys[1]?.promotion).toMatchObject(pair);
  });

  test("names a plain poller's hidden message at its timeout, and ends once that is due", async () => {
    const { admin, error } = await end(
      () => undefined,
      async ({ hidePolled, loseAndRestore }) => {
        hidePolled(30);
        await loseAndRestore([]);
      },
    );
    expect(error?.message).toMatch(/polled \(SQS hides 1\).*postponed.*longer timeout/);
    await admin.endPromotion({ ...pair, timeoutMs: 20 * minuteMs });
  });

  test("disables a function whose mapping takes 90 seconds to be enabled", async () => {
    let mappings: object[] = [];
    const { error, countSwitches, listDisabled } = await end(
      ({ operation }, ms) =>
        operation === "ListEventSourceMappings" && ms < 90_000
          ? { EventSourceMappings: mappings }
          : undefined,
      async ({ loseAndRestore, listMappings }) => {
        await loseAndRestore(["steps.fifo"]);
        mappings = listMappings().map((mapping) => ({ ...mapping, State: "Enabling" }));
      },
    );
    expect([error, countSwitches(), listDisabled()]).toEqual([undefined, 2, []]);
  });
});

test.for(fifoQueues)(
  "keeps the order of %s for a producer that moves back at once",
  async (queue, { skip }) => {
    keepInCiIf(queue === "homed.fifo", skip);
    const { admin, us, eu, received, loseAndRestore } = await start(
      fifoQueues,
      queue === "steps.fifo" ? 10_000 : 200,
    );
    await loseAndRestore([]);
    await sleep(3 * minuteMs);
    const sent: string[] = [];
    async function send(connection: typeof us, count: number, gapMs = 0): Promise<void> {
      for (const _ of numbered(count)) {
        sent.push(`${sent.length}`);
        await connection.send(queue, `${sent.length - 1}`, { groupId: "all" });
        await sleep(gapMs);
      }
    }
    // Without a home, this is a backlog at eu. With one, it waits for the home's move.
    const sending = queue === "steps.fifo" ? send(eu, 60) : send(eu, 45, 3_000);
    if (queue === "steps.fifo") await sending;

    await admin.endPromotion(pair);
    await sending;
    await send(us, 5);

    await sleep(6 * minuteMs);
    expect(received).toEqual(sent);
  },
);

test("ends with a warning while FIFO messages stay at the standby", async () => {
  const { admin, eu, loseAndRestore } = await start();
  await loseAndRestore([]);
  await admin.pauseQueue({ destination: "steps.fifo", broker: "eu" });
  await eu.send("steps.fifo", "held", { groupId: "all" });
  const progress: RecoveryResult[] = [];

  await admin.endPromotion({ ...pair, onProgress: (each) => progress.push(each) });

  expect(progress.at(-1)?.warning).toMatch(/eu has not passed on about 1 of its FIFO messages/);
  expect((await admin.status()).standbys[1]?.promotion).toBeUndefined();
});
