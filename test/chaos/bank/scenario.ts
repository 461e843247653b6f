import { toDestination } from "../../../core/destination/destination.ts";
import { createFaultInjector } from "../../support/histories/fault-injector.ts";
import { createSeededRandom } from "../../support/hostile/random.ts";
import { drawDepthLag } from "../../support/memory/depth-lag.ts";
import { type SimulatedNetwork, simulate } from "../../support/simulator/network.ts";
import { networkOf, pair } from "../../support/simulator/topologies.ts";
import { createBody } from "../cells.ts";
import { createNetworkFaults } from "../network/faults.ts";
import { listQueuedBodies } from "../network/final-state.ts";
import { addToBalance } from "./accounts.ts";
import { createBranch, type HandlerKind } from "./branch.ts";

export interface BankRun {
  readonly seed: number;
  readonly violations: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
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
  "send pending",
] as const;
const amount = 100;
const rounds = 4;
const transfersPerRound = 3;

/**
 * Debits transfers at broker a and credits them at broker b, under the network scenario's faults.
 * Each transfer has its own accounts, so that a loss and a duplicate cannot cancel out.
 */
export async function runBankScenario(seed: number, kind: HandlerKind): Promise<BankRun> {
  const draw = createSeededRandom(seed);
  const injector = createFaultInjector(draw, (fault, port) => [`${fault} × ${port}`]);
  const clock = { now: () => 0 };
  // No window excuses a duplicate here.
  const faults = createNetworkFaults(injector, { opened() {} }, () => clock.now());
  const credits = creditPaths[seed % creditPaths.length] ?? creditPaths[0];
  const isTopic = credits.startsWith("topic:");
  const declared = { queues: credits.endsWith(".fifo") ? ["credits.fifo"] : [] };
  const net = await simulate(networkOf(pair, {}, { brokers: { a: declared, b: declared } }), {
    ...drawDepthLag(seed),
    disturbance: faults,
    conditionsAffectSns: true,
  });
  clock.now = net.now;

  const world = { net, injector, kind };
  const payer = createBranch(world, "a", ({ text }, tx) => {
    tx.write(addToBalance(text, -amount));
    // Each attempt splits the amount differently, so outputs of two attempts do not add up.
    const part = 1 + Math.floor(draw("split") * (amount - 1));
    for (const share of [part, amount - part])
      tx[isTopic ? "publish" : "send"](credits, `${text} ${share}`);
  });
  const payee = createBranch(world, "b", ({ text }, tx) => {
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

  const transfers: string[] = [];
  function sendTransfer(): void {
    const transfer = createBody("queue.audited", transfers.length);
    transfers.push(transfer);
    const isRetried = injector.tryInject("response lost", "producer's send", 6);
    net.send("a", debits, isRetried ? [transfer, transfer] : [transfer], {
      deduplicationId: transfer,
      ...(draw("expires") < 0.3 && { expiration: net.now() + 20_000 }),
    });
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
      sendTransfer();
      await net.run(1_000);
      await clients[1].wake();
    },
    // The command can crash too.
    "send pending": () => payer.sendPending().catch(() => {}),
  };

  injector.begin();
  for (let round = 0; round < rounds; round += 1) {
    const incident = incidents[Math.floor(draw("incident") * incidents.length)] ?? "heal";
    injector.recordFault(incident, "incident");
    await actions[incident]();
    for (let count = 0; count < transfersPerRound; count += 1) sendTransfer();
    await net.run(Math.ceil(draw("wait") * 90) * 1_000);
  }
  injector.end();
  heal();
  await payer.sendPending();
  for (let turn = 0; turn < 20 && listQueuedBodies(net).length > 0; turn += 1) {
    redrive();
    await net.run(2 * 60_000);
  }

  const violations = listQueuedBodies(net).map((body) => `${body} is still queued`);
  for (const transfer of transfers) {
    const [paid, received] = [payer, payee].map(({ balances }) => balances.get(transfer) ?? 0);
    if (paid !== -amount || received !== amount)
      violations.push(`${transfer} of ${amount} left the balances ${paid} and ${received}`);
  }
  return { seed, violations, counts: Object.fromEntries(injector.faultCounts) };
}

/** Returns the debits that expired to the ingress queue, as `spanmq dlq redrive` does. */
function redriveExpired({ cloud: { queues }, broker }: SimulatedNetwork): void {
  const { own, queueOf } = broker("a").where;
  const shared = queueOf({ to: "queue", destination: toDestination("queue://ActiveMQ.DLQ") });
  for (const arn of [shared.arn, own.queueArn(own.deadLettersQueue)])
    for (const { body, attributes, receipt } of queues.receive(arn, 1_000, 0) ?? []) {
      queues.send(own.queueArn(own.ingressQueue), { body, attributes });
      queues.remove(arn, receipt);
    }
}
