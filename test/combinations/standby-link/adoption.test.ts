// Follows "Adding or removing a standby" in docs/operations/changing.md.
import { expect, onTestFinished, test } from "vitest";
import type { SpanMqError } from "../../../client/index.ts";
import { createSqsEndpoint } from "../../../sidecar/endpoint.ts";
import { keepInCiIf, runsReleaseTests } from "../../support/release-only.ts";
import { aFunction, aHandlerModule } from "../../support/virtual-aws/applications.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { brokers, regions } from "../network.ts";
import { pair, prepareBoth, startNetwork } from "./new-standby.ts";

const targets = ["queue://orders", "queue://ledger.fifo", "queue://jobs", "topic://events"];
/** A function consumes `orders`, a sidecar `jobs`, and workers the others. All of them run at `us`. */
const selection = {
  send: targets,
  consume: ["queue://ledger.fifo", "queue://audit", "queue://jobs", "topic://events"],
};
const handler = aFunction("us", "app-us-orders", "orders", { timeoutSeconds: 30 });
const { none, sync, prepare } = prepareBoth(
  {
    defaults: {
      queues: ["orders", "ledger.fifo", "jobs"],
      topics: ["events"],
      destinationPolicies: [
        { destination: "ledger.fifo", home: "us" },
        {
          destination: "jobs",
          visibilityTimeoutSeconds: 30,
          redeliveryPolicy: { maximumRedeliveries: 4 },
        },
      ],
    },
    subscriptions: { audit: { topic: "events" } },
    brokers: {
      us: { region: regions.us, consumers: [{ destination: "jobs", sqsEndpoint: true }] },
      eu: { region: regions.eu },
    },
  },
  [handler],
);

/** Both regions send, so each consumer also gets forwarded messages. */
async function startTraffic(first = none) {
  const sent: string[] = [];
  const received: string[] = [];
  const problems: Error[] = [];
  const onProblem = (problem: Error) => void problems.push(problem);
  const record = ({ text }: { text: string }) => void received.push(text);
  const module = aHandlerModule(record, onProblem);
  const world = await startNetwork(first, { [handler.functionName]: module });
  const grantRoles = ({ network }: typeof none) =>
    brokers.map((broker) => world.grant(`app-${broker}`, selection, { network, broker }));
  const roles = grantRoles(first);
  const connections = await Promise.all(roles.map((role, index) => role.connect(brokers[index])));
  for (const connection of connections) onTestFinished(() => connection.close());
  const [[us], [role]] = [connections, roles];
  if (!us || !role) throw new Error("the network has no broker");
  for (const queue of ["ledger.fifo", "audit"]) await us.consume(queue, record);
  await us.subscribeDurable("events", "history", ({ text }) => record({ text: `durable ${text}` }));
  const sidecar = await createSqsEndpoint({
    ...role.options,
    ...role.at(),
    origin: "http://127.0.0.1",
  });
  onTestFinished(() => sidecar.close());
  await sleep(60_000);

  let isRunning = true;
  let isPolling = true;
  async function poll(): Promise<void> {
    const { QueueUrl } = await sidecar.call("GetQueueUrl", { QueueName: "jobs" });
    while (isPolling) {
      const { Messages = [] } = await sidecar.call("ReceiveMessage", {
        QueueUrl,
        WaitTimeSeconds: 20,
      });
      for (const { Body, ReceiptHandle } of Messages as Record<string, string>[]) {
        record({ text: String(Body) });
        await sidecar.call("DeleteMessageBatch", {
          QueueUrl,
          Entries: [{ Id: "0", ReceiptHandle }],
        });
      }
    }
  }
  const polling = poll();
  const sending = connections.map(async (connection, index) => {
    while (isRunning) {
      for (const target of targets) {
        const text = `${index} ${target} ${sent.length}`;
        const isEvent = target.startsWith("topic:");
        sent.push(text, ...(isEvent ? [`durable ${text}`] : []));
        const options = target.endsWith(".fifo") ? { groupId: `group-${index}` } : {};
        await (isEvent ? connection.publish : connection.send)(target, text, options).catch(
          onProblem,
        );
      }
      await sleep(10_000);
    }
  });

  /** The function's role is part of the broker's stack here, so this restores or replaces it. */
  const functionRoles = new Map([[first, world.principals.get(handler.functionName)]]);
  let grants = first;
  function applyFunctionRole(): void {
    const principal = functionRoles.get(grants);
    if (principal) world.principals.set(handler.functionName, principal);
  }

  return {
    ...world,
    async deployStep(step: string, next: typeof none): Promise<void> {
      if (step === "grants") {
        grants = next;
        grantRoles(next);
        applyFunctionRole();
        return sleep(70_000);
      }
      const deploying = world.deployBroker(next, step as "us" | "eu");
      if (step === "us") functionRoles.set(next, world.principals.get(handler.functionName));
      applyFunctionRole();
      await deploying;
      await sleep(60_000);
    },
    /** Stops the traffic, and checks that each message has arrived once, and each group in order. */
    async finish(): Promise<string[]> {
      isRunning = false;
      await Promise.all(sending);
      await sleep(120_000);
      isPolling = false;
      await polling;
      expect.soft(received.toSorted()).toEqual(sent.toSorted());
      for (const index of connections.keys()) {
        const isInGroup = (text: string) => text.startsWith(`${index} queue://ledger.fifo`);
        expect(received.filter(isInGroup)).toEqual(sent.filter(isInGroup));
      }
      const all = [...problems, ...roles.flatMap((each) => each.problems)];
      return [...new Set(all.map((problem) => (problem as SpanMqError).code ?? String(problem)))];
    },
  };
}

/** Each is only reported. A queue with a home has its own check for a promotion. */
const ofOldGrants = ["BROKER_UNAVAILABLE", "STANDBY_CHECK_FAILED", "UNPROTECTED"];

test.for([
  { order: "grants us eu", codes: [] },
  { order: "grants eu us", codes: [] },
  { order: "us eu grants", codes: ofOldGrants },
  { order: "eu us grants", codes: ofOldGrants },
])(
  "a promotion repeats nothing that was handled while sync was deployed as: $order",
  async ({ order, codes }, { skip }) => {
    keepInCiIf(order === "grants us eu" || order === "eu us grants", skip);
    const { aws, calls, deployStep, finish, openAdmin } = await startTraffic();
    for (const step of order.split(" ")) await deployStep(step, sync);
    calls.length = 0;
    await sleep(60_000);
    const urls = calls.flatMap(({ caller, input }) =>
      caller?.includes("app-") ? input.QueueUrl : [],
    );
    expect([...new Set(urls)]).toContainEqual(expect.stringMatching(/journal/));
    expect.soft((await finish()).toSorted()).toEqual(codes);

    aws.fail(regions.us, "error");

    expect(await (await openAdmin()).promote(pair)).toMatchObject({ total: 0 });
  },
);

test.runIf(runsReleaseTests)("a running network removes its standby", async () => {
  const { deployStep, finish } = await startTraffic(sync);
  for (const next of [prepare({ standby: "async" }), none])
    for (const step of ["us", "eu", "grants"]) await deployStep(step, next);

  expect(await finish()).toEqual([]);
});
