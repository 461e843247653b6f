// The networks, and the random states in which the test asks `why`.

import { buildArn } from "../../../local/resources/resource-type.ts";
import { minuteMs } from "../../support/durations.ts";
import { createSeededRandom } from "../../support/hostile/random.ts";
import {
  type FailingService,
  failingServices,
  type OutageMode,
} from "../../support/virtual-aws/outages.ts";

/** `archive` is no broker. Its region has the target of the bridges. */
export const regions = {
  us: "us-east-1",
  eu: "eu-west-1",
  ap: "ap-southeast-1",
  archive: "ca-central-1",
};
export const archiveArn = buildArn("sqs", regions.archive, "archive");

export type Broker = "us" | "eu" | "ap";

/** A bridge of the same name consumes each of these at `eu`. */
const bridged = { "queue://outbox": "outbox", "topic://audit": "audit" } as const;
const consumed = ["queue://docs", "queue://steps.fifo", "topic://news", "topic://orders"] as const;

/** Each network has the same destinations. In those with a standby, `eu` protects `us`. */
export const networks = {
  pair: describeNetwork(["us", "eu"], [{ link: "us <-> eu", standby: "sync" }]),
  line: describeNetwork(
    ["us", "eu", "ap"],
    ["us <-> eu", "eu <-> ap"].map((link) => ({ link, networkTTL: 2 })),
  ),
  triangle: describeNetwork(
    ["us", "eu", "ap"],
    [{ link: "us <-> eu", standby: "async" }, "us <-> ap", { link: "ap <-> eu", standby: "async" }],
  ),
};

function describeNetwork(brokers: readonly Broker[], links: readonly unknown[]) {
  return {
    defaults: {
      queues: ["docs", "steps.fifo", "outbox"],
      topics: ["news", "audit", "orders"],
      destinationPolicies: [{ destination: "queue://steps.fifo", home: "us" }],
    },
    brokers: Object.fromEntries(brokers.map((broker) => [broker, { region: regions[broker] }])),
    subscriptions: { ledger: { topic: "orders" } },
    links,
    jmsBridges: Object.entries(bridged).map(([destination, name]) => ({
      name,
      source: { broker: "eu", destination },
      target: { arn: archiveArn },
      qualityOfServiceMode: "DUPLICATES_OK",
    })),
  };
}

/** `eu` takes over from `us`. After a forced promotion, `us` is still lost or has returned. */
type Promotion = "lost" | "returned" | "ended" | "planned";

export interface Failure {
  readonly at: keyof typeof regions;
  /** Without it, the whole region has failed. */
  readonly service?: FailingService | undefined;
  readonly mode: OutageMode;
}

export interface Scenario {
  readonly seed: number;
  readonly network: keyof typeof networks;
  readonly destination: (typeof consumed)[number] | keyof typeof bridged;
  readonly from: Broker;
  /** The brokers that have a client as a consumer. */
  readonly consumers: readonly Broker[];
  /** The brokers at which a Lambda function consumes the destination. No seed draws these. */
  readonly functions?: readonly Broker[];
  readonly promotion?: Promotion;
  readonly isPaused?: boolean;
  readonly stoppedLink?: `${Broker} -> ${Broker}`;
  readonly bridgeCommands?: readonly ("pause" | "stop")[];
  readonly failure?: Failure;
  /** How long the state has lasted when the message is sent. */
  readonly ageMs: number;
}

/** A silent broker shows after 70 seconds, and the wait for the counts supplies the rest. */
export const earliestAgeMs = 10_000;

/** Returns what the clients read. For `orders`, that is the queue of its network subscription. */
export function getSource({ destination }: Pick<Scenario, "destination">): string {
  return destination === "topic://orders" ? "queue://ledger" : destination;
}

export function findBridge({ destination }: Pick<Scenario, "destination">): string | undefined {
  return Object.entries(bridged).find(([source]) => source === destination)?.[1];
}

export function generateScenario(seed: number): Scenario {
  const draw = createSeededRandom(seed);
  const pick = <T>(stream: string, values: readonly T[]): T =>
    values[Math.floor(draw(stream) * values.length)] as T;
  const network = pick("network", ["pair", "pair", "line", "triangle"] as const);
  const brokers = Object.keys(networks[network].brokers) as Broker[];
  const sources = Object.keys(bridged) as (keyof typeof bridged)[];
  const destination = pick("destination", ["queue://docs", ...consumed, ...sources] as const);
  const hasBridge = findBridge({ destination }) !== undefined;
  const count = pick("count", hasBridge ? [0, 0, 0, 1] : [0, 1, 1, 1, 1, 2]);
  const consumers = [...new Set(Array.from({ length: count }, () => pick("consumer", brokers)))];
  const links = brokers
    .flatMap((from) => brokers.map((to) => [from, to] as const))
    .filter(([from, to]) => from !== to && (network !== "line" || [from, to].includes("eu")))
    .map(([from, to]) => `${from} -> ${to}` as const);
  const failure: Failure | undefined =
    draw("fails") < 0.5
      ? {
          at: pick("failed", hasBridge ? [...brokers, "archive" as const] : brokers),
          service: pick("service", [undefined, ...failingServices]),
          mode: pick("mode", ["error", "error", "hang"] as const),
        }
      : undefined;
  const promotions = ["lost", "returned", "returned", "ended", "planned"] as const;
  const commands = [["pause"], ["stop"], ["pause", "stop"]] as const;
  return {
    seed,
    network,
    destination,
    from: pick("from", brokers),
    consumers,
    ...(network !== "line" &&
      draw("promotes") < 0.4 && { promotion: pick("promotion", promotions) }),
    ...(getSource({ destination }).startsWith("queue:") &&
      draw("pauses") < 0.2 && { isPaused: true }),
    ...(draw("stops") < 0.3 && { stoppedLink: pick("link", links) }),
    ...(hasBridge && draw("commands") < 0.5 && { bridgeCommands: pick("command", commands) }),
    ...(failure && { failure }),
    ageMs: pick("age", failure ? [earliestAgeMs, minuteMs, 4 * minuteMs] : [0, 2 * minuteMs]),
  };
}
