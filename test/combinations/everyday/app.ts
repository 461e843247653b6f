// The README's app as plain data, so that a test can edit it and synthesise each version.
import { readFileSync } from "node:fs";
import type { CfnFunction } from "aws-cdk-lib/aws-lambda";
import { parse } from "jsonc-parser";
import { RegionFailover } from "../../../infra/application/region-failover.ts";
import { parseNetworkOrThrow } from "../../../infra/network/read-network.ts";
import type { BrokerStack } from "../../../infra/stack/broker-stack.ts";
import { buildNetwork } from "../../../infra/stack/build-network.ts";
import { accountId } from "../../../local/resources/resource-type.ts";
import { readStack, type Stack } from "../../../local/template/template.ts";
import { anApp } from "../../support/template/networks.ts";
import { addFunction } from "../cdk-app.ts";
import { brokers } from "../network.ts";
import type { Broker } from "../plan.ts";

export interface AppQueue {
  /** The brokers whose stacks have a function that sends to it. */
  producers: readonly Broker[];
  consumers: readonly Broker[];
  /** Otherwise only the stacks that have one of its functions declare it. */
  isInFile?: boolean;
  isRemoved?: boolean;
  /** Makes it the queue of a network subscription. */
  topic?: string;
  /** A new version replaces the consumers' functions. */
  version?: number;
  timeoutSeconds?: number;
}

export interface App {
  queues: Record<string, AppQueue>;
  /** Each has a publisher in both regions. */
  topics: string[];
  /** By destination, for both brokers. */
  policies: Record<string, object>;
  adopted: Record<Broker, string[]>;
  hasFailover?: boolean;
  alarmTopic?: string;
  /** Replaces the README's links. */
  links?: readonly unknown[];
}

const readme = parse(/```jsonc\n(.*?)```/s.exec(readFileSync("README.md", "utf8"))?.[1] ?? "");
export const networkName: string = readme.network;

export function createReadmeApp(): App {
  return {
    queues: { "orders.new": { producers: brokers, consumers: brokers } },
    topics: [],
    policies: {},
    adopted: { us: [], eu: [] },
  };
}

export function getPeer(broker: Broker): Broker {
  return broker === "us" ? "eu" : "us";
}

export function parseAppNetwork(app: App) {
  return parseNetworkOrThrow(toNetworkFile(app), accountId);
}

/** Most tests start from the same app. */
const synthesised = new Map<string, Record<Broker, Stack>>();

export function synthesiseApp(app: App): Record<Broker, Stack> {
  const key = JSON.stringify(app);
  const stacks = synthesised.get(key) ?? buildStacks(app);
  synthesised.set(key, stacks);
  return stacks;
}

function buildStacks(app: App): Record<Broker, Stack> {
  const root = anApp();
  const network = parseAppNetwork(app);
  for (const stack of buildNetwork(root, network)) {
    const to = stack.broker as Broker;
    addFunctions(stack, app);
    if (app.hasFailover) new RegionFailover(stack, "Failover", { network, from: getPeer(to), to });
  }
  const assembly = root.synth();
  function read(broker: Broker): Stack {
    const stack = assembly.getStackByName(`spanmq-${networkName}-${broker}`);
    return readStack(stack.stackName, stack.environment.region, stack.template);
  }
  return { us: read("us"), eu: read("eu") };
}

function toNetworkFile(app: App): object {
  const { queues, topics, policies, adopted, alarmTopic, links = readme.links } = app;
  const entries = Object.entries(queues);
  const declared = entries
    .filter(([, { isInFile }]) => isInFile)
    .map(([name, { isRemoved }]) => (isRemoved ? { name, removed: true } : name));
  const subscriptions = entries
    .filter(([, { topic }]) => topic)
    .map(([name, { topic, isRemoved }]) => [name, { topic, ...(isRemoved && { removed: true }) }]);
  const destinationPolicies = Object.entries(policies).map(([destination, policy]) => ({
    destination,
    ...policy,
  }));
  const describeBroker = (broker: Broker) => ({
    ...readme.brokers[broker],
    destinationPolicies,
    ...(adopted[broker].length > 0 && { adoptedDestinations: adopted[broker] }),
  });
  return {
    ...readme,
    links,
    ...(alarmTopic && { deployment: { alarmTopic } }),
    defaults: { queues: [...(readme.defaults?.queues ?? []), ...declared], topics },
    subscriptions: Object.fromEntries(subscriptions),
    brokers: { us: describeBroker("us"), eu: describeBroker("eu") },
  };
}

/** A sender's variable `REACHES` lists the queues that must get each of its messages. */
function addFunctions(stack: BrokerStack, { queues, topics }: App): void {
  const broker = stack.broker as Broker;
  function add(module: string, id: string, variables: Record<string, string>, timeout = 30) {
    const fn = addFunction(stack, `${broker}-${module}-${id.replaceAll(".", "-")}`, variables);
    const resource = fn.node.defaultChild as CfnFunction;
    resource.addMetadata("spanmq:entry", module);
    resource.timeout = timeout;
    return fn;
  }
  for (const [name, queue] of Object.entries(queues)) {
    const { producers, consumers, version = 1, timeoutSeconds } = queue;
    if (producers.includes(broker))
      stack.queue(name).addProducer(add("send", name, { TO: `queue://${name}`, REACHES: name }));
    if (consumers.includes(broker)) {
      const fn = add("handle", `${name}-${version}`, { QUEUE: name }, timeoutSeconds);
      stack.queue(name).addConsumer(fn, { countsFailures: true });
    }
  }
  for (const name of topics) {
    const REACHES = Object.entries(queues)
      .flatMap(([queue, { topic, isRemoved }]) => (topic === name && !isRemoved ? queue : []))
      .join();
    stack.topic(name).addProducer(add("send", name, { TO: `topic://${name}`, REACHES }));
  }
}
