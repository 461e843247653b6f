import { LambdaClient } from "@aws-sdk/client-lambda";
import { expect, onTestFinished, test, vi } from "vitest";
import { createAdmin } from "../../admin/connect.ts";
import { describePause } from "../../admin/pauses/format.ts";
import { explainPauses } from "../../admin/pauses/report.ts";
import { connectionRows, pauseRows } from "../../core/broker/state/rows.ts";
import { stubClient } from "../support/stub.ts";
import { createFakeBroker, region, toNetwork } from "./fake-broker.ts";

const destination = "queue://orders";
const request = { destination, broker: "us" };
const input = {
  network: "n",
  brokers: {
    us: { region, queues: ["orders", "other", "plain"], consumers: [{ destination: "plain" }] },
    eu: { region },
  },
  links: ["us <-> eu"],
};
const bridged = {
  ...input,
  jmsBridges: [
    {
      name: "picky",
      source: { broker: "us", destination: "queue://other" },
      target: { broker: "us", destination: "queue://archive" },
      selector: "a = 1",
      qualityOfServiceMode: "DUPLICATES_OK" as const,
    },
  ],
};

const createClient = () => new LambdaClient({ region, endpoint: "http://127.0.0.1:1" });

function start(file = input) {
  const mappings: { UUID: string; FunctionArn: string; EventSourceArn: string; State: string }[] =
    [];
  const hooks = { beforeUpdate: (_uuid: string): unknown => undefined };
  const lambda = stubClient(
    createClient(),
    async ({ UUID, Enabled }: { UUID?: string; Enabled?: boolean }) => {
      const mapping = mappings.find((each) => each.UUID === UUID);
      if (!mapping) return { EventSourceMappings: mappings };
      await hooks.beforeUpdate(mapping.UUID);
      if (mapping.State.endsWith("ing")) throw new Error("the mapping is in use");
      return Object.assign(mapping, { State: Enabled ? "Enabled" : "Disabled" });
    },
  );
  const create = (name: string) => {
    const broker = createFakeBroker(file, name, () => ({}));
    return { ...broker, getLambda: () => lambda };
  };
  const [us, eu] = [create("us"), create("eu")];
  const queueArn = us.addresses.own.destinationArn({ kind: "queue", name: "orders" });

  function addMapping(name: string, State = "Enabled", EventSourceArn = queueArn) {
    const FunctionArn = `arn:aws:lambda:${region}:000000000000:function:${name}`;
    const mapping = { UUID: `${name}-${mappings.length}`, FunctionArn, EventSourceArn, State };
    mappings.push(mapping);
    return mapping;
  }
  const listStates = () => mappings.map(({ State }) => State);
  return { admin: createAdmin(toNetwork([us, eu])), us, eu, hooks, addMapping, listStates };
}

test("pauses every broker or one, and keeps the start and reason when repeated", async () => {
  const { admin } = start();
  const [first] = (await admin.pauseQueue({ ...request, reason: "upgrade" })).items;
  expect((await admin.listPauses()).items).toEqual([first]);
  vi.setSystemTime(Date.now() + 300_000);
  onTestFinished(() => void vi.useRealTimers());
  expect((await admin.pauseQueue({ destination: "orders" })).items).toMatchObject([
    { broker: "us", reason: "upgrade", pausedAt: first?.pausedAt },
    { broker: "eu", pausedAt: Date.now() },
  ]);
  expect((await admin.resumeQueue({ destination, broker: "eu" })).items).toHaveLength(1);
  expect((await admin.status()).problems).toContainEqual({
    kind: "backlog",
    broker: "us",
    severity: "warning",
    message: "queue://orders has been paused at us for 5 minutes (reason: upgrade).",
    command: ["resume", destination, "--broker", "us"],
  });
  expect((await admin.resumeQueue({ destination })).items).toMatchObject([{ broker: "us" }]);
  expect(await admin.status()).not.toHaveProperty("pauses");
});

test.for([
  ["a topic", { destination: "topic://orders" }, "INVALID_DESTINATION"],
  ["a queue's subscription", { destination, subscription: "a:b" }, "INVALID_ARGUMENT"],
  [
    "an unknown subscription",
    { destination: "topic://t", subscription: "a:b" },
    "SUBSCRIPTION_NOT_FOUND",
  ],
  ["a pattern", { destination: "orders.>" }, "INVALID_DESTINATION"],
  ["a composite", { destination: "orders,other" }, "INVALID_DESTINATION"],
  ["an unknown queue", { destination: "odrers" }, "DESTINATION_NOT_FOUND"],
  ["an unknown broker", { destination, broker: "mars" }, "INVALID_ARGUMENT"],
  ["a long reason", { destination, reason: "x".repeat(201) }, "INVALID_ARGUMENT"],
] as const)("refuses %s", async ([, bad, code]) => {
  const { admin } = start();
  await expect(admin.pauseQueue(bad)).rejects.toMatchObject({ code });
  expect((await admin.listPauses()).items).toEqual([]);
});

test("pauses the other brokers if one is unreachable", async () => {
  const { us, eu } = start();
  const network = toNetwork([us, eu]);
  const open = (name: string) =>
    name === "eu" ? Promise.reject(new Error("down")) : network.open(name);
  const admin = createAdmin({ ...network, open });
  const result = { items: [{ broker: "us" }], unreachable: [{ broker: "eu" }] };
  expect(await admin.pauseQueue({ destination })).toMatchObject(result);
  expect(await admin.resumeQueue({ destination })).toMatchObject(result);
});

test("switches only the enabled event sources of the queue's consumers", async () => {
  const { admin, addMapping, listStates } = start();
  addMapping("spanmq-n-us-Handler1234-abc:live");
  addMapping("off", "Disabled");
  addMapping("spanmq-n-us-dispatch");
  addMapping("spanmq-n-us-bridge-copy");
  addMapping("App-Archive-0A1B2C3D");
  addMapping(
    "App-Archive-0A1B2C3D",
    "Enabled",
    "arn:aws:sqs:us-east-1:0:App-ArchiveBridgeOrders12AB-x",
  );
  const before = listStates();
  const [pause] = (await admin.pauseQueue(request)).items;
  expect(listStates()).toEqual(before.with(0, "Disabled"));
  expect(pause?.eventSources).toMatchObject([{ functionName: "spanmq-n-us-Handler1234-abc" }]);
  expect(pause?.warnings.map(({ kind }) => kind)).toEqual(["bridge", "bridge"]);
  await admin.pauseQueue(request);
  await admin.resumeQueue(request);
  expect(listStates()).toEqual(before);
});

test.for(["spanmq-n-us-q-EventBridgeOrders", "App-EventBridgeOrders12AB34CD-x1Y2z3A4b5C6"])(
  "does not take a function that reads %s for a bridge",
  async (queue) => {
    const { admin, addMapping, listStates } = start();
    const name = "App-Handler886CB40B-1A2B3C4D5E6F";
    addMapping(name);
    addMapping(name, "Enabled", `arn:aws:sqs:us-east-1:0:${queue}`);
    expect((await admin.pauseQueue(request)).items).toMatchObject([{ warnings: [] }]);
    expect(listStates()).toEqual(["Disabled", "Enabled"]);
  },
);

test("switches only the event source of the paused subscription", async () => {
  const consumers = ["mail", "audit"].map((subscriptionName) => ({
    destination: "topic://news",
    clientID: "shop",
    subscriptionName,
  }));
  const brokers = { ...input.brokers, us: { ...input.brokers.us, consumers } };
  const { admin, us, addMapping, listStates } = start({ ...input, brokers });
  for (const { ownQueue: queue = "" } of us.config.consumers)
    addMapping("fn", "Enabled", us.addresses.queueOf({ to: "own-queue", queue }).arn);
  const target = { destination: "topic://news", subscription: "shop:mail" };
  expect((await admin.pauseQueue(target)).items).toMatchObject([
    { ...target, warnings: [] },
    { ...target, warnings: [] },
  ]);
  expect(listStates()).toEqual(["Disabled", "Enabled"]);
  expect((await admin.resumeQueue({ ...target, subscription: "shop:audit" })).items).toEqual([]);
  await admin.resumeQueue(target);
  expect(listStates()).toEqual(["Enabled", "Enabled"]);
});

test("status reports an event source that a deployment enables, until the pause is repeated", async () => {
  const { admin, addMapping, listStates } = start();
  const first = addMapping("first");
  await admin.pauseQueue(request);
  first.State = "Enabled";
  addMapping("second");
  const listErrors = async () =>
    (await admin.status()).problems.filter(({ message }) => message.includes("still receives"));
  const error = { severity: "error", command: ["pause", destination, "--broker", "us"] };
  expect(await listErrors()).toMatchObject([error, error]);
  await admin.pauseQueue(request);
  expect(await listErrors()).toEqual([]);
  await admin.resumeQueue(request);
  expect(listStates()).toEqual(["Enabled", "Enabled"]);
});

test("a refused update pauses the clients anyway, and keeps a resume from finishing", async () => {
  const { admin, hooks, addMapping, listStates } = start();
  const { UUID } = addMapping("first");
  addMapping("second");
  const refuseFirst = (uuid: string) => uuid === UUID && Promise.reject(new Error("denied"));
  hooks.beforeUpdate = refuseFirst;
  const [pause] = (await admin.pauseQueue(request)).items;
  expect(pause?.warnings[0]).toEqual({ kind: "lambda", message: expect.stringMatching(/denied/) });
  expect(listStates()).toEqual(["Enabled", "Disabled"]);
  hooks.beforeUpdate = () => {};
  await admin.pauseQueue(request);
  hooks.beforeUpdate = refuseFirst;
  expect((await admin.resumeQueue(request)).unreachable).toHaveLength(1);
  hooks.beforeUpdate = () => {};
  await admin.resumeQueue(request);
  expect(listStates()).toEqual(["Enabled", "Enabled"]);
});

test("stores an event source before it is disabled, and again after a concurrent resume", async () => {
  const { admin, hooks, addMapping, listStates } = start();
  addMapping("handler");
  let resumed: unknown;
  hooks.beforeUpdate = async () => {
    hooks.beforeUpdate = () => {};
    resumed = (await admin.resumeQueue(request)).items;
  };
  await admin.pauseQueue(request);
  expect(resumed).toMatchObject([{ eventSources: [{ functionName: "handler" }] }]);
  await admin.resumeQueue(request);
  expect(listStates()).toEqual(["Enabled"]);
});

test("a resume enables a stored event source that a stale listing shows as enabled", async () => {
  const { admin, hooks, addMapping } = start();
  const mapping = addMapping("handler");
  await admin.pauseQueue(request);
  mapping.State = "Enabled";
  hooks.beforeUpdate = vi.fn();
  await admin.resumeQueue(request);
  expect(hooks.beforeUpdate).toHaveBeenCalledWith(mapping.UUID);
});

test("a resume refuses an unknown queue, unless it is paused", async () => {
  const { admin, us } = start();
  const unknown = { destination: "queue://gone" };
  await expect(admin.resumeQueue(unknown)).rejects.toMatchObject({ code: "DESTINATION_NOT_FOUND" });
  const pause = { pausedAt: 0, eventSources: [] };
  await pauseRows(us.stateStore).write(unknown.destination, pause, undefined);
  expect((await admin.resumeQueue(unknown)).items).toHaveLength(1);
  expect((await admin.resumeQueue({ destination })).items).toEqual([]);
});

test("why suggests a resume at every broker", async () => {
  const { admin, eu } = start();
  await admin.pauseQueue({ destination });
  const [cause] = await explainPauses(eu, destination, [], 0);
  expect(cause?.command).toEqual(["resume", destination]);
});

test("a resume waits for an event source that Lambda is still disabling", async () => {
  const { admin, addMapping } = start();
  const mapping = addMapping("handler");
  await admin.pauseQueue(request);
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  mapping.State = "Disabling";
  setTimeout(() => Object.assign(mapping, { State: "Disabled" }), 40_000);
  const resuming = admin.resumeQueue(request);
  await vi.advanceTimersByTimeAsync(45_000);
  expect([(await resuming).unreachable, mapping.State]).toEqual([[], "Enabled"]);
});

test.for([
  ["plain", "plain-consumer"],
  ["other", "bridge"],
] as const)("names the consumer of %s that it cannot stop", async ([queue, kind]) => {
  const { items } = await start(bridged).admin.pauseQueue({ destination: queue, broker: "us" });
  expect(items[0]?.warnings).toMatchObject([{ kind }]);
});

test("names a standalone bridge", async () => {
  const { admin, us } = start();
  for (const [host, followsPauses] of [
    ["bridge-host", undefined],
    ["client-host", true],
  ] as const) {
    const consumers = [{ id: "c1", destination, priority: 0 }];
    const record = { connection: host, consumers, client: { host }, followsPauses };
    const lease = { phase: "live", leaseUntil: Date.now() + 60_000 };
    await connectionRows(us.stateStore).write(host, { ...record, ...lease } as never, undefined);
  }
  expect((await admin.pauseQueue(request)).items[0]?.warnings).toEqual([
    { kind: "bridge", message: expect.stringContaining("bridge-host") },
  ]);
});

test("status and a pause without event sources survive a failure of Lambda", async () => {
  const { admin, us } = start();
  const failing = stubClient(createClient(), () => Promise.reject(new Error("Lambda is down")));
  us.getLambda = () => failing;
  await admin.pauseQueue(request);
  const { pauses, unreachable } = await admin.status();
  expect([pauses?.[0]?.warnings[0]?.kind, unreachable]).toEqual(["lambda", []]);
  await admin.resumeQueue(request);
  expect(await pauseRows(us.stateStore).list()).toEqual([]);
});

test.for([
  [-5_000, "0 s"],
  [3_900_000, "65 minutes"],
  [3 * 3_600_000, "3 hours"],
  [3 * 86_400_000, "3 days"],
] as const)("describes an age of %i ms", ([ageMs, text]) => {
  expect(describePause({ destination, pausedAt: 0 }, "us", ageMs)).toContain(` for ${text}.`);
});
