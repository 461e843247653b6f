import type { TransactResult } from "../../../client/index.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import { drawBasePolicy } from "../../support/base-policy.ts";
import { createFaultInjector } from "../../support/histories/fault-injector.ts";
import { createSeededRandom } from "../../support/hostile/random.ts";
import { drawDepthLag } from "../../support/memory/depth-lag.ts";
import { type SimulatedNetwork, simulate } from "../../support/simulator/network.ts";
import { networkOf, pair } from "../../support/simulator/topologies.ts";
import { createBody } from "../cells.ts";
import { createNetworkFaults } from "../network/faults.ts";
import { listQueuedBodies } from "../network/final-state.ts";
import { addToBalance, withdraw } from "./accounts.ts";
import { createBranch, type HandlerKind } from "./branch.ts";

export interface BankRun {
  readonly seed: number;
  readonly violations: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

interface Transfer {
  readonly id: string;
  readonly isFunded: boolean;
  /** False if the transfer may never commit: its message can expire, or its request failed. */
  isOwed: boolean;
  readonly responses: TransactResult[];
}

const debits = "queue://debits";
const creditPaths = ["queue://credits", "queue://credits.fifo", "topic://credits"] as const;
const incidents = [
  "cut",
  "hangs",
  "loses-response",
  "heal",
  "redrive",
  "restore",
  "restart",
  "sweep",
] as const;
const amount = 100;
const rounds = 4;
const transfersPerRound = 3;

/** The client reads `Date.now` to tell which outputs are overdue, so that follows the simulation. */
export async function runBankScenario(seed: number, kind: HandlerKind): Promise<BankRun> {
  const { now } = Date;
  try {
    return await runTransfers(seed, kind);
  } finally {
    Date.now = now;
  }
}

/**
 * Debits transfers at broker a and credits them at broker b, under the network scenario's faults.
 * Each transfer has its own accounts, so that a loss and a duplicate cannot cancel out.
 * A transfer arrives as a message or as a request, and is declined if its account has no funds.
 */
async function runTransfers(seed: number, kind: HandlerKind): Promise<BankRun> {
  const draw = createSeededRandom(seed);
  const injector = createFaultInjector(draw, (fault, port) => [`${fault} × ${port}`]);
  const clock = { now: () => 0 };
  // No window excuses a duplicate here.
  const faults = createNetworkFaults(injector, { opened() {} }, () => clock.now());
  const credits = creditPaths[seed % creditPaths.length] ?? creditPaths[0];
  const isTopic = credits.startsWith("topic:");
  const method = isTopic ? "publish" : "send";
  const declared = { queues: credits.endsWith(".fifo") ? ["credits.fifo"] : [] };
  const net = await simulate(networkOf(pair, {}, { brokers: { a: declared, b: declared } }), {
    basePolicy: drawBasePolicy(seed),
    ...drawDepthLag(seed),
    disturbance: faults,
    conditionsAffectSns: true,
  });
  clock.now = net.now;
  Date.now = net.now;

  const world = { net, injector, kind };
  const payer = createBranch(world, "a", (text, tx) => {
    tx.write(withdraw(text, amount));
    tx.onConditionFailed((refusal) => {
      refusal.write(addToBalance(toDeclines(text), 1));
      refusal[method](credits, `${toDeclines(text)} 1`);
    });
    // Each attempt splits the amount differently, so outputs of two attempts do not add up.
    const part = 1 + Math.floor(draw("split") * (amount - 1));
    for (const share of [part, amount - part]) tx[method](credits, `${text} ${share}`);
  });
  const payee = createBranch(world, "b", (text, tx) => {
    const [account = "", share] = text.split(" ");
    tx.write(addToBalance(account, Number(share)));
  });
  const clients = [net.connect("a"), net.connect("b")] as const;
  const subscription = isTopic
    ? { durable: { clientID: "bank", subscriptionName: "credits" } }
    : {};
  await clients[0].consume(debits, {}, { acks: true, handle: payer.handle });
  await clients[1].consume(credits, subscription, { acks: true, handle: payee.handle });
  await net.run();
  const restore = net.backUp(draw("restored") < 0.5 ? "a" : "b");

  const transfers: Transfer[] = [];
  async function sendTransfer(): Promise<void> {
    const id = createBody("queue.audited", transfers.length);
    const transfer: Transfer = { id, isFunded: draw("funded") < 0.7, isOwed: true, responses: [] };
    transfers.push(transfer);
    if (!transfer.isFunded) payer.unfunded.add(id);
    const copies = injector.tryInject("response lost", "producer's send", 6) ? [id, id] : [id];
    if (kind === "transactional" && draw("is a request") < 0.4) return request(transfer, copies);
    transfer.isOwed = draw("expires") >= 0.3;
    net.send("a", debits, copies, {
      deduplicationId: id,
      ...(!transfer.isOwed && { expiration: net.now() + 20_000 }),
    });
  }
  /** The caller repeats its request a few times, whatever the answer, and may never get one. */
  async function request(transfer: Transfer, copies: readonly string[]): Promise<void> {
    do {
      const responses = await Promise.all(copies.map(payer.request));
      transfer.responses.push(...responses.filter((response) => response !== undefined));
    } while (draw("repeats") < 0.4);
    transfer.isOwed = transfer.responses.length > 0;
    if (transfer.responses.at(-1)?.hasPendingOutputs) injector.recordFault("pending", "request");
  }
  function heal(): void {
    net.heal("a", "b");
    net.timeOutSends("a", "b");
  }
  function redrive(): void {
    faults.redrive(net.cloud.queues);
    redriveExpired(net);
  }
  const actions: Record<(typeof incidents)[number], () => unknown> = {
    cut: () => net.cut("a", "b"),
    hangs: () => net.timeOutSends("a", "b", "hangs"),
    "loses-response": () => net.timeOutSends("a", "b", "loses-response"),
    heal,
    redrive,
    restore,
    async restart() {
      clients[1].goSilent();
      await net.run(5 * 60_000);
      await sendTransfer();
      await net.run(1_000);
      await clients[1].wake();
    },
    sweep: payer.runScheduledSweep,
  };

  injector.begin();
  for (let round = 0; round < rounds; round += 1) {
    const incident = incidents[Math.floor(draw("incident") * incidents.length)] ?? "heal";
    injector.recordFault(incident, "incident");
    await actions[incident]();
    for (let count = 0; count < transfersPerRound; count += 1) await sendTransfer();
    await net.run(Math.ceil(draw("wait") * 90) * 1_000);
  }
  injector.end();
  heal();
  // Nobody sends outputs by hand or redrives expired debits from here on. Only the dead letters
  // that the network's faults injected are returned.
  const listStuck = () => listQueuedBodies(net, (arn) => arn === getExpiredQueueArn(net));
  for (let turn = 0; turn < 20 && (turn < 2 || listStuck().length > 0); turn += 1) {
    faults.redrive(net.cloud.queues);
    await payer.runScheduledSweep();
    await net.run(2 * 60_000);
  }

  const violations = [
    ...listStuck().map((body) => `${body} is still queued`),
    ...transfers.flatMap((transfer) => checkTransfer(transfer, [payer.balances, payee.balances])),
  ];
  return { seed, violations, counts: Object.fromEntries(injector.faultCounts) };
}

/** Names the account that counts how often a transfer was declined. */
function toDeclines(transfer: string): string {
  return `${transfer}:declined`;
}

function checkTransfer(
  { id, isFunded, isOwed, responses }: Transfer,
  branches: readonly ReadonlyMap<string, number>[],
): string[] {
  const read = (account: string) => branches.map((balances) => balances.get(account) ?? 0);
  const state = `the balances ${read(id)} and the declines ${read(toDeclines(id))}`;
  const isCharged = state === `the balances ${-amount},${amount} and the declines 0,0`;
  const isDeclined = state === "the balances 0,0 and the declines 1,1";
  const isUntouched = state === "the balances 0,0 and the declines 0,0";
  if (!(isCharged || (isDeclined && !isFunded) || (isUntouched && !isOwed)))
    return [`${id} of ${amount} left ${state}`];
  const areTrue =
    responses.every(({ isRefused }) => isRefused === isDeclined) &&
    responses.filter(({ isNew }) => isNew).length <= 1;
  return areTrue ? [] : [`${id} left ${state}, but answered ${JSON.stringify(responses)}`];
}

/** Returns the debits that expired to the ingress queue, as `spanmq dlq redrive` does. */
function redriveExpired(net: SimulatedNetwork): void {
  const { queues } = net.cloud;
  const { own } = net.broker("a").where;
  for (const arn of [getExpiredQueueArn(net), own.queueArn(own.deadLettersQueue)])
    for (const { body, attributes, receiptHandle } of queues.receive(arn, 1_000, 0) ?? []) {
      queues.send(own.queueArn(own.ingressQueue), { body, attributes });
      queues.remove(arn, receiptHandle);
    }
}

function getExpiredQueueArn({ broker }: SimulatedNetwork): string {
  const destination = toDestination("queue://ActiveMQ.DLQ");
  return broker("a").where.queueOf({ to: "queue", destination }).arn;
}

export function runBankSeed(seed: number): Promise<BankRun> {
  return runBankScenario(seed, "transactional");
}
