import { type ConnectOptions, connect, UnprotectedError } from "../../../../client/index.ts";
import { grantConsumeByName, grantSendByName } from "../../../../infra/iam/destination-grants.ts";
import type { HandlerModule } from "../../../../local/resources/resource-type.ts";
import { brokers, getAddresses, regions } from "../../../combinations/network.ts";
import { watchPermissions } from "../../../combinations/permissions.ts";
import type { Broker } from "../../../combinations/plan.ts";
import { createSeededRandom } from "../../../support/hostile/random.ts";
import { createSession, forgetObservations } from "../../../support/iam/recorder.ts";
import { createApplicationRole } from "../../../support/iam/roles.ts";
import { drawDepthLag } from "../../../support/memory/depth-lag.ts";
import {
  type AccountOptions,
  startRunningAccount,
} from "../../../support/virtual-aws/running-account.ts";
import { sleep } from "../../../support/virtual-aws/running-clock.ts";
import type { Call } from "../../../support/virtual-aws/sdk.ts";
import { seedRandomness } from "../../../support/virtual-aws/seeded-randomness.ts";
import { ShareWatch } from "../../../support/virtual-aws/shares.ts";
import { accessNetwork } from "../../../support/virtual-aws/virtual-network.ts";
import { traceCall, traceEvent } from "../../trace.ts";
import type { Account } from "./account.ts";
import { Faults } from "./faults.ts";
import { createHistory } from "./history.ts";
import {
  flows,
  getStacks,
  listConsumers,
  networkInput,
  polledQueues,
  pollerNetworkInput,
  subscription,
} from "./network.ts";
import { Observer } from "./observer.ts";
import { type Plan, peers, withDefaults } from "./plan.ts";
import { startPlainApplication } from "./pollers.ts";
import { tapSqs } from "./sqs-tap.ts";
import { DurableSubscriber } from "./subscriber.ts";
import { type Producer, Traffic } from "./traffic.ts";

export type World = Awaited<ReturnType<typeof startWorld>>;

/** A drill starts at 00:10:00 on the virtual clock, when both brokers have heard of each other. */
const warmUpMs = 600_000;
/** The brokers know of the workers before the first message. */
const workerStartMs = 30_000;
/** Each batch stays in flight beyond the next round of events, so the feed is never empty. */
const busyFeedMs = 30_000;
const producerRoles = { us: createProducerRole("us"), eu: createProducerRole("eu") };
const workerRoles = { us: createWorkerRole("us"), eu: createWorkerRole("eu") };
const sidecarRoles = { us: createSidecarRole("us"), eu: createSidecarRole("eu") };

/** Deploys both regions to a new account, and connects a producer and any worker in each. */
export async function startWorld(plan: Plan, defer: NonNullable<AccountOptions["defer"]>) {
  const deployment = withDefaults(plan);
  const stacks = getStacks(deployment);
  forgetObservations();
  const permissions = watchPermissions(Object.values(stacks));
  defer(seedRandomness(plan.seed));
  const observeCall = (call: Call) => {
    permissions.check(call);
    traceCall(call);
  };
  const options = { instantReads: true, batchingWindows: true, defer };
  const aws = startRunningAccount(drawDepthLag(plan.seed), observeCall, options);
  const startedAt = Date.now() + warmUpMs;
  const now = () => (Date.now() - startedAt) / 1_000;
  const history = createHistory(deployment);
  const traffic = new Traffic(history, now);
  const observer = new Observer(aws, stacks, history);
  const sessions = new Map<string, Broker>();
  const faults = new Faults(
    aws,
    (caller) => sessions.get(caller) ?? brokers.find((broker) => caller.includes(`-${broker}-`)),
  );
  const shares = new ShareWatch();
  shares.pickWrites = () => Math.floor(6 * createSeededRandom(plan.seed)(`${shares.started}`));
  aws.beforeCall(shares.onCall);
  const delaySchedule = createScheduleDelays(aws, plan.seed);
  aws.interfere((call) =>
    call.operation === "RunSchedule" ? delaySchedule(call) : faults.interfere(call),
  );

  const modules: Record<string, HandlerModule> = {
    "admin/failover.entry.ts": faults.functions.module,
  };
  for (const broker of brokers)
    for (const [queue, { createModules }] of listConsumers(deployment))
      Object.assign(modules, createModules?.(broker, queue, traffic.createHandler(broker)));

  const deploy = (broker: Broker) => aws.deploy(stacks[broker], modules);
  const { locate, connectAdmin } = accessNetwork(aws, "shop", regions);

  function createConnectOptions(broker: Broker, roles: typeof producerRoles): ConnectOptions {
    const session = createSession(roles[broker]);
    sessions.set(session.AWS_SESSION_TOKEN as string, broker);
    const location = locate(broker);
    return {
      network: "shop",
      ...location,
      env: { ...location.env, ...session },
      onProblem(problem) {
        traceEvent(`client: ${broker}: ${problem.message}`);
        if (problem instanceof UnprotectedError) traffic.unprotectedIds.add(problem.messageId);
      },
    };
  }

  async function connectClient(broker: Broker, roles: typeof producerRoles, identity = {}) {
    const connection = await connect({ ...createConnectOptions(broker, roles), ...identity });
    defer(() => connection.close());
    return connection;
  }

  async function startWorker(broker: Broker): Promise<void> {
    const consumers = listConsumers(deployment).filter(([, { start }]) => start);
    if (consumers.length === 0) return;
    const connection = await connectClient(broker, workerRoles);
    for (const [queue, { start }] of consumers)
      await start?.(connection, queue, traffic.createHandler(broker));
  }

  async function startPlainApplications() {
    const tap = tapSqs();
    defer(tap.stop);
    async function start(broker: Broker) {
      const connection = createConnectOptions(broker, sidecarRoles);
      const handle = traffic.createHandler(broker);
      const peerRegion = regions[peers[broker]];
      const options = { connection, peerRegion, handle, tap, history };
      const application = await startPlainApplication(options);
      defer(application.stop);
      return application;
    }
    return { us: await start("us"), eu: await start("eu") };
  }

  async function connectProducer(broker: Broker): Promise<Producer> {
    const client = await connectClient(broker, producerRoles);
    return plainApplications?.[broker].createProducer(client) ?? client;
  }

  for (const broker of brokers) await deploy(broker);
  await sleep(startedAt - workerStartMs - Date.now());
  for (const broker of brokers) await startWorker(broker);
  const terminal = { interruption: new AbortController() };
  for (const own of deployment.hasSubscriber ? brokers.map((each) => getAddresses(each)) : [])
    aws.deleteDelaysMs.set(own.queueArn(own.feedQueue()), busyFeedMs);
  const subscriber = deployment.hasSubscriber
    ? new DurableSubscriber(
        history,
        (broker) => connectClient(broker, workerRoles, { clientID: subscription.clientID }),
        (broker) => traffic.createHandler(broker),
        async (onProgress) => {
          const { signal } = terminal.interruption;
          await (await connectAdmin()).moveDurable({
            ...subscription,
            from: "eu",
            to: "us",
            signal,
            onProgress,
          });
        },
      )
    : undefined;
  subscriber?.update(now());
  const plainApplications = deployment.hasPollers ? await startPlainApplications() : undefined;
  await sleep(startedAt - Date.now());
  const producers = { us: await connectProducer("us"), eu: await connectProducer("eu") };
  return {
    aws,
    now,
    history,
    traffic,
    observer,
    faults,
    shares,
    producers,
    plainApplications,
    subscriber,
    /** Its signal stops the commands that the person is running. */
    terminal,
    deploy,
    listDenials: permissions.listDenials,
    /** A person is in neither region, and each command has a new connection. */
    connectAdmin,
  };
}

function createProducerRole(broker: Broker) {
  const targets = Object.values(flows).map(({ target }) => target);
  return createApplicationRole(networkInput, broker, (role, { local }) =>
    grantSendByName(role, local, targets),
  );
}

function createWorkerRole(broker: Broker) {
  const queues = Object.values(flows).map(({ queue }) => queue);
  return createApplicationRole(networkInput, broker, (role, { local }) =>
    grantConsumeByName(role, local, queues),
  );
}

function createSidecarRole(broker: Broker) {
  return createApplicationRole(pollerNetworkInput, broker, (role, { local }) =>
    grantConsumeByName(role, local, polledQueues),
  );
}

/** Gives each schedule its own second of the minute, by replacing its invocation with a later one. */
function createScheduleDelays(aws: Account, seed: number): (call: Call) => object {
  return ({ input: { arn, event } }) => {
    const delayMs = Math.floor(60_000 * createSeededRandom(seed)(arn));
    setTimeout(() => aws.invoke(arn, structuredClone(event)).catch(() => {}), delayMs);
    return {};
  };
}
