// Runs consumers of queues with a standby, whose invocations end with a wait for their receipts.
import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";
import type { Client } from "../../../client/index.ts";
import { type LocalApp, startNetwork } from "../../../local/index.ts";
import { longWait } from "../../support/eventually.ts";
import { createAppProject } from "./project.ts";

const forms = ["single", "batch", "middleware"];
const sources = [...forms, "wrapped"].map((form) => `in.${form}`);
const targets = [...forms, "awaited", "forgotten", "outage"].map((name) => `out.${name}`);

const { folder } = createAppProject({
  "network.jsonc": {
    network: "shop",
    defaults: {
      queues: [...sources, ...targets],
      // These sends are faster than a receipt.
      destinationPolicies: [{ destination: "queue://out.>", standby: false }],
    },
    brokers: { us: { region: "us-east-1" }, eu: { region: "eu-west-1" } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  },
  "app.mjs": `
    import { App, Duration } from "aws-cdk-lib";
    import { BrokerStack, loadNetworkSync, SpanMqFunction } from "spanmq/cdk";
    const app = new App();
    const network = loadNetworkSync();
    const us = new BrokerStack(app, "Us", { network, broker: "us" });
    new BrokerStack(app, "Eu", { network, broker: "eu" });
    const fn = new SpanMqFunction(us, "Work", { entry: "work.mjs", timeout: Duration.seconds(30) });
    for (const name of ${JSON.stringify(sources)}) us.queue(name).addConsumer(fn);
    for (const name of ${JSON.stringify(targets)}) us.queue(name).addProducer(fn);`,
  "work.mjs": `
    import middy from "@middy/core";
    import { createBatchHandler, createHandler, send, workerMiddleware } from "spanmq";
    const pending = [];
    const sendLater = () => void pending.push(send("out.awaited", "a"));
    const flush = async () => void (await Promise.all([...pending, send("out.awaited", "a")]));
    async function work({ text }) {
      if (text === "out.awaited") await send(text, "a");
      else if (text === "out.forgotten") send(text, "a");
      else setImmediate(() => send(text, "a"));
    }
    const inner = createHandler(sendLater);
    const forms = {
      single: createHandler(work),
      batch: createBatchHandler(async (messages) => void (await Promise.all(messages.map(work)))),
      middleware: middy().use(workerMiddleware()).handler((event) => event.consume(work)),
      wrapped: (event, context) => inner(event, context).finally(flush),
    };
    export function handler(event, context) {
      const form = Object.keys(forms).find((name) => event.Records[0].eventSourceARN.includes(name));
      return forms[form](event, context);
    }`,
});
const handledIds: string[] = [];
let app: LocalApp;
let client: Client;
let startWarnings: number;

beforeAll(async () => {
  app = await startNetwork({
    app: folder,
    onHandlerOutput() {},
    onActivity(activity) {
      if (activity.kind === "delivery" && activity.outcome === "ok") handledIds.push(activity.id);
    },
  });
  client = await app.connect("us", { onProblem() {} });
}, 400_000);
beforeEach(() => {
  startWarnings = app.warnings.length;
});
afterAll(() => app?.stop());

test.each(sources)("accepts the awaited sends of concurrent handlers of %s", async (queue) => {
  await Promise.all([1, 2, 3].map(() => deliver(queue, "out.awaited")));
  expect(listNewWarnings()).toEqual([]);
});

test.each(forms)("waits for a send without await in the form %s", async (form) => {
  await deliver(`in.${form}`, "out.forgotten");
  expect(listNewWarnings()).toEqual([]);
});

test.each(forms)("warns of a send that starts after its handler in the form %s", async (form) => {
  await deliver(`in.${form}`, `out.${form}`);
  await expectLateSend(`out.${form}`);
});

test("warns only of the late send while the standby hangs", async () => {
  app.fail("eu", { mode: "hang" });
  await deliver("in.single", "out.awaited");
  await deliver("in.single", "out.outage");
  await expectLateSend("out.outage");
});

async function deliver(queue: string, target: string): Promise<void> {
  const id = await client.send(queue, target);
  await vi.waitFor(() => expect(handledIds).toContain(id), longWait);
}

async function expectLateSend(target: string): Promise<void> {
  const warning = expect.stringContaining(`Us/Work: a send (${target}) outlived its invocation`);
  await vi.waitFor(() => expect(listNewWarnings()).toEqual([warning]), longWait);
}

function listNewWarnings(): string[] {
  return app.warnings.slice(startWarnings);
}
