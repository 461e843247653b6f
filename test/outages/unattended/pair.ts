import middy from "@middy/core";
import { expect, onTestFinished } from "vitest";
import { connectAdmin } from "../../../admin/index.ts";
import { connect, UnrecoverableError, workerMiddleware } from "../../../client/index.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import type { CheckedHandler } from "../../../local/handlers/options.ts";
import type { Stack } from "../../../local/template/template.ts";
import { brokers, getAddresses, regions } from "../../combinations/network.ts";
import { watchPermissions } from "../../combinations/permissions.ts";
import type { Broker } from "../../combinations/plan.ts";
import { captureMetrics } from "../../guarantees/health/account.ts";
import { startRunningAccount } from "../../support/virtual-aws/running-account.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Input } from "../../support/virtual-aws/tables.ts";
import { FailoverFunctions, synthesiseFailovers } from "./constructs.ts";

/** A small service: the queue `orders` has a function in both regions, which CDK code declares. */
export function synthesisePair({ isAutomatic = true, us = {} } = {}): Stack[] {
  const input = {
    network: "shop",
    defaults: { queues: ["orders", "exports"], topics: ["prices"] },
    brokers: { us: { region: regions.us, ...us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  const handlers = brokers.map((broker) => ({
    broker,
    destination: toDestination("queue://orders"),
    functionName: `app-${broker}-orders`,
    timeoutSeconds: 10,
    countsFailures: true,
  }));
  return synthesiseFailovers(input, handlers as CheckedHandler[], { isAutomatic });
}

/** Deploys the stacks of `deployed`. The test fails if IAM would deny a function's call. */
export async function startPair(stacks: readonly Stack[], deployed: readonly Broker[] = brokers) {
  const permissions = watchPermissions(stacks);
  const options = { instantReads: true, batchingWindows: true };
  const aws = startRunningAccount({}, permissions.check, options);
  const metrics = captureMetrics();
  const functions = new FailoverFunctions();
  const handled: string[] = [];
  const modules = { ...functions.modules };
  for (const broker of brokers)
    modules[`app-${broker}-orders`] = {
      create: (env) =>
        middy()
          .use(workerMiddleware({ env, onProblem() {} }))
          .handler((event) =>
            event.consume(({ text }) => {
              if (text === "poison") throw new UnrecoverableError(text);
              handled.push(`${text} at ${broker}`);
            }),
          ) as never,
    };
  const getStack = (broker: Broker) => stacks.find((s) => s.region === regions[broker]) as Stack;
  const deploy = (broker: Broker) => aws.deploy(getStack(broker), modules);
  const locate = (broker: Broker) => ({
    broker,
    region: regions[broker],
    env: aws.environmentFor(regions[broker]),
  });
  const open = (broker: Broker, rest = {}) =>
    connect({ network: "shop", ...locate(broker), ...rest, onProblem() {} });
  for (const broker of deployed) await deploy(broker);
  await sleep(130_000);
  onTestFinished(() => expect(permissions.listDenials()).toEqual([]));

  return {
    aws,
    metrics,
    functions,
    handled,
    getStack,
    deploy,
    open,
    admin: await connectAdmin({ network: "shop", brokers: brokers.map(locate) }),

    async send(destination: string, ...texts: string[]): Promise<void> {
      const us = await open("us");
      const method = destination.startsWith("topic://") ? "publish" : "send";
      for (const text of texts) await us[method](destination, text);
      await us.close();
    },

    countJobs(broker: Broker): number {
      const input = {
        TableName: getAddresses(broker).stateTable,
        KeyConditionExpression: "pk = :pk",
        ExpressionAttributeValues: { ":pk": { S: "job#" } },
      };
      const call = { service: "dynamodb", region: regions[broker], operation: "Query", input };
      return (aws.perform(call) as Input).Items.length;
    },
  };
}
