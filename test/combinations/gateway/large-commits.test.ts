// Commits that exceed one DynamoDB transaction. The queue "jobs" has no redelivery limit.

import { describe, expect, onTestFinished, test, vi } from "vitest";
import { runCli } from "../../../cli/program.ts";
import { sweepOutbox } from "../../../client/index.ts";
import { createGateway } from "../../../gateway/index.ts";
import { dayMs } from "../../support/durations.ts";
import { connectOpenWire } from "../../support/openwire-client.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { skipTime, sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Call } from "../../support/virtual-aws/sdk.ts";
import { prepareNetwork, startEnforcedAccount } from "../enforced-account.ts";
import { getAddresses } from "../network.ts";
import { awsError, toTexts } from "./held-setup.ts";

const region = "us-east-1";
const table = "spanmq-shop-us-sys-commits";
const network = prepareNetwork({ brokers: { us: { region, queues: ["jobs", "out"] } } });
const numbered = (length: number) => Array.from({ length }, (_, index) => `${index}`);
const serverError = awsError("InternalError", "server");

/** Gateways have only the grants of `spanmq policy --commits`. */
async function start(inputCount: number, isFilled = true) {
  const { aws, grant, calls } = await startEnforcedAccount(network);
  const { queue, queueUrl } = getAddresses("us");
  const sqs = (operation: string, name: string, input: object) =>
    aws.perform({
      service: "sqs",
      operation,
      region,
      input: { QueueUrl: queueUrl(queue(name)), ...input },
    });
  const inputs = numbered(inputCount);
  if (isFilled) for (const MessageBody of inputs) sqs("SendMessage", "jobs", { MessageBody });

  async function startGateway(name: string) {
    const role = grant(name, { send: [">"], consume: [">"], commits: true });
    const ports = { port: 0, openwirePort: 0, drainTimeoutMs: 0 };
    const gateway = await createGateway({ ...role.options, ...role.at(), ...ports });
    onTestFinished(() => {
      aws.interfere();
      return gateway.close();
    });
    const connect = () => connectOpenWire(Number(gateway.openwirePort));

    /** Takes what the queue has, on a new connection. */
    async function receive(waitMs = 10_000, selector?: string) {
      const client = await connect();
      const consumer = await client.consume("jobs", { prefetchSize: 10_000, selector });
      // Only the broker fills a selector's own queue.
      if (selector) await Promise.all(inputs.map((text) => client.send("jobs", text)));
      await sleep(waitMs);
      const batch = [...consumer.received];
      async function commit(bodies: readonly string[], taken = batch) {
        const transactionId = client.begin();
        for (const body of bodies)
          client.write(client.createMessage("out", body, { transactionId }));
        if (taken.length > 0) consumer.ack(taken, "standard", transactionId);
        await client.commit(transactionId);
      }
      /** Commits outputs that name each input once. Five of them exceed 4 MB. */
      function report(outputCount = 5, taken = batch) {
        const bodies = numbered(outputCount).map((_, part) =>
          toTexts(taken.filter((_, index) => index % outputCount === part))
            .join()
            .padEnd(outputCount > 1 ? 820_000 : 0),
        );
        return commit(bodies, taken);
      }
      return { client, consumer, batch, commit, report };
    }

    async function drainOutputs() {
      const bodies: string[] = [];
      await (await connect()).consume("out", {
        onMessage(message, consumer) {
          bodies.push(message.text ?? "");
          consumer.ack(message);
        },
      });
      await sleep(60_000);
      return bodies;
    }

    /** Reports the inputs that return, and expects that every input was reported once. */
    async function finishJob(waitMs = 120_000) {
      const job = await receive(waitMs);
      if (job.batch.length > 0) await job.report(1);
      const reported = (await drainOutputs()).flatMap((body) => body.trimEnd().split(","));
      expect(reported.sort()).toEqual(inputs.toSorted());
      expect(job.consumer.received).toHaveLength(job.batch.length);
      expect(listRows()).toEqual([]);
      return job.batch.length;
    }

    return { ...role, gateway, receive, finishJob };
  }

  const dynamo = (operation: string, input: object) =>
    aws.perform({ service: "dynamodb", operation, region, input: { TableName: table, ...input } });
  /** Lists the rows of pending commits. */
  const listRows = () => (dynamo("Scan", {}) as { Items: { claim: { S: string } }[] }).Items;
  return { aws, grant, calls, dynamo, listRows, startGateway };
}

function listPuts({ operation, input }: Call) {
  if (operation === "TransactWriteItems")
    return input.TransactItems.map(({ Put }: Call["input"]) => Put.Item);
  return operation === "PutItem" && input.TableName === table ? [input.Item] : [];
}

const writes = (call: Call, key: RegExp, attribute: string): boolean =>
  listPuts(call).some((row: Call["input"]) => key.test(row.claim.S) && attribute in row);

/** The steps of a commit with 250 inputs and eleven rows, and whether it is then decided. */
const steps = {
  "early markers": [(call) => listPuts(call).length === 52, false],
  "an early row": [(call) => writes(call, /\|5$/, "outputs"), false],
  "the transaction": [(call) => writes(call, /^gateway/, "pendingSince"), false],
  "the sends": [({ operation }) => operation.startsWith("SendMessage"), true],
  "marking as sent": [(call) => writes(call, /^gateway\|[\w-]{36}$/, "expires"), true],
  "the deletes": [({ operation }) => operation.startsWith("DeleteMessage"), true],
} satisfies Record<string, [(call: Call) => boolean, boolean]>;
const [isTransaction] = steps["the transaction"];
const [isDelete] = steps["the deletes"];

test.for([
  { inputs: 99, outputs: 1, bytes: 10, writes: 1 },
  { inputs: 100, outputs: 1, bytes: 10, writes: 2 },
  { inputs: 500, outputs: 1, bytes: 10, writes: 6 },
  { inputs: 5_000, outputs: 1, bytes: 10, writes: 51 },
  { inputs: 100, outputs: 0, bytes: 0, writes: 0 },
  { inputs: 5_000, outputs: 0, bytes: 0, writes: 0 },
  { inputs: 0, outputs: 500, bytes: 1_000, writes: 1 },
  { inputs: 0, outputs: 5_000, bytes: 100, writes: 1 },
  { inputs: 0, outputs: 3, bytes: 900_000, writes: 1 },
  { inputs: 0, outputs: 500, bytes: 10_000, writes: 13 },
  { inputs: 0, outputs: 5_000, bytes: 1_000, writes: 17 },
  { inputs: 0, outputs: 40, bytes: 100_000, writes: 11 },
  { inputs: 0, outputs: 5, bytes: 900_000, writes: 12 },
])(
  "commits $inputs inputs and $outputs outputs of $bytes bytes with $writes writes",
  async ({ inputs, outputs, bytes, writes: writeCount }, { skip }) => {
    keepInCiIf(inputs <= 100 && outputs <= 100, skip);
    const { aws, calls, listRows, startGateway } = await start(inputs);
    const { token, receive } = await startGateway("a");
    const { client, batch, commit } = await receive();
    const sent: string[] = [];
    // Routing thousands of outputs would take most of the test's time.
    aws.interfere(({ caller, operation, input }) => {
      if (caller !== token || !operation.startsWith("SendMessage")) return undefined;
      const entries = input.Entries ?? [input];
      for (const { MessageBody } of entries) sent.push(MessageBody.trimEnd());
      return { Successful: entries.map(({ Id }: Call["input"]) => ({ Id })) };
    });
    expect(batch).toHaveLength(inputs);
    await commit(numbered(outputs).map((text) => text.padEnd(bytes)));
    await client.close();
    expect(sent.sort()).toEqual(numbered(outputs).sort());
    expect([(await receive(60_000)).batch, listRows()]).toEqual([[], []]);
    const stores = calls.filter(
      (call) => writes(call, /./, "outputs") || writes(call, /./, "outputsKey"),
    );
    expect(stores).toHaveLength(writeCount);
  },
);

describe.for(Object.entries(steps))(
  "each input has its outputs once",
  ([step, [isStep, isDecided]]) => {
    test(`if ${step} lose a response`, async ({ skip }) => {
      keepInCiIf(step === "the transaction" || step === "early markers", skip);
      const { aws, startGateway } = await start(250);
      const { token, receive, finishJob } = await startGateway("a");
      const { report } = await receive();
      let lostCount = 0;
      aws.interfere((call) => {
        if (call.caller !== token || lostCount > 0 || !isStep(call)) return undefined;
        lostCount += 1;
        aws.perform(call);
        return "hangs";
      });
      await report();
      expect([await finishJob(), lostCount]).toEqual([0, 1]);
    });

    test(`if ${step} fail for a minute`, async ({ skip }) => {
      keepInCiIf(step === "an early row" || step === "marking as sent", skip);
      const { aws, startGateway } = await start(250);
      const { token, receive, finishJob } = await startGateway("a");
      const { client, report } = await receive();
      const until = Date.now() + 60_000;
      aws.interfere((call) =>
        call.caller === token && Date.now() < until && isStep(call) ? serverError : undefined,
      );
      expect(
        await report().then(
          () => true,
          () => false,
        ),
      ).toBe(isDecided);
      client.crash();
      expect(await finishJob()).toBe(isDecided ? 0 : 250);
    });

    test(`if the gateway dies at ${step}`, async ({ skip }) => {
      keepInCiIf(step === "the transaction" || step === "the sends", skip);
      const { aws, calls, startGateway } = await start(250);
      const [victim, survivor] = [await startGateway("a"), await startGateway("b")];
      const { report } = await victim.receive();
      const death = Promise.withResolvers<void>();
      let isDead = false;
      aws.interfere((call) => {
        if (call.caller !== victim.token) return undefined;
        isDead ||= isStep(call);
        if (isDead) death.resolve();
        return isDead ? "hangs" : undefined;
      });
      report().catch(() => {});
      await death.promise;
      expect(await survivor.finishJob()).toBe(isDecided ? 0 : 250);
      // The returning inputs share one send of the outputs, and a sweep can make another.
      const sends = calls.filter(
        ({ caller, operation }) => caller === survivor.token && operation.startsWith("SendMessage"),
      );
      expect(sends.length).toBeLessThan(15);
    });
  },
);

describe("the inputs of a commit do not return when the broker moves them from a selector's queue", () => {
  const selector = "JMSPriority >= 0";

  test("after their gateway has died", async () => {
    const { aws, startGateway } = await start(250, false);
    const [victim, survivor] = [await startGateway("a"), await startGateway("b")];
    const { batch, report } = await victim.receive(10_000, selector);
    expect(batch).toHaveLength(250);
    let isDead = false;
    aws.interfere((call) => {
      if (call.caller !== victim.token) return undefined;
      isDead ||= isDelete(call);
      return isDead ? "hangs" : undefined;
    });
    report(1).catch(() => {});
    expect(await survivor.finishJob(900_000)).toBe(0);
    expect(survivor.gateway.counters.repeatedInputCount).toBe(250);
  });

  test("after their deletes have failed, and their consumer has closed", async () => {
    const { aws, startGateway } = await start(250, false);
    const [first, second] = [await startGateway("a"), await startGateway("b")];
    const { client, batch, report } = await first.receive(3_000, selector);
    expect(batch).toHaveLength(250);
    aws.interfere((call) =>
      call.caller === first.token && isDelete(call) ? serverError : undefined,
    );
    await report(1);
    await client.close();
    await first.gateway.close();
    expect(await second.finishJob()).toBe(0);
    expect(second.gateway.counters.repeatedInputCount).toBe(250);
  });
});

test("a first delivery costs one read", async () => {
  const { calls, startGateway } = await start(3);
  await (await startGateway("a")).receive();
  const keys = calls.map(({ input }) => input.Key?.claim?.S).filter((key) => /^tx/.test(key));
  expect(keys).toHaveLength(3);
});

test("a commit that is throttled for minutes repeats no write, and keeps its inputs hidden", async () => {
  const { aws, startGateway } = await start(250);
  const [slow, other] = [await startGateway("a"), await startGateway("b")];
  const { client, report } = await slow.receive();
  const written: string[] = [];
  let nextAt = 0;
  aws.interfere((call) => {
    if (!writes(call, /./, "outputs") && !writes(call, /./, "outputsKey")) return undefined;
    if (Date.now() < nextAt) return awsError("ProvisionedThroughputExceededException");
    nextAt = Date.now() + 20_000;
    written.push(listPuts(call)[0].claim.S);
    return undefined;
  });
  const committing = report().catch(() => {});
  const rival = await other.receive(100_000);
  // Not even a client that gives up frees the inputs.
  client.crash();
  await Promise.all([committing, sleep(200_000)]);
  expect([written.length, new Set(written).size]).toEqual([13, 13]);
  expect(rival.consumer.received).toEqual([]);
  expect(await other.finishJob()).toBe(0);
});

describe("after SQS has delivered a commit's inputs to a second gateway", () => {
  async function startPair() {
    const world = await start(250);
    const [first, second] = [await world.startGateway("a"), await world.startGateway("b")];
    const job = await first.receive();
    const cannotHide = ({ caller, operation }: Call) =>
      caller === first.token && /^(ChangeMessageVisibility|Receive)/.test(operation);
    return { ...world, first, second, job, cannotHide };
  }

  test("a slow commit is cancelled, even if only its last input returns", async () => {
    const { aws, first, second, job, cannotHide } = await startPair();
    let isHeld = true;
    let nextAt = 0;
    aws.interfere((call) => {
      if (cannotHide(call)) return serverError;
      if (!isHeld || call.caller !== first.token || !writes(call, /./, "outputs")) return undefined;
      if (Date.now() < nextAt) return awsError("ThrottlingException");
      nextAt = Date.now() + 20_000;
      return undefined;
    });
    const committing = job.report().catch((error: Error) => error.message);
    const rival = await second.receive(90_000);
    const last = rival.batch.filter(({ id }) => id === job.batch.at(-1)?.id);
    await rival.report(1, last);
    await rival.client.close();
    isHeld = false;
    expect(await committing).toBeTypeOf("string");
    expect(await second.finishJob()).toBe(249);
  });

  test.for([
    ["the same", 0],
    ["only the early", 100],
  ] as const)(
    "a second commit of %s inputs fails, and keeps the markers",
    async ([, skipped], { skip }) => {
      keepInCiIf(skipped > 0, skip);
      const { aws, second, job, cannotHide } = await startPair();
      aws.interfere((call) => (cannotHide(call) ? serverError : undefined));
      const rival = await second.receive(90_000);
      expect(toTexts(rival.batch)).toEqual(toTexts(job.batch));
      aws.interfere((call) => (cannotHide(call) || isDelete(call) ? serverError : undefined));
      await job.report(1);
      await expect(rival.report(1, rival.batch.slice(skipped))).rejects.toThrow();
      await sleep(15_000);
      aws.interfere((call) => (cannotHide(call) ? serverError : undefined));
      expect(await second.finishJob()).toBe(0);
      expect(second.problems.map(({ message }) => message)).toContainEqual(
        expect.stringContaining("sent nothing and closed the connection"),
      );
    },
  );

  test("only one of two simultaneous commits succeeds", async () => {
    const { aws, first, second, job, cannotHide } = await startPair();
    aws.interfere((call) => (cannotHide(call) ? serverError : undefined));
    const rival = await second.receive(90_000);
    const until = Date.now() + 10_000;
    aws.interfere((call) => {
      const isLate = call.caller === first.token && isTransaction(call) && Date.now() < until;
      return isLate || cannotHide(call) ? serverError : undefined;
    });
    const committing = job.report(1);
    await sleep(1_000);
    // The two transactions have no input in common.
    await rival.report(1, rival.batch.slice(100));
    await expect(committing).rejects.toThrow();
    await rival.client.close();
    expect(await second.finishJob()).toBe(100);
  });
});

describe("a pending commit", () => {
  async function leavePending() {
    const world = await start(250);
    const { token, gateway, receive } = await world.startGateway("a");
    const { report } = await receive();
    world.aws.interfere(({ caller, operation }) =>
      caller === token && operation.startsWith("SendMessage")
        ? awsError("AccessDenied")
        : undefined,
    );
    await report();
    await gateway.close();
    // An `OutboxSweep` has these grants.
    const sweeper = world.grant("sweep", { send: ["out"], transactionTable: table });
    const connection = await sweeper.connect();
    onTestFinished(() => connection.close());
    const sweep = () => sweepOutbox({ table, connection, minAgeMs: 0 });
    return { ...world, sweep, problems: sweeper.problems, env: sweeper.at().env };
  }

  test("keeps the names of its rows, and a sweep sends and empties them", async () => {
    const { calls, sweep, startGateway } = await leavePending();
    const toShapes = () => [
      ...new Set(
        calls
          .splice(0)
          .flatMap(listPuts)
          .map(
            ({ claim, ...row }) =>
              `${claim.S} ${Object.keys(row).sort()} ${row.outputsKey?.S ?? ""}`,
          )
          .map((line) =>
            line
              .trim()
              .replace(/[0-9a-f-]{36,}/g, "ID")
              .replace(/\|\d+/, "|N"),
          ),
      ),
    ];
    expect(toShapes()).toEqual([
      "gateway|start expires",
      "tx|ID|early expires,outputsKey gateway|ID|decision",
      "gateway|ID|N expires,outputs",
      "tx|ID expires,outputsKey gateway|ID",
      "gateway|ID|decision expires,outputsKey gateway|ID",
      "gateway|ID outbox,outputs,pendingSince,rows",
    ]);
    expect(await sweep()).toEqual({ sent: 1, unsent: 0 });
    expect(toShapes()).toEqual(["gateway|ID expires", "gateway|ID|N expires"]);
    expect(await (await startGateway("b")).finishJob()).toBe(0);
  });

  test("does not count as sent if it has lost a row", async () => {
    const { dynamo, listRows, sweep, problems } = await leavePending();
    const key = listRows()[0]?.claim.S;
    dynamo("DeleteItem", { Key: { claim: { S: `${key}|3` } } });
    expect(await sweep()).toEqual({ sent: 0, unsent: 1 });
    expect(problems.at(-1)?.message).toContain(`send them again, and delete the row "${key}"`);
  });

  test("is listed with a warning if it has lost a row, and is not sent", async () => {
    const { dynamo, listRows, env } = await leavePending();
    const key = listRows()[0]?.claim.S;
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    const stdout = vi.spyOn(process.stdout, "write").mockReturnValue(true);
    const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    async function run(command: string) {
      stdout.mockClear();
      stderr.mockClear();
      const broker = ["--network", "shop", "--broker", "us", "--region", region];
      const code = await runCli(["outbox", command, "--json", "--table", table, ...broker]);
      const { items } = JSON.parse(stdout.mock.calls.join(""));
      return { code, items, warnings: stderr.mock.calls.join("") };
    }
    expect(await run("list")).toMatchObject({
      items: [{ key, destinations: Array(5).fill("queue://out") }],
      warnings: "",
    });
    dynamo("DeleteItem", { Key: { claim: { S: `${key}|3` } } });
    const warnings = expect.stringMatching(/^warning: .* has lost the pending outputs/);
    expect(await run("list")).toMatchObject({ items: [{ key, destinations: [] }], warnings });
    expect(await run("send")).toEqual({ code: 1, items: [], warnings });
  });

  test("is still reported after its early rows have expired", async () => {
    const { sweep, problems } = await leavePending();
    skipTime(18 * dayMs);
    expect(await sweep()).toEqual({ sent: 0, unsent: 1 });
    expect(problems.at(-1)).toMatchObject({ code: "OUTPUTS_PENDING" });
  });
});
