// Each workload runs a modelled network, in which real processes take some of the invocations.
import { toBatches } from "../../core/batches.ts";
import { toWireDrainRequest } from "../../core/model/events.ts";
import type { Environment } from "../../local/lambda/functions.ts";
import { sleep } from "../../test/support/virtual-aws/running-clock.ts";
import type { Call } from "../model/aws/call.ts";
import type { ModelCloud } from "../model/aws/cloud.ts";
import { eu, inboundUrls, runOnModelNetwork, us } from "../model/network.ts";
import { createBodies, produce, verifyDelivery } from "../model/traffic.ts";
import { body } from "../standby/network.ts";
import { runPromotion } from "../standby/promotion.ts";
import { type Diversion, divert } from "./divert.ts";
import { type Instance, type Sample, startInstance } from "./instance.ts";
import type { PlainMove } from "./plain-sdk.entry.ts";

/** Dispatch, and the function of plain-sdk.entry.ts. */
export interface Sides<T> {
  readonly ours: T;
  readonly sdk: T;
}

export interface DispatchSamples {
  readonly coldStarts: Sides<{ readonly initMs: number; readonly firstMs: number }[]>;
  /** The sender's and the receiver's invocations. */
  readonly single: readonly Sample[];
  readonly full: readonly Sample[];
  /** In `halves`, the SDK's function moves batches of five. */
  readonly drains: Sides<Sample[]> & { readonly halves: Sample[] };
}

const queue = "remote";
const coldRounds = 5;
/** As many again warm the instance up. */
const measuredBatches = 100;
const drainRounds = 2;
const drainedMessages = 4_000;
/** Its calls overlap about as much as a drain's, so the host's load affects both alike. */
const plainMove: PlainMove = {
  from: us.queueUrl("plain-from"),
  to: us.queueUrl("plain-to"),
  batchSize: 10,
  loops: 25,
};
const promotedMessages = 10_000;

export async function sampleDispatch(bundles: Sides<string>): Promise<DispatchSamples> {
  const { cloud, environment, now, ...samples } = await runOnModelNetwork(async ({ cloud }) => {
    for (const QueueName of ["plain-from", "plain-to"])
      callSqs(cloud, "CreateQueue", { QueueName });
    const cold = await sampleColdStarts(cloud, bundles);
    await using warm = divert(cloud, bundles.ours, (name) => name.endsWith("-dispatch"));
    const sampleBatches = async (size: number): Promise<Sample[]> => {
      await sendBatches(cloud, measuredBatches, size);
      warm.takeSamples();
      await sendBatches(cloud, measuredBatches, size);
      return warm.takeSamples().filter(({ sentMessages }) => sentMessages === size);
    };
    const full = await sampleBatches(10);
    return { ...cold, full, single: await sampleBatches(1), cloud, now: Date.now() };
  });
  return { ...samples, drains: await sampleDrains(cloud, bundles, environment, now) };
}

export interface PromotionSamples {
  /** The invocations of the standby's bundle. */
  readonly samples: readonly Sample[];
  /** What the model measures by itself in the same promotion. */
  readonly ownMs: number;
}

export async function samplePromotion(bundle: string): Promise<PromotionSamples> {
  // The first run warms the model's code up, as a long promotion does.
  await runPromotion(promotedMessages);
  const { ownCpuMs } = await runPromotion(promotedMessages);
  await using cleanUp = new AsyncDisposableStack();
  let standby: Diversion | undefined;
  await runPromotion(promotedMessages, {
    beforeCommand(cloud) {
      standby = cleanUp.use(divert(cloud, bundle, (name) => name.endsWith("-standby")));
    },
  });
  return { samples: standby?.takeSamples() ?? [], ownMs: ownCpuMs };
}

async function sampleColdStarts(cloud: ModelCloud, bundles: Sides<string>) {
  const coldStarts: DispatchSamples["coldStarts"] = { ours: [], sdk: [] };
  let environment: Environment = {};
  async function startCold(side: keyof typeof bundles, event: unknown): Promise<unknown> {
    await using instance = await startInstance(bundles[side], environment, cloud.perform);
    const result = await instance.invoke(event);
    for (const { cpuMs } of instance.samples)
      coldStarts[side].push({ initMs: instance.initMs, firstMs: cpuMs });
    return result;
  }
  cloud.divertInvocation = (variables, event) => {
    if (!JSON.stringify(event).includes(us.ingressQueue)) return undefined;
    environment = variables;
    return cloud.withClockStopped(async () => {
      fillQueue(cloud, plainMove.from, 1);
      await startCold("sdk", { ...plainMove, loops: 1 });
      return startCold("ours", event);
    });
  };
  for (let round = 0; round < coldRounds; round += 1) await sendBatches(cloud, 1, 1);
  return { coldStarts, environment };
}

/** Runs after the network has stopped, so that no receiver competes for the machine. */
async function sampleDrains(
  cloud: ModelCloud,
  bundles: Sides<string>,
  environment: Environment,
  now: number,
): Promise<DispatchSamples["drains"]> {
  await using ours = await startInstance(bundles.ours, environment, cloud.perform);
  await using sdk = await startInstance(bundles.sdk, environment, cloud.perform);
  await using halves = await startInstance(bundles.sdk, environment, cloud.perform);
  const request = toWireDrainRequest({
    queue: { to: "queue", destination: { kind: "queue", name: queue } },
    drainId: "bench",
    counter: 0,
    viewRevision: 0,
  });
  async function drain(
    instance: Instance,
    event: object,
    { from, to }: Pick<PlainMove, "from" | "to">,
  ): Promise<void> {
    const arrivals = cloud.watch(to.replace(/.*\//, ""));
    fillQueue(cloud, from, drainedMessages);
    await instance.invoke(event, now);
    if (arrivals.length !== drainedMessages)
      throw new Error(`A drain moved ${arrivals.length} of ${drainedMessages} messages.`);
  }
  const overLink = { from: us.queueUrl(us.queue(queue)), to: inboundUrls.standard };
  for (let round = 0; round <= drainRounds; round += 1) {
    await drain(ours, request, overLink);
    await drain(sdk, plainMove, plainMove);
    await drain(halves, { ...plainMove, batchSize: 5 }, plainMove);
  }
  return {
    ours: ours.samples.slice(1),
    sdk: sdk.samples.slice(1),
    halves: halves.samples.slice(1),
  };
}

function fillQueue(cloud: ModelCloud, QueueUrl: string, count: number): void {
  for (const MessageBody of createBodies(body, count))
    callSqs(cloud, "SendMessage", { QueueUrl, MessageBody });
}

function callSqs({ perform }: ModelCloud, operation: string, input: Call["input"]): void {
  perform({ service: "sqs", region: us.location.region, operation, input });
}

async function sendBatches(cloud: ModelCloud, count: number, size: number): Promise<void> {
  const arrivals = cloud.watch(eu.queue(queue));
  const bodies = createBodies(body, count * size);
  for (const batch of toBatches(bodies, { maxItems: size })) {
    await produce(cloud, queue, batch);
    await sleep(35);
  }
  await verifyDelivery(arrivals, bodies);
}
