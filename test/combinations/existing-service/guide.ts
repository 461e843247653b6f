// Builds the apps of docs/guides/existing-service.md from the page's own code blocks.

import { readFileSync } from "node:fs";
import { Stack as CdkStack, Duration } from "aws-cdk-lib";
import * as lambda from "aws-cdk-lib/aws-lambda";
import { SqsEventSource } from "aws-cdk-lib/aws-lambda-event-sources";
import { Topic } from "aws-cdk-lib/aws-sns";
import { SqsSubscription } from "aws-cdk-lib/aws-sns-subscriptions";
import { Queue, type QueueProps } from "aws-cdk-lib/aws-sqs";
import type { Construct } from "constructs";
import { transformSync } from "esbuild";
import { markAsCounting } from "../../../infra/checks/function-kind.ts";
import { BrokerStack, FunctionRelay, RegionFailover } from "../../../infra/index.ts";
import { parseNetworkOrThrow } from "../../../infra/network/read-network.ts";
import { accountId } from "../../../local/resources/resource-type.ts";
import { readStack } from "../../../local/template/template.ts";
import { anApp } from "../../support/template/networks.ts";

export type Kind = "standard" | "FIFO";

const page = readFileSync("docs/guides/existing-service.md", "utf8");
const [before = "", networkFile = "", ...diffs] = [
  ...page.matchAll(/^```(?:ts|jsonc|diff)\n(.*?)^```/gms),
].map(([, code]) => code);
const [
  addBrokers = "",
  switchProducers = "",
  deleteQueue = "",
  disableRelays = "",
  switchTopic = "",
  ,
  replaceRelay = "",
] = diffs;

/** The guide ends with a link to this. */
const addFailovers = `
+const automatic = { promoteAfter: Duration.minutes(3), endAfter: Duration.minutes(5), referenceRegion: "us-west-2" };
+new RegionFailover(app.node.findChild("Eu"), "FromUs", { network, from: "us", to: "eu", automatic });
+new RegionFailover(app.node.findChild("Us"), "FromEu", { network, from: "eu", to: "us", automatic });`;
const keepStacks = `
+const network = loadNetworkSync();
+new BrokerStack(app, "Us", { network, broker: "us" });
+new BrokerStack(app, "Eu", { network, broker: "eu" });
+addShop("ShopEu", "eu-west-1");`;
const addTopic = `
+const topic = new Topic(us.stack, "Placed", { topicName: "placed" });
+topic.addSubscription(new SqsSubscription(queue));`;

/** Returns the app's code at each deployment, from the original app to the end of the way out. */
export function listDeployments(kind: Kind) {
  const isFifo = kind === "FIFO";
  // The virtual account starts schedules only when it creates their stack.
  const stepOne = [addBrokers, addFailovers];
  const disabled = isFifo ? [disableRelays] : [];
  const withOldSourceOff = (code: string) =>
    isFifo ? replace(code, "reportBatchItemFailures: true", "$&, enabled: false") : code;
  return {
    before,
    added: patch(...stepOne, ...disabled),
    switched: patch(...stepOne, ...disabled, switchProducers),
    moved: patch(...stepOne, switchProducers, deleteQueue),
    queueRestored: withOldSourceOff(patch(...stepOne, switchProducers)),
    switchedBack: withOldSourceOff(patch(...stepOne)),
    left: patch(keepStacks),
  };
}

export function listTopicDeployments() {
  return {
    before: patch(addTopic),
    added: patch(addBrokers, addTopic),
    switched: patch(addBrokers, addTopic, switchTopic),
  };
}

export function listHandlerDeployments() {
  const moved = [addBrokers, switchProducers, deleteQueue];
  return { relayed: patch(...moved), replaced: patch(...moved, replaceRelay) };
}

function patch(...changes: string[]): string {
  return applyDiffs(before, changes);
}

/** A diff without context or removed lines adds to the end. */
export function applyDiffs(original: string, changes: readonly string[]): string {
  let code = original;
  for (const diff of changes) {
    const select = (sign: string) =>
      diff
        .split("\n")
        .flatMap((line) => (line[0] === sign || line[0] === " " ? `${line.slice(1)}\n` : []))
        .join("");
    code = select("-") ? replace(code, select("-"), select("+")) : code + select("+");
  }
  return code;
}

function replace(code: string, text: string, replacement: string): string {
  if (!code.includes(text)) throw new Error(`The guide's app does not have: ${text}`);
  return code.replace(text, replacement);
}

const placeholder = () => lambda.Code.fromInline("The test supplies the module.");

/** The test supplies each function's module, and the check of IAM needs fixed names. */
class NamedFunction extends lambda.Function {
  constructor(scope: Construct, id: string, props: lambda.FunctionProps) {
    super(scope, id, { ...props, functionName: scope.node.id + id });
    (this.node.defaultChild as lambda.CfnFunction).addMetadata("spanmq:entry", id);
  }
}

/** Stands for a `SpanMqFunction`, which would bundle its entry. */
class HandlerFunction extends NamedFunction {
  constructor(scope: Construct, id: string) {
    const timeout = Duration.seconds(30);
    super(scope, id, {
      code: placeholder(),
      runtime: lambda.Runtime.NODEJS_26_X,
      handler: "index.handler",
      timeout,
    });
    markAsCounting(this);
  }
}

/** Synthesises one deployment. Each broker's stack precedes the shops, which depend on it. */
export function synthesise(source: string, kind: Kind = "standard") {
  const fifo = kind === "FIFO";
  const input = JSON.parse(fifo ? networkFile.replaceAll('orders"', 'orders.fifo"') : networkFile);
  if (fifo) input.defaults.destinationPolicies[0].home = "us";
  // addConsumer has no batching window for a FIFO queue.
  const code = fifo
    ? source.replace('"orders"', '"orders.fifo"').replace(/ maxBatchingWindow: .*?,/, "")
    : source;
  const app = anApp();
  const imports = {
    App: function App() {
      return app;
    },
    Queue: class extends Queue {
      constructor(scope: Construct, id: string, props?: QueueProps) {
        super(scope, id, { ...props, queueName: fifo ? `${id}.fifo` : id });
      }
    },
    lambda: {
      Runtime: lambda.Runtime,
      Function: NamedFunction,
      Code: { fromAsset: placeholder },
    },
    process: { env: { CDK_DEFAULT_ACCOUNT: accountId } },
    loadNetworkSync: () => parseNetworkOrThrow(input, accountId),
    Stack: CdkStack,
    BrokerStack,
    Duration,
    FunctionRelay,
    RegionFailover,
    SpanMqFunction: HandlerFunction,
    SqsEventSource,
    SqsSubscription,
    Topic,
  };
  const script = transformSync(code.replaceAll(/^import .*/gm, ""), { loader: "ts" }).code;
  new Function(...Object.keys(imports), script)(...Object.values(imports));
  const artifacts = app
    .synth()
    .stacks.toSorted((a, b) => a.dependencies.length - b.dependencies.length);
  return {
    stacks: artifacts.map((each) =>
      readStack(each.stackName, each.environment.region, each.template),
    ),
    messages: artifacts.flatMap(({ messages }) => messages.map(({ entry }) => String(entry.data))),
  };
}
