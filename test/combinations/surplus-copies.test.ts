import { expect, onTestFinished, test } from "vitest";
import { openNetwork } from "../../admin/brokers/network.ts";
import type { SendOptions } from "../../client/index.ts";
import { journalRows } from "../../core/broker/state/rows.ts";
import { keepInCiIf, runsReleaseTests } from "../support/release-only.ts";
import { createAwsError } from "../support/virtual-aws/messaging.ts";
import type { Interference } from "../support/virtual-aws/outages.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import type { Input } from "../support/virtual-aws/tables.ts";
import { startVerifyWorld } from "./verify-world.ts";

/** A copy is old after five minutes, and the standby counts once a minute. */
const ageingMs = 420_000;
const orders = "queue://orders";
const brokers = {
  us: { region: "us-east-1", queues: ["orders", "other"] },
  eu: { region: "eu-west-1", queues: ["orders"] },
};
const mutual = { brokers, links: [{ link: "us <-> eu", standby: "sync" }] };
const withPolicy = (policy: object) => {
  const destinationPolicies = [
    { destination: orders, standby: { broker: "eu", mode: "async" }, ...policy },
  ];
  const us = { ...brokers.us, destinationPolicies };
  return { brokers: { ...brokers, us }, links: ["us <-> eu"] };
};
const routed = {
  ...mutual,
  defaults: { destinationPolicies: [{ destination: orders, direct: false }] },
};

async function start(input: object = mutual, depthLagSeconds = 60) {
  const world = await startVerifyWorld(input, depthLagSeconds);
  const admin = await world.operator.connectAdmin();

  async function connect(broker: "us" | "eu" = "us") {
    const connection = await world.operator.connect(broker);
    onTestFinished(() => connection.close());
    return connection;
  }

  function interfere(rule?: Interference): void {
    world.aws.interfere((call) => (call.operation === "GetAccountSettings" ? {} : rule?.(call)));
  }

  interfere();
  const client = await connect();
  const callSqs = (operation: string, input: object) =>
    world.aws.perform({ service: "sqs", operation, region: "us-east-1", input }) as Input;
  return {
    ...world,
    admin,
    client,
    connect,
    interfere,
    async send(count: number, options: SendOptions = {}, destination = orders, sender = client) {
      for (let sent = 0; sent < count; sent++) await sender.send(destination, "order", options);
      await sleep(2_000);
    },
    /** Deletes messages as a plain consumer does, without receipts. */
    async consumePlainly(count: number) {
      const QueueUrl = "http://127.0.0.1:0/000000000000/spanmq-shop-us-q-orders";
      for (let consumed = 0; consumed < count; consumed++) {
        const { Messages } = await callSqs("ReceiveMessage", { QueueUrl, MaxNumberOfMessages: 1 });
        const Entries = [{ Id: "0", ReceiptHandle: Messages[0].ReceiptHandle }];
        await callSqs("DeleteMessageBatch", { QueueUrl, Entries });
      }
    },
    /** Stops the event sources of the queues whose ARN matches. */
    stopPolling(pattern: RegExp): void {
      interfere(({ operation, input }) =>
        operation === "PollQueue" && pattern.test(input.queueArn) ? "hangs" : undefined,
      );
    },
    async listSurpluses(): Promise<string[]> {
      const { checks } = await admin.doctor({ timeoutMs: 5_000 });
      const standbys = checks.filter(({ kind }) => kind === "standby");
      return standbys.flatMap(({ result, notCovered = [], byDesign = [] }) => {
        const open = notCovered.filter((gap) => !byDesign.includes(gap));
        expect(result).toBe(open.length > 0 ? "warning" : "ok");
        return open.filter((gap) => gap.includes("--since"));
      });
    },
    /** Guards a quiet result against a standby that had no copies to compare. */
    async expectOpenCopies(count: number): Promise<void> {
      const { standbys } = await admin.status();
      expect(standbys?.find(({ primary }) => primary === "us")?.unconsumed).toBe(count);
    },
  };
}

test("names a queue that a plain consumer read earlier, and fails under --strict", async () => {
  const world = await start();
  const before = await world.run("doctor", "--strict");
  await world.send(40);
  await world.consumePlainly(40);
  const consumer = await world.client.consume(orders, () => {});
  await world.send(10);
  await consumer.close();
  await world.send(7);
  await world.send(9, { delayMs: 86_400_000 });
  await world.send(50, {}, "queue://other");
  await sleep(ageingMs);
  const { code, stdout, stderr } = await world.run("doctor", "--strict");
  expect(stdout.split("\n").filter((line) => line.includes("--since"))).toEqual([
    expect.stringMatching(
      /^Not covered at us: queue:..orders: eu has about 40 .* --since-for queue:..orders, .* not use automatic/,
    ),
  ]);
  expect(stderr).toContain("Waiting for eu to count its copies of us again");
  expect([before.code, code]).toEqual([0, 1]);
  // The report changes nothing about what a promotion recovers.
  const { total } = await world.admin.promote({ from: "us", to: "eu", dryRun: true });
  expect(total).toBe(40 + 7 + 9 + 50);
});

test("names a queue that is still busy, to a read-only role too", async () => {
  const world = await start();
  await world.send(40);
  await world.consumePlainly(40);
  await world.client.consume(orders, () => {});
  const timer = setInterval(() => world.client.send(orders, "order"), 10_000);
  onTestFinished(() => clearInterval(timer));
  await sleep(ageingMs);
  const viewer = await world.grant("viewer", { readOnly: true }).connectAdmin();
  const { checks } = await viewer.doctor();
  expect(JSON.stringify(checks)).toMatch(/queue:..orders: eu has about (3\d|40) copies/);
});

test("is quiet for a backlog, without waiting", async () => {
  const world = await start();
  await world.send(40);
  await sleep(ageingMs);
  await world.expectOpenCopies(40);
  const startedAt = Date.now();
  expect(await world.listSurpluses()).toEqual([]);
  expect(Date.now() - startedAt).toBeLessThan(10_000);
});

test.for([0, 20])(
  "is quiet for a draining backlog, %i s into a minute",
  async (seconds, { skip }) => {
    keepInCiIf(seconds === 20, skip);
    // Exact counts are the harder case, because the summary then lags behind them.
    const world = await start(withPolicy({}), 0);
    await world.send(120);
    await sleep(ageingMs + seconds * 1_000);
    await world.client.consume(orders, () => sleep(2_000), { concurrency: 1 });
    await sleep(70_000);
    expect(await world.listSurpluses()).toEqual([]);
  },
);

test.runIf(runsReleaseTests)(
  "confirms no surplus while the receipts wait in the standby's journal queue",
  async () => {
    const world = await start();
    await world.send(40);
    await sleep(ageingMs);
    world.stopPolling(/eu-.*journal/);
    await sleep(30_000);
    await world.client.consume(orders, () => {});
    await sleep(120_000);
    await world.expectOpenCopies(40);
    const { stdout } = await world.run("doctor");
    expect(stdout).toMatch(/Not covered at us: queue:..orders: .* may be waiting in its journal/);
    expect(stdout).not.toContain("--since");
  },
);

test("is quiet for messages in the ingress queue", async () => {
  const world = await start(routed);
  world.stopPolling(/us-sys-ingress/);
  await world.send(40);
  await sleep(ageingMs);
  await world.expectOpenCopies(40);
  expect(await world.listSurpluses()).toEqual([]);
});

test("is quiet for messages in a link's inbound queue", async () => {
  const world = await start();
  await world.client.consume(orders, () => {});
  await world.client.ready();
  world.stopPolling(/us-in-eu/);
  await world.send(40, {}, orders, await world.connect("eu"));
  await sleep(ageingMs);
  await world.expectOpenCopies(40);
  expect(await world.listSurpluses()).toEqual([]);
});

test.for(["parked", "packed"])(
  "is quiet for FIFO messages that a peer has %s",
  async (state, { skip }) => {
    keepInCiIf(state === "packed", skip);
    const steps = "queue://steps.fifo";
    const defaults = {
      queues: ["steps.fifo"],
      destinationPolicies: [{ destination: steps, home: "us" }],
    };
    const world = await start({ ...mutual, defaults });
    const failure = createAwsError("ServiceUnavailable", "try again");
    world.interfere(({ operation, input }) =>
      operation.startsWith("SendMessage") && input.QueueUrl.includes("us-in-eu")
        ? failure
        : undefined,
    );
    await world.send(40, { groupId: "one" }, steps, await world.connect("eu"));
    await sleep(120_000);
    if (state === "packed") world.stopPolling(/us-in-eu.*fifo/);
    await sleep(ageingMs + 120_000);
    await world.expectOpenCopies(40);
    expect(await world.listSurpluses()).toEqual([]);
  },
);

test.runIf(runsReleaseTests)("is quiet for scheduled messages", async () => {
  const world = await start();
  await world.send(40, { delayMs: 86_400_000 });
  await sleep(ageingMs);
  await world.expectOpenCopies(40);
  expect(await world.listSurpluses()).toEqual([]);
});

test.for([undefined, "JMSPriority >= 0"])(
  "is quiet for postponed messages, with the selector %s",
  async (selector, { skip }) => {
    keepInCiIf(selector !== undefined, skip);
    const world = await start(routed);
    await world.client.consume(orders, () => ({ later: 3_600_000 }), {
      ...(selector && { selector }),
    });
    await world.client.ready();
    await world.send(40);
    await sleep(ageingMs);
    await world.expectOpenCopies(40);
    expect(await world.listSurpluses()).toEqual([]);
  },
);

const noRetries = { redeliveryPolicy: { maximumRedeliveries: 0 } };
test.for([
  ["a protected queue", { ...mutual, defaults: { policy: noRetries } }],
  ["a queue without a standby", withPolicy(noRetries)],
] as const)("is quiet for dead letters in %s", async ([place, input], { skip }) => {
  keepInCiIf(place === "a queue without a standby", skip);
  const world = await start(input);
  await world.client.consume(orders, () => Promise.reject(new Error("poison")));
  await world.send(40);
  await sleep(ageingMs);
  await world.expectOpenCopies(40);
  expect(await world.listSurpluses()).toEqual([]);
});

test.for(["readable", "denied"])(
  "is quiet for dead letters that SQS moved to a %s queue",
  async (access) => {
    const world = await start();
    const name = access === "readable" ? "spanmq-shop-us-q-other" : "the-applications-own";
    const deadLetterTargetArn = `arn:aws:sqs:us-east-1:000000000000:${name}`;
    await world.send(40);
    await world.consumePlainly(40);
    await world.send(40, {}, "queue://other");
    await sleep(ageingMs);
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1 });
    world.interfere(({ operation, input }) =>
      operation === "GetQueueAttributes" && input.QueueUrl.endsWith("us-q-orders")
        ? { Attributes: { RedrivePolicy } }
        : undefined,
    );
    expect(await world.listSurpluses()).toEqual([]);
  },
);

/** The queue has a real surplus, so that only the rule under test keeps `doctor` quiet. */
async function startWithSurplus(consumed = 40, waiting = 0) {
  const world = await start();
  await world.send(consumed + waiting);
  await world.consumePlainly(consumed);
  await sleep(ageingMs);
  return world;
}

test("is quiet during a promotion", async () => {
  const world = await startWithSurplus();
  const promoting = world.admin.promote({ from: "us", to: "eu", since: Date.now() - 1_000 });
  await sleep(1_000);
  expect(await world.listSurpluses()).toEqual([]);
  await promoting;
  expect(await world.listSurpluses()).toEqual([]);
});

test("says that it could not compare the counts, and fails under --strict", async () => {
  const world = await startWithSurplus();
  const failure = createAwsError("AccessDeniedException", "a policy denies the call");
  const startsAt = Date.now() + 40_000;
  world.interfere(({ caller, input }) => {
    const isSummary = caller === world.operator.token && input.Key?.pk.S === "journal#";
    return isSummary && Date.now() > startsAt ? failure : undefined;
  });
  const { code, stdout } = await world.run("doctor", "--strict");
  expect(stdout).toMatch(/Not covered at us: .* could not be compared .*a policy denies the call/);
  expect(code).toBe(1);
});

test.for(["us-q-orders", "us-sys-pending"])(
  "fails if AWS throttles the count of %s",
  async (name, { skip }) => {
    keepInCiIf(name === "us-sys-pending", skip);
    const world = await startWithSurplus();
    const failure = createAwsError("RequestThrottled", "Rate exceeded");
    world.interfere(({ caller, input }) =>
      caller === world.operator.token && input.QueueUrl?.includes(name) ? failure : undefined,
    );
    const { code, stdout } = await world.run("doctor");
    expect(stdout).toMatch(/^error +us +standby eu .*Rate exceeded/m);
    expect(code).toBe(1);
  },
);

test("is quiet for the summary of a 0.10 standby", async () => {
  const world = await startWithSurplus();
  const network = await openNetwork({ network: "shop", ...world.aws.locate("eu") });
  await journalRows((await network.open("eu")).stateStore).update(
    "us",
    1,
    (summary) =>
      summary && {
        ...summary,
        queues: summary.queues.map(({ destination, open, hasReceipts }) => ({
          destination,
          open,
          hasReceipts,
        })),
      },
  );
  await world.expectOpenCopies(40);
  expect(await world.listSurpluses()).toEqual([]);
});

test.runIf(runsReleaseTests)("is quiet if the standby writes no later summary", async () => {
  const world = await startWithSurplus();
  world.interfere(({ operation, input }) =>
    operation === "RunSchedule" && input.arn.includes("eu-standby") ? "hangs" : undefined,
  );
  expect(await world.listSurpluses()).toEqual([]);
});

test.for([
  { consumed: 5, waiting: 0, lines: 0 },
  { consumed: 6, waiting: 0, lines: 1 },
  { consumed: 9, waiting: 200, lines: 0 },
])(
  "allows for approximate counts: $consumed beside $waiting",
  async ({ consumed, waiting, lines }, { skip }) => {
    keepInCiIf(lines === 0, skip);
    const world = await startWithSurplus(consumed, waiting);
    expect(await world.listSurpluses()).toHaveLength(lines);
  },
);

test("is quiet if one of SQS's counts misses a backlog", async () => {
  const world = await startWithSurplus(0, 40);
  const endsAt = Date.now() + 30_000;
  world.interfere(({ operation, input }) => {
    const isCount = operation === "GetQueueAttributes" && input.QueueUrl.endsWith("us-q-orders");
    return isCount && Date.now() < endsAt ? { Attributes: {} } : undefined;
  });
  expect(await world.listSurpluses()).toEqual([]);
});

test.for([
  { queue: "us-sys-pending-copies", lines: 0 },
  { queue: "us-sys-ingress", lines: 1 },
])("has $lines lines while $queue has a record", async ({ queue, lines }, { skip }) => {
  keepInCiIf(lines === 0, skip);
  const world = await startWithSurplus();
  world.interfere(({ operation, input }) =>
    operation === "GetQueueAttributes" && input.QueueUrl.endsWith(queue)
      ? { Attributes: { ApproximateNumberOfMessages: "1" } }
      : undefined,
  );
  expect(await world.listSurpluses()).toHaveLength(lines);
});
