// Puts a network into a scenario's state, and knows what is true in it.

import { onTestFinished } from "vitest";
import type { AdminClient } from "../../../admin/index.ts";
import { minuteMs } from "../../support/durations.ts";
import { aFunction, aHandlerModule, toModules } from "../../support/virtual-aws/applications.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { seedRandomness } from "../../support/virtual-aws/seeded-randomness.ts";
import { startVirtualNetwork } from "../../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "../enforced-account.ts";
import {
  archiveArn,
  type Broker,
  type Failure,
  findBridge,
  getSource,
  networks,
  regions,
  type Scenario,
} from "./scenario.ts";

export type Incident = Awaited<ReturnType<typeof startIncident>>;

export const countLagMs = minuteMs;

const body = "the missing message";
const pair = { from: "us", to: "eu" };
/** These hold a standby's copies, which are not the message. */
const copyQueues = /journal|pending.copies/;

export async function startIncident(scenario: Scenario) {
  const { network, destination, promotion, isPaused, stoppedLink, failure } = scenario;
  const source = getSource(scenario);
  const functions = (scenario.functions ?? []).map((at) => aFunction(at, `worker-${at}`, source));
  const { stacks } = prepareNetwork(networks[network], functions, countLagMs / 1_000);
  const handledAt = new Set<string>();
  onTestFinished(seedRandomness(scenario.seed));
  const aws = await startVirtualNetwork(stacks, {
    instantCalls: true,
    depthLag: { depthLagMs: countLagMs },
    queues: [archiveArn],
    applications: toModules(functions, ({ broker }) =>
      aHandlerModule(() => void handledAt.add(broker)),
    ),
  });
  const admin = await aws.connectAdmin();
  const bridge = findBridge(scenario);
  /** What is wrong now. Every command and repair updates it. */
  const state = {
    consumers: new Set<Broker>(scenario.functions),
    failures: new Map<Failure["at"], Failure>(),
    /** The places that have failed at some time, and may still be catching up. */
    hasFailed: new Set<string>(),
    isPromoted: false,
    isPaused: false,
    isLinkStopped: false,
    isBridgePaused: false,
    isBridgeStopped: false,
  };

  async function consume(broker: Broker): Promise<void> {
    const client = await aws.connect(broker);
    const handle = () => void handledAt.add(broker);
    if (source.startsWith("topic:")) await client.subscribe(source, handle);
    else await client.consume(source, handle);
    await client.ready();
    state.consumers.add(broker);
  }

  function fail(each: Failure): void {
    aws.failServices(regions[each.at], [each]);
    state.failures.set(each.at, each);
    state.hasFailed.add(each.at);
  }

  function restore(at: Failure["at"]): void {
    aws.restore(regions[at]);
    state.failures.delete(at);
  }

  async function commandBridge(verb: "pause" | "resume" | "stop" | "start", name: string) {
    await (await admin.getBridge(name))[verb]();
    if (verb === "pause" || verb === "resume") state.isBridgePaused = verb === "pause";
    else state.isBridgeStopped = verb === "stop";
  }

  /** Returns what a suggested command does, or nothing if it only reads. */
  function findChange(command: readonly string[] = []): (() => Promise<unknown>) | undefined {
    const [name, first = "", second = ""] = command;
    const option = (flag: string) => String(command[command.indexOf(flag) + 1]);
    if (name === "resume")
      return () => admin.resumeQueue({ destination: first }).then(() => (state.isPaused = false));
    if (name === "link" && first === "start")
      return () => admin.startLink(second).then(() => (state.isLinkStopped = false));
    if (name === "bridge" && (first === "resume" || first === "start"))
      return () => commandBridge(first, second);
    if (name === "promote" && first === "--end")
      return () =>
        admin
          .endPromotion({ from: option("--from"), to: option("--to") })
          .then(() => (state.isPromoted = false));
    if (
      !name ||
      /^(status|consumers|doctor|browse|why|\w+ (list|status))\b/.test(command.join(" "))
    )
      return undefined;
    throw new Error(`add the command "${command.join(" ")}" to findChange`);
  }

  const holds = (arn: string) =>
    aws.cloud.queues.peek(arn).some((each) => each.body.includes(body));

  /** A queue's message needs one consumer, and a topic's needs all. */
  function hasArrived(): boolean {
    const results = [...state.consumers].map((broker) => handledAt.has(broker));
    if (bridge) results.push(holds(archiveArn));
    return results.includes(true) && (source.startsWith("queue:") || !results.includes(false));
  }

  /** Lists the brokers' queues that hold the message. */
  function locate(): { readonly broker: string; readonly queue: string }[] {
    return aws.cloud.queues
      .arns()
      .filter((arn) => arn !== archiveArn && !copyQueues.test(arn) && holds(arn))
      .map((arn) => ({
        broker: String(aws.brokers.find(({ region }) => arn.includes(region))?.broker),
        queue: String(arn.split(":")[5]),
      }));
  }

  for (const broker of scenario.consumers) await consume(broker);
  const producer = await aws.connect(scenario.from);
  await producer.ready();
  onTestFinished(() => [...state.failures.keys()].forEach(restore));

  // An operator's commands need a working network, so the outages that last come after them.
  if (promotion && promotion !== "lost") await promote(admin);
  if (isPaused) await admin.pauseQueue({ destination: source }).then(() => (state.isPaused = true));
  if (stoppedLink) await admin.stopLink(stoppedLink).then(() => (state.isLinkStopped = true));
  for (const verb of scenario.bridgeCommands ?? []) await commandBridge(verb, String(bridge));
  if (promotion === "lost") await promote(admin);
  if (failure) fail(failure);
  await sleep(scenario.ageMs);

  async function promote(operator: AdminClient): Promise<void> {
    if (promotion !== "planned") fail({ at: "us", mode: "error" });
    await operator.promote({ ...pair, planned: promotion === "planned" });
    state.isPromoted = true;
    if (promotion === "lost" || promotion === "planned") return;
    restore("us");
    await sleep(minuteMs);
    if (promotion === "ended")
      await operator.endPromotion(pair).then(() => (state.isPromoted = false));
  }

  return {
    scenario,
    state,
    admin,
    restore,
    findChange,
    hasArrived,
    locate,
    send: (): Promise<unknown> =>
      destination.startsWith("topic:")
        ? producer.publish(destination, body)
        : producer.send(destination, body, destination.endsWith(".fifo") ? { groupId: "g" } : {}),
  };
}
