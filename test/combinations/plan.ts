import { createPicks } from "../support/histories/picks.ts";
import { createSeededRandom } from "../support/hostile/random.ts";
import { drawDepthLag } from "../support/memory/depth-lag.ts";
import { type Combination, describeValues } from "./dimensions.ts";

export type Broker = "us" | "eu";
export type Plan = ReturnType<typeof planRun>;

/** Derives the facts of one run from its combination, and draws its other settings. */
export function planRun(combination: Combination, seed: number) {
  const { message, producer, consumer, event } = combination;
  const random = createSeededRandom(seed);
  const { pick, upTo } = createPicks((stream) => random(stream + describeValues(combination)));
  const isFifo = message.startsWith("FIFO");
  const isTopic = consumer === "durable" || consumer === "shared";
  const suffix = isFifo ? ".fifo" : "";
  const movesBroker = event === "promotion" || event === "failback";
  const isPlain = /^(Lambda without|plain SDK|bridge)/.test(consumer);
  const isDeclared = isPlain || consumer.startsWith("Lambda");
  const isIncomplete = event === "deployment under traffic";
  const staysConnected =
    ["none", "redrive", "poison", "redeployment", "pause"].includes(event) || isIncomplete;
  return {
    ...combination,
    isFifo,
    isTopic,
    /** A topic needs no home, and ignores the key. */
    hasHome: message === "FIFO with a home" && !isTopic,
    movesBroker,
    suffix,
    name: `orders${suffix}`,
    destination: `${isTopic ? "topic" : "queue"}://orders${suffix}`,
    /** A plain consumer sends no receipts, and does not skip expired messages. */
    isPlain,
    /** A declared consumer gets its share of the messages even while it does not run. */
    isDeclared,
    consumerBrokers: (isDeclared && movesBroker ? ["us", "eu"] : ["us"]) as Broker[],
    producerBroker: staysConnected ? pick<Broker>("producer", ["us", "eu"]) : "us",
    /** The first deployment lacks `direct`, `sync` and `fairTopics`. */
    isIncomplete,
    /** Other messages take the ingress queue, even with the policy. */
    sendsDirectly: producer === "direct" && ["plain", "expiring", "request"].includes(message),
    hasStandby: producer !== "direct" || movesBroker || event === "standby outage",
    standbyMode: producer === "direct" ? "sync" : pick("mode", ["sync", "async"] as const),
    outageMode: pick("outage", ["error", "hang"] as const),
    /** Whether a worker or the middleware has a batch handler that throws for a bad message. */
    throwsInBatch: event === "poison" || pick("batch", [true, false]),
    /** Whether a client's handler is `transactional`, and a client sends with `transact`. */
    usesTransactions: pick("transactions", [true, false]),
    depthLag: drawDepthLag(upTo("lag", 1_000_000)),
  };
}
