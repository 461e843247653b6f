import { randomUUID } from "node:crypto";
import { ScanCommand } from "@aws-sdk/client-dynamodb";
import { GetQueueAttributesCommand, ListQueuesCommand } from "@aws-sdk/client-sqs";
import { expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../../client/index.ts";
import { startNetwork } from "../../../local/network.ts";
import { findFreePort } from "../../brokers/support/broker.ts";
import { startGatewayProcess } from "../../brokers/support/gateway-process.ts";
import type { Call } from "../../support/hostile/call.ts";
import { createFaultProxy } from "../../support/hostile/fault-proxy.ts";
import { tellers } from "./tellers.ts";

interface Transfer {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly amount: number;
}

/** The call at which the gateway dies, and whether AWS has applied that call. */
interface Step {
  readonly name: string;
  readonly matches: (call: Call) => boolean;
  readonly isApplied: boolean;
  /** The number of matching calls that pass first. */
  readonly skips?: number;
}

const region = "us-east-1";
const table = "spanmq-bank-us-sys-commits";
const accounts = ["ann", "bob", "cy"];
const wait = { timeout: 240_000, interval: 50 };

const isWrite = ({ action }: Call) => action === "TransactWriteItems";
const isSend = ({ action, input }: Call) =>
  action.startsWith("SendMessage") && String(input.QueueUrl).includes("ingress");
const isDelete = ({ action }: Call) => action.startsWith("DeleteMessage");
const isCleanUp = ({ action, input }: Call) => action === "PutItem" && input.TableName === table;

const beforeWrite = { name: "before the write", matches: isWrite, isApplied: false };
const amidSends = { name: "after 2 of 4 sends", matches: isSend, isApplied: true, skips: 1 };
const steps: readonly Step[] = [
  beforeWrite,
  { name: "after the write", matches: isWrite, isApplied: true },
  amidSends,
  { name: "before the deletes", matches: isDelete, isApplied: false },
  { name: "after the deletes", matches: isDelete, isApplied: true },
  { name: "before the row is emptied", matches: isCleanUp, isApplied: false },
];

/** Each attempt writes other entries, so the ledger shows whether it got parts of two. */
function toEntries(transfers: readonly Transfer[]): string[] {
  const attempt = randomUUID();
  return transfers
    .flatMap(({ id, from, to, amount }) => [
      { id, account: from, amount: -amount },
      { id, account: to, amount },
    ])
    .map((entry, position) => JSON.stringify({ ...entry, attempt, position }));
}

/** Starts a gateway process behind a proxy, which sends it SIGKILL at a chosen AWS call. */
async function startDoomedGateway(env: Readonly<Record<string, string>>) {
  let trap: { step: Step; skips: number; isArmed: boolean; onKilled(): void } | undefined;
  let isDead = false;
  const proxy = createFaultProxy({
    seed: 0,
    async middleware(call, next) {
      if (isDead) return "lost";
      if (!trap?.isArmed || !trap.step.matches(call) || trap.skips-- > 0) {
        const outcome = await next(call);
        // Until the commit's write, a matching call belongs to a sweep.
        if (trap && isWrite(call)) trap.isArmed = true;
        return outcome;
      }
      const { step, onKilled } = trap;
      trap = undefined;
      isDead = true;
      if (step.isApplied) await next(call);
      await gateway.kill();
      onKilled();
      return "lost";
    },
  });
  const { sqs, dynamodb } = await proxy.start({
    sqs: env.AWS_ENDPOINT_URL_SQS as string,
    dynamodb: env.AWS_ENDPOINT_URL_DYNAMODB as string,
  });
  onTestFinished(() => proxy.stop());
  const [OpenWire, STOMP] = [await findFreePort(), await findFreePort()];
  const flags = `--network bank --broker us --openwire-port ${OpenWire} --stomp-port ${STOMP}`;
  const gateway = await startGatewayProcess(flags.split(" "), {
    ...env,
    AWS_ENDPOINT_URL_SQS: sqs,
    AWS_ENDPOINT_URL_DYNAMODB: dynamodb,
  });
  onTestFinished(() => gateway.kill());
  return {
    ports: { AMQP: Number(new URL(gateway.url).port), OpenWire, STOMP },
    /** Resolves when the gateway has died at the step, and its successor listens. */
    async killAt(step: Step): Promise<void> {
      await new Promise<void>((onKilled) => {
        trap = { step, skips: step.skips ?? 0, isArmed: step.matches === isWrite, onKilled };
      });
      isDead = false;
      await gateway.killAndRestart();
    },
  };
}

test("every balance is exact after a SIGKILL at each step of a commit, in each protocol", {
  timeout: 1_200_000,
}, async () => {
  const us = {
    region,
    queues: ["transfers", "idle", "ledger.fifo"],
    destinationPolicies: [{ destination: "queue://transfers", visibilityTimeoutSeconds: 3 }],
  };
  // Without the network's own schedules, only the gateway can sweep.
  const network = await startNetwork(
    { network: "bank", bestEffortFifoQueues: ["ledger.fifo"], brokers: { us } },
    { tick: false },
  );
  onTestFinished(() => network.stop());
  const env = network.environmentFor(region);
  const bank = await connect({ network: "bank", broker: "us", env });
  onTestFinished(() => bank.close());
  const gateway = await startDoomedGateway(env);
  const ledger: { id: string; account: string; amount: number; attempt: string }[] = [];
  await bank.consume("ledger.fifo", (message) => void ledger.push(message.json()));
  const transfers: Transfer[] = [];

  function createTransfers(name: string): Transfer[] {
    for (const part of [1, 2]) {
      const [from = "", to = ""] = [0, part].map((step) => accounts[(transfers.length + step) % 3]);
      transfers.push({ id: `${name} ${part}`, from, to, amount: 1 + transfers.length ** 2 });
    }
    return transfers.slice(-2);
  }

  async function isEmpty(): Promise<boolean> {
    const { sqs } = network.clientsFor(region);
    const { QueueUrls = [] } = await sqs.send(new ListQueuesCommand({}));
    const QueueUrl = QueueUrls.find((url) => url.endsWith("transfers"));
    const { Attributes = {} } = await sqs.send(
      new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ["All"] }),
    );
    const { ApproximateNumberOfMessages, ApproximateNumberOfMessagesNotVisible } = Attributes;
    return ApproximateNumberOfMessages === "0" && ApproximateNumberOfMessagesNotVisible === "0";
  }

  for (const protocol of ["AMQP", "OpenWire", "STOMP"] as const) {
    const open = (queue: string) => tellers[protocol](gateway.ports[protocol], queue);
    for (const step of steps) {
      const name = `${protocol} ${step.name}`;
      const batch = createTransfers(name);
      for (const transfer of batch) await bank.send("transfers", JSON.stringify(transfer));
      const teller = await open("transfers");
      await vi.waitUntil(() => teller.listReceived().length === 2, wait);
      const restarted = gateway.killAt(step);
      await teller.commit("ledger.fifo", toEntries(batch)).catch(() => {});
      await restarted;

      const successor = await open("transfers");
      await vi.waitUntil(() => successor.listReceived().length === 2 || isEmpty(), wait);
      expect(successor.listReceived().length, name).toBe(step === beforeWrite ? 2 : 0);
      if (step === beforeWrite) await successor.commit("ledger.fifo", toEntries(batch));
      successor.close();
    }

    // No input returns for this commit, so only a sweep can finish it.
    const sender = await open("idle");
    const restarted = gateway.killAt(amidSends);
    const entries = toEntries(createTransfers(`${protocol} without inputs`));
    await expect(sender.commit("ledger.fifo", entries)).rejects.toBeDefined();
    await restarted;
  }

  const pending = new ScanCommand({ TableName: table, IndexName: "pending" });
  const { dynamodb } = network.clientsFor(region);
  await vi.waitUntil(async () => (await dynamodb.send(pending)).Count === 0, wait);
  // The ledger is one FIFO group, so any repeated entry would arrive before this one.
  await bank.send("ledger.fifo", JSON.stringify({ id: "end" }));
  await vi.waitUntil(() => ledger.at(-1)?.id === "end", wait);
  ledger.pop();

  const sum = (amounts: number[]) => amounts.reduce((total, amount) => total + amount, 0);
  for (const account of accounts) {
    const booked = ledger.filter((entry) => entry.account === account).map(({ amount }) => amount);
    const owed = transfers.map(
      ({ from, to, amount }) => amount * (Number(to === account) - Number(from === account)),
    );
    expect(sum(booked), account).toBe(sum(owed));
  }
  const attempts = [...Map.groupBy(ledger, ({ attempt }) => attempt).values()];
  expect(attempts).toMatchObject(
    Array(transfers.length / 2).fill([0, 1, 2, 3].map((position) => ({ position }))),
  );
});
